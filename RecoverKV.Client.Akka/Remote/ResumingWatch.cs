using Akka.Actor;
using Failures = RecoverKV.Client.Akka.Store.Failures;

namespace RecoverKV.Client.Akka.Remote;

/// <summary>Serves one watch of a <see cref="ClusterActor"/>, its parent, to the subscriber. When a node's watch ends,
/// it starts another one after the last event that the subscriber has.</summary>
internal sealed class ResumingWatch(Watch request, IActorRef subscriber) : UntypedActor
{
    // The first revision that the subscriber does not have completely.
    private long _next = request.Options.FromRevision;

    // How many events of that revision it has, and how many the node's watch has sent.
    private int _delivered, _received;
    private bool _isStarted, _isInterrupted, _isEnding, _awaitsAck;
    private StoreFailure? _end = Failures.WatchOfStopped;

    internal static Props PropsFor(Watch request, IActorRef subscriber) =>
        Props.Create(() => new ResumingWatch(request, subscriber)).WithDeploy(Deploy.Local);

    protected override void PreStart()
    {
        Context.Watch(subscriber);
        Begin();
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case WatchStarted started when !_isStarted:
                (_isStarted, _next) = (true, Math.Max(_next, started.Revision + 1));
                Send(started);
                break;
            case WatchEvents batch when batch.Events.Where(IsNew).ToList() is var events:
                _awaitsAck = events.Count > 0;
                if (_awaitsAck) Send(new WatchEvents([.. events]));
                else Continue();
                break;
            case WatchAck when _awaitsAck:
                _awaitsAck = false;
                Continue();
                break;
            case StoreFailure failure:
                _isInterrupted = _isStarted && failure.Reason == FailureReason.Unavailable;
                if (!_isInterrupted) (_end, _isEnding) = (failure, true);
                if (!_awaitsAck) Continue();
                break;
            case WatchCancel or Terminated:
                _end = null;
                Context.Stop(Self);
                break;
        }
    }

    protected override void PostStop()
    {
        if (_end is not null) Send(_end);
    }

    private void Continue()
    {
        if (_isEnding) Context.Stop(Self);
        else if (_isInterrupted) Begin();
        else Context.Parent.Tell(WatchAck.Instance);
    }

    // With progress events, an idle watch need not resume from a compacted revision.
    private void Begin()
    {
        (_isInterrupted, _received) = (false, 0);
        Context.Parent.Tell(request with { Options = request.Options with { FromRevision = _next, Progress = true } });
    }

    private bool IsNew(WatchEvent change)
    {
        if (change.Revision < _next) return false;
        var isNew = change.Kind == WatchEventKind.Progress ? request.Options.Progress : ++_received > _delivered;
        _delivered = Math.Max(_delivered, _received);
        if (change.IsLast) (_next, _delivered, _received) = (change.Revision + 1, 0, 0);
        return isNew;
    }

    private void Send(StoreReply reply) => subscriber.Tell(reply with { CorrelationId = request.CorrelationId }, Self);
}
