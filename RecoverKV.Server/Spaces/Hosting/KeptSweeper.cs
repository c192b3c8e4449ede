using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Storage;

namespace RecoverKV.Server.Spaces.Hosting;

/// <summary>Watches the clock and the volume while a node has <see cref="KeptReplicas"/>. They thus also give way to
/// writers that claim no space, such as a state transfer or another program.</summary>
internal sealed class KeptSweeper(SpaceHost host, Action<LoggedEvent> log)
{
    // It looks again before a disk of this speed can have used up the surplus.
    private const double BytesPerSecond = 1e9, MinSeconds = 0.05, MaxSeconds = 2, WhileShort = 0.25;

    private readonly RepeatedProblem _problems = new(LogEvents.DiskSpaceUnknown, log);

    public Wakeup Wakeup { get; } = new(host.Time);

    /// <summary>Frees space for the start of the default space, which may find the disk full.</summary>
    /// <exception cref="Actors.NodeFailedException">Another node uses the data directory.</exception>
    public void BeforeStart() => Try(() =>
    {
        if (!host.Catalogue.HasFiles || host.Disk.Surplus() >= 0) return;
        using (DirectoryLock.Take(host.Settings.Data)) host.Disk.MakeRoomForStart();
    });

    public async Task RunAsync(CancellationToken stop)
    {
        await host.Loaded.WaitAsync(stop);
        while (true) await Wakeup.PauseAsync(await OwnThread.Run(Sweep, stop), stop);
    }

    private TimeSpan Sweep()
    {
        var (seconds, hasAny) = (MaxSeconds, true);
        Try(() =>
        {
            hasAny = host.Kept.Expire();
            if (host.Kept.Bytes == 0) return;
            host.Disk.MakeRoom(0);
            // A shortage that kept data cannot end may last for long.
            seconds = host.Disk.Surplus() is >= 0 and var surplus
                ? Math.Clamp(surplus / BytesPerSecond, MinSeconds, MaxSeconds)
                : WhileShort;
        });
        return hasAny ? TimeSpan.FromSeconds(seconds) : Timeout.InfiniteTimeSpan;
    }

    private void Try(Action work)
    {
        try
        {
            work();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _problems.Report($"Cannot measure the data of deleted key spaces (will retry): {e.Message}");
        }
    }
}
