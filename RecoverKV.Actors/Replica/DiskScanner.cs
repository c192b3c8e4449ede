using Akka.Actor;
using Akka.Event;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Monitoring;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Scan;

namespace RecoverKV.Actors.Replica;

/// <summary>Schedules the passes of a running replica's <see cref="DiskScan"/>. The checkpoint writer runs the steps
/// between its own, and reports damage to the replica. Nothing else reaches the replica, so one that rests is not
/// woken.</summary>
/// <param name="folder">The replica's data directory.</param>
/// <param name="interval">The time between two passes.</param>
/// <param name="writer">The <see cref="CheckpointWriter"/>.</param>
/// <param name="journal">The <see cref="ReplicaJournal"/>.</param>
/// <param name="metrics">Gets the time of each pass that has found no damage.</param>
/// <param name="log">The replica's log.</param>
internal sealed class DiskScanner(
    DataFolder folder, TimeSpan interval, IActorRef writer, IActorRef journal, NodeMetrics metrics, ILoggingAdapter log)
{
    // A pause is this many times as long as its step, which leaves over 99% of the time to everything else.
    private const int PauseFactor = 150;

    // The longest pause is the interval divided by this, because a stall says nothing about the next step.
    private const int PausesPerInterval = 100;

    // The replicas of a process take turns, so that thousands of key spaces cost no more per second than one.
    private static readonly SemaphoreSlim Turn = new(1);

    /// <summary>Runs until the replica stops.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        // A pass that follows a failed one checks the repair. Its delay doubles, because each repair is a checkpoint.
        var (soon, failures) = (interval / PausesPerInterval, 0);
        while (true)
        {
            var delay = failures == 0 ? interval : Times.Min(interval, soon * (1 << Math.Min(failures, 7)));
            await Task.Delay(delay, stop).ConfigureAwait(false);
            await Turn.WaitAsync(stop).ConfigureAwait(false);
            try
            {
                failures = await PassAsync(stop).ConfigureAwait(false) ? 0 : failures + 1;
            }
            catch (Exception e) when (!stop.IsCancellationRequested)
            {
                if (failures++ == 0)
                    log.Write(LogEvents.DiskScanFailed, $"Cannot check {folder.Path} (will retry): {e.OneLine()}");
            }
            finally
            {
                Turn.Release();
            }
        }
    }

    private async Task<bool> PassAsync(CancellationToken stop)
    {
        // The disk monitor reports a directory that has lost files.
        if (!await OwnThread.Run(() => folder.Use(CheckIdentity), stop).ConfigureAwait(false)) return false;
        var restarted = await journal.Ask<ReplicaJournal.LogRestarted>(ReplicaJournal.RestartLog.Instance, stop)
            .ConfigureAwait(false);
        var scan = new CheckpointWriter.Scan(new DiskScan(folder.Path, folder.PersistenceId, restarted.Durable));
        for (var other = restarted.Took; ; other = TimeSpan.Zero)
        {
            var step = await writer.Ask<CheckpointWriter.Scanned>(scan, stop).ConfigureAwait(false);
            var pause = Times.Min(PauseFactor * (step.Took + other), interval / PausesPerInterval);
            if (step.IsIntact) metrics.Scanned();
            await Task.Delay(pause, stop).ConfigureAwait(false);
            if (!step.HasMore) return step.IsIntact;
        }
    }

    private bool CheckIdentity()
    {
        if (folder.Deleted() is not null) return false;
        if (folder.RepairIdentity() is { } file)
            log.Write(LogEvents.IdentityDamaged, $"{file} was damaged, and has been rewritten", ("path", file));
        return true;
    }
}
