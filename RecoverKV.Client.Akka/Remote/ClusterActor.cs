using System.Diagnostics;
using Akka.Actor;
using Akka.Remote;
using RecoverKV.Client.Akka.Coordination;
using RecoverKV.Client.Akka.Store;
using RecoverKV.Client.Health;
using Failures = RecoverKV.Client.Akka.Store.Failures;

namespace RecoverKV.Client.Akka.Remote;

/// <summary>
/// Stands for a cluster in the application. It probes the nodes' store actors over Akka.Remote, sends each request to
/// one that serves, and sends it again if that node fails. Every request gets exactly one reply, by about its deadline.
/// </summary>
internal sealed class ClusterActor : UntypedActor, IWithTimers
{
    private const long ProbeId = -1;

    private readonly Admission _admission = new(new StoreLimits());
    private readonly WriteOrder _writes = new();
    private readonly NodeTable _nodes;
    private readonly TimeSpan _deadline;
    private readonly Task<Remoting.Started> _starting;
    private readonly PartState _state;

    // Each call is in one of these three, unless it follows another write.
    private readonly Dictionary<long, Call> _sent = [];
    private readonly Queue<Call> _waiting = new(), _unnumbered = new();

    // The actors of the watches, each with its call.
    private readonly Dictionary<IActorRef, Call?> _watches = [];
    private Remoting.Started? _remoting;
    private volatile string? _problem = PartState.Starting;
    private long _lastId;
    private bool _opensSession;

    public ClusterActor(IReadOnlyList<ActorPath> addresses, TlsOptions? tls, TimeSpan deadline)
    {
        (_nodes, _deadline) = (new NodeTable(addresses), deadline);
        _state = SharedClients.Of(Context.System).NewState($"cluster actor {Self.Path.Name}", () => _problem);
        _starting = Remoting.StartAsync(Self, tls, Context.System.Settings.Config);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        _ = _starting.PipeTo(Self, failure: e => new StartFailed(e));
        Timers.StartPeriodicTimer(nameof(Tick), new Tick(), NodeTable.Tick);
    }

    // A watch that restarted would repeat events.
    protected override SupervisorStrategy SupervisorStrategy() =>
        global::Akka.Actor.SupervisorStrategy.StoppingStrategy;

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Watch watch when _watches.ContainsKey(Sender):
                Send(_watches[Sender] = new Call(new Pending(watch, Sender)));
                break;
            case StoreRequest request:
                if (_admission.Admit(request, Sender) is { } pending) Start(pending);
                break;
            case Remoting.Received(var received, var from):
                // After a restart, the previous system may still deliver.
                if (Sender.Equals(_remoting?.Sender)) Receive(received, from);
                break;
            case WatchAck:
                _watches.GetValueOrDefault(Sender)?.WatchActor?.Tell(message, _remoting!.Sender);
                break;
            case StoreReply reply when Sender.Equals(Self):
                Opened(reply);
                break;
            case Terminated { ActorRef: var watch }:
                _admission.EndWatch(watch, hasStopped: true);
                if (_watches.Remove(watch, out var call) && call is not null) Close(call);
                break;
            case Remoting.Started started:
                _remoting = started;
                Probe();
                break;
            case StartFailed failure:
                throw new InvalidOperationException("Akka.Remote did not start.", failure.Cause);
            case Tick:
                OnTick();
                break;
            default:
                Unhandled(message);
                break;
        }

        NumberWrites();
    }

    protected override void PostStop()
    {
        foreach (var first in _sent.Values.Concat(_waiting).Concat(_unnumbered).Where(call => !call.IsDone))
        {
            for (var call = first; call is not null; call = call.Next)
                if (!_watches.ContainsKey(call.Pending.ReplyTo))
                    call.Pending.Reply(Failures.Stopped(call.Pending.Request, call.IsUncertain));
        }

        _state.Dispose();
        _ = _starting.ContinueWith(
            started => started.Result.System.Terminate(), CancellationToken.None,
            TaskContinuationOptions.OnlyOnRanToCompletion, TaskScheduler.Default);
    }

    private void Start(Pending pending)
    {
        var call = new Call(pending);
        if (pending.Request is not Watch watch)
        {
            if (pending.Request is not StoreWrite || _writes.Add(call)) Send(call);
        }
        else if (_admission.StartWatch(pending, ResumingWatch.PropsFor(watch, pending.ReplyTo), Context) is { } actor)
        {
            _watches.Add(actor, null);
        }
    }

    private void Send(Call call)
    {
        if (call.IsDone) return;
        var needsSequencer = call.Pending.NeedsWriter || call.Pending.Request is LeaseTimeToLive;
        if (call is { NeedsNumber: true, Numbered: null }) _unnumbered.Enqueue(call);
        else if (_nodes.Choose(needsSequencer, call.Refusals) is not { Store: { } store } node)
            _waiting.Enqueue(call);
        else
        {
            _sent.Add(++_lastId, call);
            call.Copy = (node, store, _lastId);
            store.Tell(call.NewCopy(_lastId), _remoting!.Sender);
        }
    }

    private void NumberWrites()
    {
        while (_unnumbered.TryPeek(out var write) && (write.IsDone || _writes.TryNumber(write)))
            Send(_unnumbered.Dequeue());
        if (_unnumbered.Count == 0 || _writes.Session is not null || _opensSession) return;
        _opensSession = true;
        Send(new Call(new Pending(new OpenSession(), Self)));
    }

    private void Opened(StoreReply reply)
    {
        (_opensSession, _writes.Session) = (false, (reply as SessionOpened)?.Session);
        if (reply is not StoreFailure { IsTransient: false } refusal) return;
        foreach (var write in _unnumbered.ToList()) Finish(write, new NotApplied(refusal.Reason, refusal.Message));
    }

    private void Receive(object message, IActorRef from)
    {
        var node = _nodes.Find(message switch
        {
            DisassociatedEvent lost => lost.RemoteAddress,
            TransportEvent transport => transport.Node,
            _ => from.Path.Address,
        });
        if (node is null) return;
        switch (message)
        {
            case DisassociatedEvent or ConnectionFailed:
                (node.Store, node.Standing) = (null, Standing.Away);
                node.Failure = message as ConnectionFailed ?? node.Failure;
                Reroute();
                return;
            case StoreReply { CorrelationId: ProbeId } reply:
                Probed(node, reply, from);
                break;
            case StoreReply reply when _sent.TryGetValue(reply.CorrelationId, out var call):
                Replied(call, node, reply, from);
                break;
            case WatchStarted or WatchEvents:
                from.Tell(WatchCancel.Instance, _remoting!.Sender);
                break;
        }

        node.Silence = 0;
    }

    private void Probed(Node node, StoreReply reply, IActorRef from)
    {
        var cluster = _nodes.Cluster;
        node.Store = reply is NodeState ? from : node.Store as ActorSelection ?? Select(node);
        _nodes.Probed(node, reply);
        if (cluster != _nodes.Cluster && cluster != Guid.Empty)
        {
            foreach (var call in _watches.Values.OfType<Call>()) Close(call);
            foreach (var watchOrLease in Context.GetChildren()) watchOrLease.Tell(Failures.Replaced);
        }

        Reroute();
    }

    private void Replied(Call call, Node node, StoreReply reply, IActorRef from)
    {
        if (reply is WatchStarted or WatchEvents)
        {
            call.WatchActor = from;
            call.Pending.Reply(reply);
        }
        else if (reply is StoreFailure { IsTransient: true } failure)
        {
            Withdraw(call, failure);
            if (failure.Reason == FailureReason.Busy) call.Refusals++;
            if (failure.Reason == FailureReason.Busy || node.Standing != Standing.Serves) return;
            // It may be stopping, so the others come first until its next probe.
            node.Standing = Standing.Replies;
            if (_nodes.Problem is null) Reroute();
        }
        else if (reply is StoreFailure { Reason: FailureReason.SessionExpired } && call.Numbered is var (session, _))
        {
            if (_writes.Session == session) _writes.Session = null;
            call.Numbered = null;
            if (reply is NotApplied unknown) Withdraw(call, unknown);
            else Finish(call, reply);
        }
        else
        {
            Finish(call, reply);
        }
    }

    /// <summary>Moves the calls whose node has failed or has a better replacement, and sends those that wait.</summary>
    private void Reroute()
    {
        _problem = _nodes.Problem;
        var best = _nodes.Rank();
        var moving = _sent.Where(
            sent => sent.Value.Copy is var (node, store, _) && (!store.Equals(node.Store) || node.Standing < best));
        foreach (var (_, call) in moving.OrderBy(sent => sent.Key).ToList()) Withdraw(call, refusal: null);
        if (_nodes.IsRejected) Expire(TimeSpan.Zero);
        for (var left = _waiting.Count; left > 0; left--) Send(_waiting.Dequeue());
    }

    /// <summary>Gives up the copy in flight. The call waits for the next one, but a started watch resumes by itself.
    /// </summary>
    private void Withdraw(Call call, StoreFailure? refusal)
    {
        if (call.WatchActor is not null)
        {
            Finish(call, new NotApplied(FailureReason.Unavailable, "The watch moves to another node."));
            return;
        }

        _sent.Remove(call.Copy!.Value.Id);
        call.MayBeApplied |= refusal is not NotApplied;
        (call.Copy, call.Failure) = (null, refusal);
        _waiting.Enqueue(call);
    }

    private void OnTick()
    {
        var probes = _nodes.Advance(
            node => _sent.Values.Sum(call => call.Copy!.Value.Node == node ? call.Pending.Bytes : 0));
        Expire(_deadline);
        if (_remoting is null) return;
        Reroute();
        if (probes) Probe();
    }

    private void Probe()
    {
        foreach (var node in _nodes.All)
            Select(node).Tell(new NodeProbe { CorrelationId = ProbeId }, _remoting!.Sender);
    }

    private ActorSelection Select(Node node) => _remoting!.System.ActorSelection(node.Path);

    private void Expire(TimeSpan age)
    {
        var reason = _nodes.IsRejected ? FailureReason.ConnectionRejected : FailureReason.Unavailable;
        var why = _nodes.Problem ?? "no node has replied in time.";
        foreach (var first in _sent.Values.Concat(_waiting).Concat(_unnumbered).Where(IsOverdue).ToList())
        {
            for (var call = first; call is not null && IsOverdue(call); call = call.Next)
            {
                var last = call is { Copy: null, Failure.IsTransient: true } ? call.Failure : null;
                Finish(call, last ?? Failures.Unanswered(call.Pending.Request, call.IsUncertain, reason, why), true);
            }
        }

        bool IsOverdue(Call call) => call is { IsDone: false, WatchActor: null } && call.Pending.Age >= age;
    }

    private void Finish(Call call, StoreReply reply, bool expired = false)
    {
        if (call.IsDone) return;
        Close(call);
        _admission.Finish(call.Pending, reply, Context);
        if (call.Pending.Request is not StoreWrite || _writes.Remove(call) is not { } next) return;
        // While a sender's writes are answered, the time that one waits for them does not count.
        var turn = expired ? call.Pending.Arrived : Stopwatch.GetTimestamp();
        next.Pending.Arrived = Math.Max(next.Pending.Arrived, turn);
        if (expired) _waiting.Enqueue(next);
        else Send(next);
    }

    private void Close(Call call)
    {
        if (call.Copy is var (node, store, id) && _sent.Remove(id) && store.Equals(node.Store))
            call.WatchActor?.Tell(WatchCancel.Instance, _remoting!.Sender);
        (call.IsDone, call.WatchActor) = (true, null);
    }

    private sealed record StartFailed(Exception Cause) : INoSerializationVerificationNeeded;

    private sealed record Tick : INoSerializationVerificationNeeded;
}
