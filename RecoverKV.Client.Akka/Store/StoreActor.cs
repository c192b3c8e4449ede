using System.Diagnostics;
using Akka.Actor;
using Akka.Event;
using RecoverKV.Client.Akka.Coordination;
using RecoverKV.Client.Health;
using RecoverKV.Client.Writes;

namespace RecoverKV.Client.Akka.Store;

/// <summary>Observes the end of a request.</summary>
/// <param name="request">The request.</param>
/// <param name="reply">Its reply; null for a watch that has begun.</param>
/// <param name="arrived">The <see cref="Stopwatch"/> timestamp of its arrival.</param>
internal delegate void RequestObserver(StoreRequest request, StoreReply? reply, long arrived);

/// <summary>
/// Answers the messages of the actor API through a native client. Nodes run it at <c>/user/store</c>, and applications
/// run it locally. Every request gets exactly one reply, within about the client's deadline.
/// </summary>
/// <remarks>
/// Writes enter the client in the order in which they arrive, and are answered in that order. The actor therefore waits
/// only for the oldest write, and one message to itself answers a whole batch.
/// </remarks>
internal sealed class StoreActor : UntypedActor, IWithTimers
{
    private const int MinKnownSystems = 64;
    private static readonly TimeSpan SweepInterval = TimeSpan.FromMilliseconds(100);

    private readonly ClientSource _clients;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly StoreLimits _limits;
    private readonly RequestObserver? _observer;
    private readonly Func<LocalReplica?>? _local;
    private readonly StoreReads _reader;
    private readonly PartState? _state;
    private readonly Queue<Pending> _awaitingClient = new(), _awaitingWriter = new();
    private readonly Queue<(Pending Pending, IWriter Writer, Task<WriteResult> Result)> _writes = new();
    private readonly HashSet<Pending> _reads = [];
    private readonly HashSet<IActorRef> _openWatches = [];
    private readonly Dictionary<IActorRef, Usage> _watchActors = [];
    private readonly Dictionary<Address, Usage> _usage = [];
    private int _forgetAt = MinKnownSystems;
    private int _requests;
    private long _bytes;

    public StoreActor(
        Func<ClientSource> clients, StoreLimits limits, RequestObserver? observer, Func<LocalReplica?>? local)
    {
        (_clients, _limits, _observer, _local) = (clients(), limits, observer, local);
        _reader = new StoreReads(_clients.Deadline);
        // A node reports on itself.
        if (local is null)
            _state = SharedClients.Of(Context.System).NewState($"store actor {Self.Path.Name}", _clients);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    internal static Props PropsFor(
        Func<ClientSource> clients, StoreLimits limits, RequestObserver? observer = null,
        Func<LocalReplica?>? local = null) =>
        Props.Create(() => new StoreActor(clients, limits, observer, local)).WithDeploy(Deploy.Local);

    // A watch that restarted would repeat events.
    protected override SupervisorStrategy SupervisorStrategy() =>
        global::Akka.Actor.SupervisorStrategy.StoppingStrategy;

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case StoreRequest request:
                Admit(new Pending(request, Sender, UsageOf(Sender.Path.Address), _observer));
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
                if (_openWatches.Remove(Sender)) _watchActors[Sender].Watches--;
                break;
            case Terminated terminated:
                if (!_watchActors.Remove(terminated.ActorRef, out var usage)) break;
                if (_openWatches.Remove(terminated.ActorRef)) usage.Watches--;
                usage.WatchActors--;
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    protected override void PostStop()
    {
        const string stopped = "the store actor has stopped.";
        foreach (var pending in _awaitingWriter.Concat(_awaitingClient).Concat(_reads))
            pending.Reply(Failures.NotStarted(pending.Request, FailureReason.Unavailable, stopped));
        foreach (var (pending, writer, result) in _writes)
        {
            pending.Reply(result.IsCompleted
                ? StoreWrites.ReplyTo(pending.Request, writer, result)
                : Failures.Of(
                    pending.Request, new OutcomeUnknownException($"The outcome of the write is unknown: {stopped}")));
        }

        _state?.Dispose();
        _ = _clients.DisposeAsync().AsTask();
    }

    private Usage UsageOf(Address system)
    {
        if (_usage.TryGetValue(system, out var known)) return known;
        if (_usage.Count >= _forgetAt)
        {
            foreach (var (address, usage) in _usage)
                if (usage is { Requests: 0, WatchActors: 0 }) _usage.Remove(address);
            _forgetAt = MinKnownSystems + 2 * _usage.Count;
        }

        return _usage[system] = new Usage();
    }

    private void Admit(Pending pending)
    {
        if (RequestCheck.Objection(pending.Request) is { } objection)
        {
            pending.Reply(new NotApplied(FailureReason.Invalid, objection));
            return;
        }

        if (_requests >= _limits.Requests || _requests > 0 && _bytes + pending.Bytes > _limits.RequestBytes)
        {
            pending.Reply(Failures.NotStarted(
                pending.Request, FailureReason.Busy, $"{_requests} requests with {_bytes} bytes are in flight."));
            return;
        }

        var own = pending.Usage;
        if (own.Requests >= _limits.ShareOf(_limits.Requests)
            || own.Requests > 0 && own.Bytes + pending.Bytes > _limits.ShareOf(_limits.RequestBytes))
        {
            pending.Reply(Failures.NotStarted(
                pending.Request, FailureReason.Busy,
                $"this actor system has {own.Requests} requests with {own.Bytes} bytes in flight."));
            return;
        }

        _requests++;
        _bytes += pending.Bytes;
        own.Requests++;
        own.Bytes += pending.Bytes;
        var waiting = pending.NeedsWriter ? _awaitingWriter : _awaitingClient;
        if (waiting.Count == 0 && TryStart(pending)) return;
        waiting.Enqueue(pending);
        if (Timers.IsTimerActive(nameof(CheckClient))) return;
        Timers.StartPeriodicTimer(nameof(CheckClient), new CheckClient(), SweepInterval);
    }

    private RecoverKvClient? Connected() =>
        _clients.Current is { IsCompletedSuccessfully: true } connected ? connected.GetAwaiter().GetResult() : null;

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
        if (!pending.NeedsWriter)
        {
            if (Connected() is not { } client) return false;
            if (pending.Request is Watch watch) StartWatch(watch, pending, client);
            else AnswerLater(pending, _reader.ReplyToAsync(pending.Request, client));
            return true;
        }

        if ((_local?.Invoke() is { } local ? local.Writer : Connected()) is not { } writer) return false;
        if (pending.Request is LeaseKeepAlive keep)
        {
            AnswerLater(pending, StoreReads.KeepAliveAsync(keep.Lease, writer));
            return true;
        }

        _writes.Enqueue((pending, writer, StoreWrites.Start(pending.Request, writer)));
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

    private void StartWatch(Watch watch, Pending pending, RecoverKvClient client)
    {
        var (own, share) = (pending.Usage, _limits.ShareOf(_limits.Watches));
        // Actors of closed watches stay for a while to tell their subscribers, and have a looser bound.
        if (_openWatches.Count >= _limits.Watches || _watchActors.Count >= 4L * _limits.Watches
            || own.Watches >= share || own.WatchActors >= 4 * share)
        {
            Finish(pending, Failures.NotStarted(
                watch, FailureReason.Busy,
                $"{_watchActors.Count} watches are open, {own.WatchActors} of them for this actor system."));
            return;
        }

        Release(pending);
        pending.Observe(null);
        // Without a subscriber, nothing would ever end the watch.
        if (pending.ReplyTo.IsNobody() || pending.ReplyTo.Path.Name == "deadLetters") return;
        var props = WatchActor.PropsFor(watch, pending.ReplyTo, client, _local?.Invoke()?.CutOff ?? default);
        var actor = Context.Watch(Context.ActorOf(props));
        _openWatches.Add(actor);
        _watchActors.Add(actor, own);
        own.Watches++;
        own.WatchActors++;
    }

    private void Finish(Pending pending, StoreReply reply)
    {
        Release(pending);
        pending.Reply(Failures.NamingSetting(reply, _clients.UserSetting));
    }

    private void Release(Pending pending)
    {
        _requests--;
        _bytes -= pending.Bytes;
        pending.Usage.Requests--;
        pending.Usage.Bytes -= pending.Bytes;
    }

    /// <summary>What the senders of one actor system hold.</summary>
    private sealed class Usage
    {
        internal int Requests { get; set; }

        internal long Bytes { get; set; }

        internal int Watches { get; set; }

        internal int WatchActors { get; set; }
    }

    /// <summary>A request that has no reply yet.</summary>
    private sealed class Pending(StoreRequest request, IActorRef replyTo, Usage usage, RequestObserver? observer)
    {
        private readonly long _arrived = Stopwatch.GetTimestamp();

        internal StoreRequest Request => request;

        internal IActorRef ReplyTo => replyTo;

        internal Usage Usage => usage;

        internal bool NeedsWriter => request is StoreWrite or OpenSession or LeaseKeepAlive;

        internal long Bytes { get; } = RequestCheck.SizeOf(request);

        internal TimeSpan Age => Stopwatch.GetElapsedTime(_arrived);

        internal void Observe(StoreReply? reply) => observer?.Invoke(request, reply, _arrived);

        internal void Reply(StoreReply reply)
        {
            Observe(reply);
            replyTo.Tell(request.CorrelationId == 0 ? reply : reply with { CorrelationId = request.CorrelationId });
        }
    }

    private sealed record CheckClient : INoSerializationVerificationNeeded;

    private sealed record WriteCompleted : INoSerializationVerificationNeeded;

    private sealed record ReadCompleted(Pending Read, StoreReply Reply) : INoSerializationVerificationNeeded;
}
