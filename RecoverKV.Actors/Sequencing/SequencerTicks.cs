using Akka.Actor;
using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Timers;

namespace RecoverKV.Actors.Sequencing;

/// <summary>Decides when a sequencer ticks: often while it has work, and otherwise only for its heartbeats.</summary>
internal sealed class SequencerTicks(
    Sequencer sequencer, ProtocolOptions options, SpaceRuntime runtime, ITimerScheduler timers, TimeSpan startedAt)
{
    private readonly Ticker _ticker = new(timers, runtime.Tick, options.HeartbeatInterval, startedAt);

    /// <summary>The sequencer has handled a message.</summary>
    public void Note(object message, TimeSpan now)
    {
        // The sequencer of an idle cluster receives only these.
        var isRoutine = message is Ticker.Tick or SequencerInput.NextSlice or SequencerInput.StatusChanged
            or SequencerInput.FromMember { Message: HeartbeatAck };
        if (!isRoutine || (_ticker.IsResting && !sequencer.IsResting)) _ticker.Work(now);
    }

    public void Tick(TimeSpan now)
    {
        sequencer.Tick(now, isHeartbeatDue: _ticker.IsIdle);
        // Resting spaces share a few moments, so that their heartbeats travel together.
        var due = sequencer.NextRoundAt;
        if (sequencer.IsResting) _ticker.Rest(due - new TimeSpan(due.Ticks % (options.RestInterval / 8).Ticks) - now);
        else if (sequencer.LateTick > TimeSpan.Zero) _ticker.Slow(sequencer.LateTick);
        else _ticker.Review(now, runtime.IsIdle(sequencer));
    }
}
