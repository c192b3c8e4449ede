using RecoverKV.Actors.Protocol.Forwards;

namespace RecoverKV.Actors.Protocol;

/// <summary>R8: a graceful shutdown. A sequencer hands over. Any other member gives up its read lease and says so, and
/// is then removed without a wait. Not thread-safe.</summary>
internal sealed class Departure(
    ProtocolContext context, ServiceState service, ReplicaLog log, ReadService reads, Leadership leadership,
    Forwarding forwarding, Election election, ReadLease lease)
{
    private TimeSpan _begunAt;
    private (TimeSpan At, Epoch View) _announced = (Times.Never, Epoch.Zero);
    private bool _hasLeft;

    /// <summary>Begins to leave. <see cref="Effect.Left"/> follows within two lease times.</summary>
    public void Begin()
    {
        if (service.IsLeaving) return;
        (service.IsLeaving, _begunAt) = (true, context.Now);
        _announced.View = lease.HeardView ?? Epoch.Zero;
        reads.EndLease();
        leadership.ReportStatus();
        Tick();
    }

    /// <summary>A view is active, and may have missed the announcement.</summary>
    public void OnHeartbeat(Epoch view)
    {
        if (!service.IsLeaving || view == _announced.View) return;
        _announced = (Times.Never, view);
        Tick();
    }

    /// <summary>Time has passed.</summary>
    public void Tick()
    {
        if (!service.IsLeaving || _hasLeft) return;
        if (log.View.Members.Length == 1 || !log.IsInSync || service.DataLoss is not null
            || context.Now - _begunAt > 2 * log.LeaseTime)
        {
            election.StepDown();
            _hasLeft = true;
            context.Emit(new Effect.Left());
            forwarding.Left();
        }
        else if (context.Now - _announced.At > context.Options.ResendInterval)
        {
            _announced.At = context.Now;
            if (leadership.IsLeading) leadership.HandOver();
            else if (!election.IsCampaigning && log.IsViewCurrent)
                context.Send(log.View.Sequencer, new Leaving(log.View.Epoch, context.Options.Run));
        }
    }
}
