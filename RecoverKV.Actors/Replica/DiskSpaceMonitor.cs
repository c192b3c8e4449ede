using Akka.Actor;
using Akka.Event;
using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Storage;

namespace RecoverKV.Actors.Replica;

/// <summary>
/// Checks periodically, on another thread, that the disk has space and that the replica's files still exist, and
/// reports the result. Only the replica's actor uses it.
/// </summary>
internal sealed class DiskSpaceMonitor(
    ReplicaCore core, Checkpointer checkpoints, DataFolder folder, DiskQuota quota, SpaceRuntime runtime,
    IActorRef self, ILoggingAdapter log)
{
    // A key space can write its whole share within an interval, so it also checks after each such part of it.
    private const int ChecksPerShare = 64;

    // An overbooked volume fills up before the shares do.
    private const long ChecksPerSpare = 16, MinSpare = 8 * 1024 * 1024;

    private static readonly TimeSpan WhileFull = TimeSpan.FromSeconds(0.25);

    private TimeSpan _begunAt = Times.Never;
    private long _dueAtBytes = long.MaxValue;
    private bool _isChecking;
    private string? _full;
    private string? _failure;

    /// <summary>The result of a check.</summary>
    public sealed record Seen(
        string? Full, string? Deleted = null, Exception? Failure = null, long MaxBytes = long.MaxValue,
        bool LacksCheckpoint = false, (long Used, long Limit) Size = default);

    /// <inheritdoc cref="DiskQuota.Size"/>
    public (long Used, long Limit) Size { get; private set; }

    /// <inheritdoc cref="DiskQuota.MaxHistoryBytes"/>
    public long MaxHistoryBytes => quota.MaxHistoryBytes;

    /// <summary>Begins a check if one is due and none is in progress; <see cref="Seen"/> follows.</summary>
    public void Tick(TimeSpan now, bool isIdle)
    {
        var interval = isIdle ? runtime.DiskChecks.Idle : core.IsDiskFull ? WhileFull : runtime.DiskChecks.Busy;
        if (_isChecking || now < _begunAt + interval && core.State.AppliedBytes < _dueAtBytes) return;
        (_isChecking, _begunAt) = (true, now);
        // No quota counts the sessions, and no client can delete them. They are in two checkpoints.
        var share = runtime.DiskShare?.Invoke(Math.Max(core.Space.MemoryQuota, core.State.Bytes))
            + 2 * core.State.Sessions.Bytes;
        _dueAtBytes = core.State.AppliedBytes + share / ChecksPerShare ?? long.MaxValue;
        var (bytes, hasCheckpoint) = (core.State.FileBytes, core.Checkpoints.SavedUid > Uid.Zero);
        OwnThread.Run(() => folder.Use(() => folder.Deleted() is { } file
                ? new Seen(null, file)
                : new Seen(
                    quota.Look(bytes, share), MaxBytes: quota.MaxBytes, Size: quota.Size,
                    LacksCheckpoint: hasCheckpoint && folder.Checkpoints.IsDeleted)) ?? new Seen(null))
            .PipeTo(self, failure: e => new Seen(null, Failure: e));
    }

    public void End(TimeSpan now, Seen seen)
    {
        _isChecking = false;
        if (seen.Deleted is { } file)
        {
            core.DiskLost(
                now,
                $"{file} was deleted or replaced while the node was running; all keys are still in memory (save them "
                + $"with `recoverkv dump --stale --node {core.Options.Self.Node}"
                + $"{core.Options.Remedies.SpaceArgument}`)");
            return;
        }

        if (seen.Failure?.Message is var failure && failure != _failure && failure is not null)
            log.Write(LogEvents.DiskSpaceUnknown, $"Cannot determine the free disk space: {failure}");
        _failure = failure;
        if (failure is not null) return;
        if (seen.LacksCheckpoint)
            checkpoints.CheckpointIsDamaged(
                new FileNotFoundException($"{folder.Store} was deleted while the node was running"));
        if (seen.Full is { } full && _full is null)
            log.Write(LogEvents.DiskFull, $"The disk is full; writes that add data are rejected: {full}");
        if (seen.Full is null && _full is not null)
            log.Write(LogEvents.DiskSpaceAvailable, "Disk space is available again");
        (_full, Size, core.IsLimitedByShare) = (seen.Full, seen.Size, quota.IsLimitedByShare);
        checkpoints.SpareBytes = Size.Limit - Size.Used;
        if ((folder.Checkpoints.ReplacedBytes > 0 ? checkpoints.SpareBytes : quota.Spare) is { } spare)
            _dueAtBytes = Math.Min(_dueAtBytes, core.State.AppliedBytes + Math.Max(spare, MinSpare) / ChecksPerSpare);
        core.DiskRoom(now, seen.Full, seen.MaxBytes);
    }
}
