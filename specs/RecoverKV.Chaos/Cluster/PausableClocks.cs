using System.Diagnostics;

namespace RecoverKV.Chaos.Cluster;

/// <summary>Pauses a process with all its clocks, like a virtual machine. The process must have the library of
/// <c>stoppedclocks.c</c> preloaded. Thread-safe.</summary>
/// <param name="file">Where the library reads how much time it has to hide.</param>
internal sealed class PausableClocks(string file)
{
    private readonly Lock _gate = new();
    private long? _stoppedAt;

    /// <summary>How far the clocks of the process are behind.</summary>
    public TimeSpan Hidden { get; private set; }

    /// <summary>Compiles the library into a folder, and returns its path; null if it cannot be compiled.</summary>
    public static Task<string?> CompileAsync(string folder) => Preloads.CompileAsync(folder, "stoppedclocks");

    /// <summary>Gives a new process clocks that show the true time.</summary>
    public void Prepare(ProcessStartInfo start)
    {
        start.Environment["RECOVERKV_HIDDEN_TIME"] = file;
        lock (_gate) Hide(TimeSpan.Zero);
    }

    public void Pause(int pid)
    {
        lock (_gate)
        {
            Signals.Send(pid, Signals.Stop);
            // A thread that still ran would later see its clock go back.
            if (SpinWait.SpinUntil(() => IsStopped(pid), TimeSpan.FromSeconds(5)))
                _stoppedAt ??= Stopwatch.GetTimestamp();
        }
    }

    /// <summary>Ends any pause, whether or not it stopped the clocks.</summary>
    public void Continue(int pid)
    {
        lock (_gate)
        {
            if (_stoppedAt is { } since) Hide(Hidden + Stopwatch.GetElapsedTime(since));
            Signals.Send(pid, Signals.Continue);
        }
    }

    // The process has mapped the file, so it must not be truncated.
    private void Hide(TimeSpan time)
    {
        (Hidden, _stoppedAt) = (time, null);
        using var handle = File.OpenHandle(file, FileMode.OpenOrCreate, FileAccess.Write, FileShare.ReadWrite);
        RandomAccess.Write(handle, BitConverter.GetBytes(time.Ticks * TimeSpan.NanosecondsPerTick), 0);
    }

    private static bool IsStopped(int pid)
    {
        try
        {
            return Directory.EnumerateDirectories($"/proc/{pid}/task")
                .All(thread => File.ReadAllText($"{thread}/status").Contains("State:\tT", StringComparison.Ordinal));
        }
        catch (IOException)
        {
            // A thread or the process has ended.
            return false;
        }
    }
}
