using Akka.Actor;
using RecoverKV.Actors.Access;
using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Requests;
using RecoverKV.Actors.Sequencing;
using RecoverKV.Client.Contracts;
using static RecoverKV.Actors.Replica.ReplicaContext;

namespace RecoverKV.Actors.Replica;

/// <summary>A replica's side of its clients: passes their requests to the core, and sends its responses.</summary>
internal sealed class ClientRequests
{
    private readonly ReplicaContext _context;
    private readonly ReplicaCore _core;
    private readonly NodeReport _report;
    private readonly ReplicaStorage _storage;
    private readonly InjectedPartition _partition;
    private readonly ClientLoad _load;
    private readonly Callers _callers;
    private readonly TransactionQueries _transactions;
    private readonly HistoryRequests _history;
    private readonly IActorRef _gateway;
    private readonly Func<ClusterView> _view;
    private readonly Dictionary<NodeId, PeerFront> _fronts = [];

    public ClientRequests(
        ReplicaContext context, ReplicaCore core, NodeReport report, ReplicaStorage storage,
        InjectedPartition partition, ClientLoad load)
    {
        var (actor, access) = (context.Actor, NodeAccess.Of(context.Actor.System));
        (_context, _core, _report, _storage, _partition, _load) = (context, core, report, storage, partition, load);
        (_gateway, _view) = (context.Router.Gateway, () => report.View(Now, 0));
        _callers = new Callers(core.Options.AnswerBytes, access.Audit);
        _transactions = new TransactionQueries(core.State, access.Audit, actor);
        _history = new HistoryRequests(core, storage.History, actor.Self, SendPage, context.Stopped);
        Access = new AccessGate(core, access, actor, _view);
        Inbox = new FrontInbox(actor.System, actor.Self);
        access.State = core.State.Access;
    }

    public AccessGate Access { get; }

    public FrontInbox Inbox { get; }

    private IActorRef Sender => _context.Actor.Sender;

    private ICaller Caller => _callers.Of(Sender, Now);

    /// <summary>Returns false if the message is not about clients.</summary>
    public bool TryReceive(object message)
    {
        switch (message)
        {
            case IClientMessage request: return TryServe(request, waitsFor: null);
            case AccessGate.Deferred(var request, var waitsFor): return TryServe(request, waitsFor);
            case TransactionQueries.Step step: _transactions.Continue(step); break;
            case HistoryRequests.Step step: step.Run(); break;
            case MemberLags lags: _report.Lags = lags; break;
            case ClientConnection.Gone:
                _context.Folder.Checkpoints.Release(Sender);
                foreach (var caller in _callers.Gone(Sender))
                {
                    _core.EndWatches(caller);
                    _history.Cancel(caller);
                }

                break;
            default:
                return false;
        }

        return true;
    }

    /// <summary>Returns false if the effect is not about clients.</summary>
    public bool TryCarryOut(Effect effect)
    {
        switch (effect)
        {
            case Effect.ServeForwarded(var from, var request): _context.Router.Route(request, FrontOf(from)); break;
            case Effect.CallEnded ended: NodeWriter.Complete(ended); break;
            case Effect.AnswerWrite(var caller, var answer): _callers.Answer(caller, answer); break;
            case Effect.AnswerWatch(var caller, var answer): _callers.Answer(caller, answer); break;
            case Effect.Administered(var request): Access.Administered(request); break;
            case Effect.AnswerRead(var caller, var answer):
                _callers.Answer(caller, answer);
                var bytes = 0L;
                foreach (var version in answer.Versions) bytes += version?.Value.Length ?? 0;
                Charge(caller, answer.Versions.Length, bytes);
                break;
            case Effect.AnswerLeases(var caller, var reply):
                _callers.Send(caller, reply with { View = RedirectFor(reply.Status) }, _gateway);
                break;
            case Effect.AnswerScan { HistoryRequest: { } request, Reply.History: not null } scan:
                _history.Serve(scan.Caller, request, scan.Reply);
                break;
            // A command only asks whether it may offer an undo, so a refusal is not audited.
            case Effect.AnswerScan { HistoryRequest.History.AsWriter: true } scan:
                _callers.Send(scan.Caller, scan.Reply, _gateway, isAudited: false);
                break;
            case Effect.AnswerScan(var caller, var page, _): SendPage(caller, page); break;
            default:
                return false;
        }

        return true;
    }

    /// <summary>Sends the responses that the last effects have produced, in as few messages as possible.</summary>
    public void SendResponses() => _callers.Flush(_view, _gateway);

    public void Tick(TimeSpan now) => _callers.Tick(now);

    public void Stop()
    {
        Inbox.Close(_core);
        _callers.EndWatches(_gateway);
    }

    private bool TryServe(IClientMessage request, ReadPoint? waitsFor)
    {
        if (request.IsForOtherCluster(_context.Folder.Cluster))
            Reply(request.Refusal(RequestRefusal.OtherCluster, _view()));
        // The router has checked a partition request, for which the chaos secret can replace the role.
        else if (request is PartitionNode || Access.Admits(Now, request, waitsFor)) return TryServe(request);
        return true;
    }

    private bool TryServe(IClientMessage message)
    {
        switch (message)
        {
            // The router knew no sequencer, so the core redirects the client.
            case WriteBatch writes: _core.Submit(Now, Caller, writes.Requests); break;
            case WatchRequest watch: _core.Watch(Now, Caller, watch); break;
            case CancelWatch cancel: _core.CancelWatch(Caller, cancel.Id); break;
            case WatchProgressRequest: _core.ReportWatchProgress(Caller); break;
            case WatchesResumed: _core.CatchUpWatches(); break;
            case LeaseRequest leases: _core.Ask(Now, Caller, leases); break;
            case TransactionQuery query: _transactions.Begin(query); break;
            case BackupRequest backup: _storage.Reads.Serve(backup, Sender); break;
            case PartitionNode partition: Reply(_partition.Set(partition)); break;
            case ReadBatch reads:
                _core.Read(Now, Caller, reads.Consistency, reads.Reads);
                _storage.Checkpoints.Read(reads.Reads.Count);
                _load.Read(reads.Reads.Count);
                break;
            case ScanRequest scan:
                _core.Scan(Now, Caller, scan);
                _load.Read(1);
                break;
            case MembershipRequest request:
                var reply = MembershipRequests.Answer(request, _core, Now, _view());
                if (reply.Status == MembershipStatus.Done) Access.Served(request);
                Reply(reply);
                break;
            case ClusterViewRequest request:
                _core.SequencerSought(Now);
                Reply(_report.View(Now, request.Id));
                break;
            case NodeStatusRequest request:
                Reply(_report.Status(Now, request.Id, _storage.Checkpoints, _storage.DiskSpace));
                break;
            case CheckpointNode request:
                _storage.Checkpoints.Ask(request, Sender);
                break;
            default:
                return false;
        }

        return true;
    }

    private void Reply(IClientMessage? reply) => Sender.Tell(reply, _gateway);

    private ClusterView? RedirectFor(ReadStatus status) => status == ReadStatus.NotAlive ? _view() : null;

    private void SendPage(ICaller caller, ScanReply page)
    {
        _callers.Send(caller, _callers.Fit(page) with { View = RedirectFor(page.Status) }, _gateway);
        Charge(caller, page.Items.Count, page.ItemBytes());
        if (page.History is not { } history) return;
        Charge(caller, history.Entries.Count, history.Entries.Sum(entry => (long)HistoryCodec.SizeOf(entry)));
        Charge(caller, history.Changes.Count, history.Changes.Sum(change => (long)HistoryCodec.SizeOf(change)));
    }

    // A response of less than one unit is free.
    private void Charge(ICaller caller, int items, long bytes)
    {
        if (RequestCost.OfResponse(items, bytes) is >= 1 and var units)
            _context.Router.Admission.Charge(caller.Share.Principal, units);
    }

    private PeerFront FrontOf(NodeId node) => _fronts.TryGetValue(node, out var front)
        ? front
        : _fronts[node] = new PeerFront(node, node == _core.Options.Self.Node, _context.Actor.Self);
}
