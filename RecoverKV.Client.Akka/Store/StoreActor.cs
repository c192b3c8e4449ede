using Akka.Actor;
using Akka.Event;
using RecoverKV.Client.Akka.Coordination;
using RecoverKV.Client.Health;
using RecoverKV.Client.Writes;

namespace RecoverKV.Client.Akka.Store;

/// <summary>
/// Answers the messages of the actor API through a native client. Nodes run one for each user and key space, and
/// applications run it locally. Every request gets exactly one reply, within about the client's deadline.
/// </summary>
/// <remarks>
/// Writes enter the client in the order in which they arrive, and are answered in that order. The actor therefore waits
/// only for the oldest write, and one message to itself answers a whole batch.
/// </remarks>
internal sealed class StoreActor : UntypedActor, IWithTimers
{
    private static readonly TimeSpan SweepInterval = TimeSpan.FromMilliseconds(100);

    private readonly ClientSource _clients;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly Admission _admission;
    private readonly Func<LocalReplica?>? _local;
    private readonly PartState? _state;
    private readonly Queue<Pending> _awaitingClient = new(), _awaitingWriter = new();
    private readonly Queue<(Pending Pending, IWriter Writer, Task<WriteResult> Result)> _writes = new();
    private readonly HashSet<Pending> _reads = [];
    private RecoverKvClient? _client;

    public StoreActor(Func<ClientSource> clients, Func<Admission> admission, Func<LocalReplica?>? local)
    {
        (_clients, _admission, _local) = (clients(), admission(), local);
        // A node reports on itself.
        if (local is null)
            _state = SharedClients.Of(Context.System).NewState($"store actor {Self.Path.Name}", () => _clients.Problem);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    internal static Props PropsFor(Func<ClientSource> clients, StoreLimits limits) =>
        PropsFor(clients, () => new Admission(limits), null);

    internal static Props PropsFor(Func<ClientSource> clients, Func<Admission> admission, Func<LocalReplica?>? local) =>
        Props.Create(() => new StoreActor(clients, admission, local)).WithDeploy(Deploy.Local);

    // A watch that restarted would repeat events.
    protected override SupervisorStrategy SupervisorStrategy() =>
        global::Akka.Actor.SupervisorStrategy.StoppingStrategy;

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case NodeProbe probe:
                Sender.Tell(State() with { Nodes = probe.Nodes, CorrelationId = probe.CorrelationId });
                break;
            case StoreRequest request:
                if (_admission.Admit(request, Sender) is { } pending) Start(pending);
                break;
            case WriteCompleted:
                AnswerWrites();
                break;
            case ReadCompleted(var read, var reply):
                if (_reads.Remove(read)) Finish(read, reply);
                break;
            case CheckClient:
                StartWaiting(_awaitingWriter);
                StartWaiting(_awaitingClient);
                if (_awaitingWriter.Count + _awaitingClient.Count == 0) Timers.Cancel(nameof(CheckClient));
                break;
            case WatchActor.Closed:
                _admission.EndWatch(Sender, hasStopped: false);
                break;
            case Terminated terminated:
                _admission.EndWatch(terminated.ActorRef, hasStopped: true);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    protected override void PostStop()
    {
        foreach (var pending in _awaitingWriter.Concat(_awaitingClient).Concat(_reads))
            Abort(pending, Failures.Stopped(pending.Request, mayBeApplied: false));
        foreach (var (pending, writer, result) in _writes)
        {
            Abort(pending, result.IsCompleted
                ? StoreWrites.ReplyTo(pending.Request, writer, result)
                : Failures.Stopped(pending.Request, mayBeApplied: true));
        }

        _admission.EndWatches(Self);
        _state?.Dispose();
        _ = _clients.DisposeAsync().AsTask();

        void Abort(Pending pending, StoreReply reply)
        {
            _admission.Release(pending);
            pending.Reply(reply);
        }
    }

    private NodeState State()
    {
        var (local, client) = (_local?.Invoke(), Connected());
        var serves = client is not null && (local?.Serves ?? client.Problem is null);
        return new NodeState((local?.Writer ?? client)?.ClusterId ?? default, serves, local is { Leads: true }, []);
    }

    private void Start(Pending pending)
    {
        var waiting = pending.NeedsWriter ? _awaitingWriter : _awaitingClient;
        if (waiting.Count == 0 && TryStart(pending)) return;
        waiting.Enqueue(pending);
        if (Timers.IsTimerActive(nameof(CheckClient))) return;
        Timers.StartPeriodicTimer(nameof(CheckClient), new CheckClient(), SweepInterval);
    }

    private RecoverKvClient? Connected()
    {
        var client = _clients.Current is { IsCompletedSuccessfully: true } done ? done.GetAwaiter().GetResult() : null;
        if (_client is not null && _client != client)
            foreach (var lease in Context.GetChildren()) lease.Tell(Failures.Replaced);
        return _client = client;
    }

    /// <summary>Starts the requests that arrived before a node had answered, or fails those that are overdue.</summary>
    private void StartWaiting(Queue<Pending> waiting)
    {
        for (; waiting.TryPeek(out var pending); waiting.Dequeue())
        {
            if (TryStart(pending)) continue;
            if (pending.Age < _clients.Deadline) return;
            Finish(pending, NoNode(pending.Request));
        }
    }

    private StoreFailure NoNode(StoreRequest request) => Failures.NotStarted(
        request, FailureReason.Unavailable, $"no node is responding. {_clients.LastFailure}".TrimEnd());

    private bool TryStart(Pending pending)
    {
        if (_local is null && Connected() is { } given && Failures.OfUnusable(pending.Request, given) is { } failure)
        {
            Finish(pending, failure);
            return true;
        }

        if (!pending.NeedsWriter)
        {
            if (Connected() is not { } client) return false;
            if (pending.Request is not Watch watch)
            {
                AnswerLater(
                    pending, _admission.Reads.ReplyToAsync(pending.Request, client, _clients.Deadline, pending.Result));
                return true;
            }

            var props = WatchActor.PropsFor(
                watch, pending.ReplyTo, client, _admission.Memory?.SlowWatches, _local?.Invoke()?.CutOff ?? default);
            _admission.StartWatch(pending, props, Context);
            return true;
        }

        if ((_local?.Invoke() is { } local ? local.Writer : Connected()) is not { } writer) return false;
        if (pending.Request is LeaseKeepAlive keep)
        {
            AnswerLater(pending, StoreReads.KeepAliveAsync(keep.Lease, writer));
            return true;
        }

        _writes.Enqueue((pending, writer, StoreWrites.Start(pending.Request, writer, pending.Result)));
        if (_writes.Count == 1) AnswerWrites();
        return true;
    }

    private void AnswerLater(Pending pending, Task<StoreReply> answer)
    {
        _reads.Add(pending);
        _ = answer.PipeTo(
            Self, success: reply => new ReadCompleted(pending, reply),
            failure: e => new ReadCompleted(pending, Failures.Of(pending.Request, Failures.Logged(e, _log))));
    }

    private void AnswerWrites()
    {
        while (_writes.TryPeek(out var write))
        {
            if (!write.Result.IsCompleted)
            {
                _ = write.Result.PipeTo(
                    Self, success: static _ => new WriteCompleted(), failure: static _ => new WriteCompleted());
                return;
            }

            _writes.Dequeue();
            if (write.Result.Exception is { } failure) Failures.Logged(failure, _log);
            Finish(write.Pending, StoreWrites.ReplyTo(write.Pending.Request, write.Writer, write.Result));
        }
    }

    private void Finish(Pending pending, StoreReply reply) =>
        _admission.Finish(pending, Failures.NamingSetting(reply, _clients.UserSetting), Context);

    private sealed record CheckClient : INoSerializationVerificationNeeded;

    private sealed record WriteCompleted : INoSerializationVerificationNeeded;

    private sealed record ReadCompleted(Pending Read, StoreReply Reply) : INoSerializationVerificationNeeded;
}
