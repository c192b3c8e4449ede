using Akka.Actor;
using Akka.Streams;
using Akka.Streams.Stage;

namespace RecoverKV.Client.Akka.Streams;

/// <summary>
/// The subscriber of a watch as a stream stage. It holds one batch of events, and acknowledges it after the stream has
/// taken the last of them. The watch ends with the stage, because the stage's actor terminates.
/// </summary>
internal sealed class WatchStage(IActorRef store, Watch request)
    : GraphStageWithMaterializedValue<SourceShape<WatchEvent>, Task<long>>
{
    public override SourceShape<WatchEvent> Shape { get; } = new(new Outlet<WatchEvent>("RecoverKvWatch.out"));

    protected override Attributes InitialAttributes { get; } = Attributes.CreateName("recoverKvWatch");

    public override ILogicAndMaterializedValue<Task<long>> CreateLogicAndMaterializedValue(
        Attributes inheritedAttributes)
    {
        var logic = new Logic(Shape, store, request);
        return new LogicAndMaterializedValue<Task<long>>(logic, logic.Started);
    }

    private sealed class Logic : OutGraphStageLogic
    {
        private readonly TaskCompletionSource<long> _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly Queue<WatchEvent> _events = new();
        private readonly Outlet<WatchEvent> _out;
        private readonly Watch _request;

        // The store actor until the watch has started, and then the actor that serves the watch.
        private IActorRef _peer;

        public Logic(SourceShape<WatchEvent> shape, IActorRef store, Watch request) : base(shape)
        {
            (_out, _peer, _request) = (shape.Outlet, store, request);
            SetHandler(_out, this);
        }

        public Task<long> Started => _started.Task;

        public override void PreStart()
        {
            GetStageActor(received => Receive(received.Item1, received.Item2)).Watch(_peer);
            _peer.Tell(_request, StageActor.Ref);
        }

        public override void OnPull()
        {
            if (!_events.TryDequeue(out var next)) return;
            Push(_out, next);
            if (_events.Count == 0) _peer.Tell(WatchAck.Instance, StageActor.Ref);
        }

        public override void PostStop() => _started.TrySetCanceled();

        private void Receive(IActorRef sender, object message)
        {
            switch (message)
            {
                case WatchStarted started:
                    StageActor.Unwatch(_peer);
                    StageActor.Watch(_peer = sender);
                    _started.TrySetResult(started.Revision);
                    break;
                case WatchEvents batch:
                    foreach (var change in batch.Events) _events.Enqueue(change);
                    if (IsAvailable(_out)) OnPull();
                    break;
                case NotApplied failure:
                    Fail(failure.Reason switch
                    {
                        FailureReason.Compacted => new CompactedException(failure.Message, failure.FirstRevision),
                        FailureReason.Invalid => new InvalidRequestException(failure.Message),
                        FailureReason.Unauthenticated => new AuthenticationFailedException(failure.Message),
                        FailureReason.PermissionDenied => new PermissionDeniedException(failure.Message),
                        _ => new NotDoneException(failure.Message),
                    });
                    break;
                case Terminated terminated when terminated.ActorRef.Equals(_peer):
                    Fail(new NotDoneException($"The watch has ended: {_peer.Path} has stopped or is unreachable."));
                    break;
            }
        }

        private void Fail(Exception cause)
        {
            // Most streams ignore the materialized task, and learn of the failure from the stream.
            if (_started.TrySetException(cause)) _ = Started.Exception;
            FailStage(cause);
        }
    }
}
