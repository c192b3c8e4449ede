using System.Diagnostics;
using Akka.Actor;

namespace RecoverKV.Client.Akka.Store;

/// <summary>Renews a lease through its parent, a store actor, until the owner stops or the lease is lost.</summary>
internal sealed class LeaseHolder(IActorRef owner, long correlationId, LeaseGranted lease, long requestedAt)
    : UntypedActor, IWithTimers
{
    private long _sentAt = requestedAt;
    private string? _loss = "The store actor has stopped.";
    private string _delay = "No node has replied.";

    private enum Timer
    {
        Renew,
        Expire,
    }

    public ITimerScheduler Timers { get; set; } = null!;

    internal static Props PropsFor(Pending grant, LeaseGranted lease)
    {
        var (owner, id, requestedAt) = (grant.ReplyTo, grant.Request.CorrelationId, grant.Arrived);
        return Props.Create(() => new LeaseHolder(owner, id, lease, requestedAt)).WithDeploy(Deploy.Local);
    }

    protected override void PreStart()
    {
        Context.Watch(owner);
        Renewed();
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Timer.Renew:
                _sentAt = Stopwatch.GetTimestamp();
                Context.Parent.Tell(new LeaseKeepAlive(lease.Lease));
                break;
            case LeaseRenewed:
                Renewed();
                break;
            case StoreFailure { IsTransient: true } failure:
                _delay = failure.Message;
                Timers.StartSingleTimer(Timer.Renew, Timer.Renew, TimeSpan.FromMilliseconds(100));
                break;
            case StoreFailure failure:
                End(failure.Message);
                break;
            case Timer.Expire:
                End($"It was not renewed in time. {_delay}");
                break;
            case Terminated:
                End(null);
                break;
        }
    }

    protected override void PostStop()
    {
        if (_loss is null) return;
        var lost = new LeaseLost(lease.Lease, $"Lease {lease.Lease} is lost. {_loss}");
        owner.Tell(lost with { CorrelationId = correlationId });
    }

    // The time counts from the request, and the owner has the last tenth to stop its work.
    private void Renewed()
    {
        var age = Stopwatch.GetElapsedTime(_sentAt);
        Start(Timer.Renew, lease.TimeToLive / 3 - age);
        Start(Timer.Expire, lease.TimeToLive * 0.9 - age);
    }

    private void Start(Timer timer, TimeSpan delay) => Timers.StartSingleTimer(
        timer, timer, TimeSpan.FromMilliseconds(Math.Clamp(delay.TotalMilliseconds, 1, int.MaxValue)));

    private void End(string? loss)
    {
        _loss = loss;
        Context.Stop(Self);
    }
}
