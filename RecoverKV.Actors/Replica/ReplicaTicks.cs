using Akka.Actor;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Requests;
using RecoverKV.Actors.Sequencing;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.Timers;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Replica;

/// <summary>
/// Decides when a replica ticks. An idle replica is awake for each heartbeat anyway, so it ticks then. Its timer only
/// has to notice that the heartbeats have stopped, and does so before it leaves the service. Used by the replica's
/// actor only.
/// </summary>
internal sealed class ReplicaTicks(ReplicaCore core, ITimerScheduler timers, TimeSpan interval, TimeSpan startedAt)
{
    private readonly ITimerScheduler _timers = timers;
    private readonly Ticker _ticker = new(timers, interval, IdleInterval(core.Options), startedAt);
    private TimeSpan? _dueAt;

    /// <inheritdoc cref="Ticker.IsIdle"/>
    public bool IsIdle => _ticker.IsIdle;

    /// <summary>Takes note of a message to the actor. Returns whether a tick should follow it.</summary>
    public bool IsDueAfter(object message, TimeSpan now)
    {
        switch (message)
        {
            case Ticker.Tick:
                return true;
            case PeerEnvelope { Message: Heartbeat } or SequencerOutput.Replicate(Heartbeat):
                return IsIdle || core.IsResting;
            case PeerEnvelope { Message: Confirm or Probe or ProbeReply } or WatchProgressRequest when core.IsResting:
            case PeerEnvelope { Message: HeartbeatAck or Confirm { Number: 0 } or ConfirmReply { Number: 0 } }
                or MemberLags or DiskSpaceMonitor.Seen
                or ClusterViewRequest or NodeStatusRequest or ReplicaActor.Inspect or ArchiveFeed.Request:
                return _ticker.IsResting && !core.IsResting;
            default:
                _ticker.Work(now);
                return false;
        }
    }

    /// <summary>Ticks the replica.</summary>
    /// <param name="now">The local clock.</param>
    /// <param name="isHostSettled">Whether the host has nothing that waits for a tick.</param>
    public void Tick(TimeSpan now, bool isHostSettled)
    {
        core.Tick(now);
        if (isHostSettled && core.IsResting) _ticker.Rest(Times.Max(core.RestEndsAt - now, core.LateTick));
        else if (core.LateTick > TimeSpan.Zero) _ticker.Slow(core.LateTick);
        else _ticker.Review(now, isHostSettled && core.IsSettled(now));
    }

    /// <summary>Adds a tick at the moment that the replica waits for, if there is one.</summary>
    public void Schedule(TimeSpan now)
    {
        if (core.TickDueAt is not { } due || due == _dueAt) return;
        _dueAt = due;
        _timers.StartSingleTimer(nameof(core.TickDueAt), Ticker.Tick.Instance, Times.Max(due - now, TimeSpan.Zero));
    }

    // A settled replica has heard a heartbeat within two intervals, so this leaves one more of its lease time.
    private static TimeSpan IdleInterval(ProtocolOptions options) =>
        Times.Min(options.Lease / 2, options.Lease - 3 * options.HeartbeatInterval);
}
