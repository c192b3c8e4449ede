using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Network;

/// <summary>Logs events that outsiders can cause, at a rate that they cannot raise. Thread-safe.</summary>
/// <param name="log">Receives at most one line in ten seconds.</param>
internal sealed class RateLimitedLog(Action<string> log)
{
    private const long Between = 10_000;
    private long _last = -Between;

    internal void Add(string line)
    {
        var now = Environment.TickCount64;
        var last = Interlocked.Read(ref _last);
        if (now - last >= Between && Interlocked.CompareExchange(ref _last, now, last) == last)
            log(LogSanitizer.Clean(line, 500));
    }
}
