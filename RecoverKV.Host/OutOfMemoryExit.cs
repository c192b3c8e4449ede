using System.Globalization;
using System.Runtime.ExceptionServices;
using System.Text;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Output;
using RecoverKV.Client;
using RecoverKV.Client.Threading;

namespace RecoverKV.Host;

/// <summary>
/// Ends a node's process where an <see cref="OutOfMemoryException"/> is thrown. Akka, Kestrel and tasks would catch it,
/// and leave a node that looks alive but lacks some part. The line is formatted in advance and bypasses the log's
/// queue, because the heap may have no space left.
/// </summary>
internal sealed class OutOfMemoryExit
{
    // The round-trip format needs no allocation, and equals that of the log up to the milliseconds.
    private const string TimePrefix = "\"time\":\"";
    private const int TimeLength = 23;

    private readonly StandardStream _error = StandardStream.Error;
    private readonly byte[] _line;
    private readonly int _timeAt;
    private bool _isEnding;

    private OutOfMemoryExit(NodeSettings settings)
    {
        // .NET also throws the exception for a thread that cannot start, whichever limit stopped it.
        var message = $"out of memory: raise recoverkv.memory-limit (now {ByteSize.Down(settings.Memory.Limit)}) "
            + "and the memory of the container or machine, and restart the node. If memory is not short, a thread "
            + "could not start: raise the limits on threads and open files (ulimit -n)";
        var entry = new LoggedEvent(LogEvents.NodeFailed, message) { Source = nameof(OutOfMemoryExit) };
        var isJson = settings.LogFormat == LogFormat.Json;
        var line = isJson ? LogLines.Json(settings.Self.Node.Name, entry) : LogLines.Text(entry);
        _line = Encoding.UTF8.GetBytes(line + "\n");
        _timeAt = isJson ? line.IndexOf(TimePrefix, StringComparison.Ordinal) + TimePrefix.Length : -1;
    }

    /// <summary>Applies to all threads, until the process ends.</summary>
    public static void Install(NodeSettings settings) =>
        AppDomain.CurrentDomain.FirstChanceException += new OutOfMemoryExit(settings).OnThrown;

    private void OnThrown(object? sender, FirstChanceExceptionEventArgs thrown)
    {
        if (thrown.Exception is not OutOfMemoryException || OptionalThread.IsStarting) return;
        // A later thread leaves the first one time for the line, and ends the process if that one is stuck.
        if (Interlocked.Exchange(ref _isEnding, true)) Thread.Sleep(2000);
        else WriteLine();
        UncleanExit.Exit(ExitCode.NotDone);
    }

    private void WriteLine()
    {
        Span<byte> now = stackalloc byte[32];
        if (_timeAt >= 0 && DateTime.UtcNow.TryFormat(now, out _, "O", CultureInfo.InvariantCulture))
            now[..TimeLength].CopyTo(_line.AsSpan(_timeAt));
        _error.WriteLast(_line);
    }
}
