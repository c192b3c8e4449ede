using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Requests;
using RecoverKV.Client;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;
using Limits = RecoverKV.Client.Limits;

namespace RecoverKV.Simulation.Cluster;

// How its messages come to the nodes, and what they say back.
internal sealed partial class LibraryClient
{
    /// <summary>A node has begun to serve in a view, which it announces to some of its clients.</summary>
    public void Announce(SimulatedNode node, ReplicaCore core)
    {
        if (_core.Map.Choosing || _more.Chance(0.3)) return;
        var view = ViewOf(node, core, 0);
        _links[node.Index].ToClient(() => Received(node, view));
    }

    private void Lost(SimulatedNode node)
    {
        _watches.Lost(_links[node.Index]);
        if (_core.Map.Find(node.Id.Name) is { } route) Do(() => _core.Lost(route));
    }

    private void Send(NodeRoute to, IClientMessage message)
    {
        var link = _links[Array.FindIndex(_cluster.NodeIds, n => n.Name == to.Node)];
        switch (message)
        {
            case WriteBatch batch:
                CheckSize(WritesCodec.Encode(batch));
                Attempt[] writes = [.. batch.Requests.Select(r => Attempt(r, link.Node))];
                Deliver(link, batch, core =>
                {
                    foreach (var attempt in writes) Submit(link.Node, attempt);
                });
                break;
            case ReadBatch batch:
                CheckSize(ReadsCodec.Encode(batch));
                Attempt[] reads = [.. batch.Reads.Select(r => Attempt(r, link.Node))];
                Deliver(link, batch, core =>
                {
                    foreach (var attempt in reads)
                    {
                        foreach (var property in _cluster.Properties) property.OnRequest(attempt);
                        core.Read(link.Node.Clock, attempt, batch.Consistency, attempt.Operation.Read);
                    }
                });
                break;
            case WatchRequest request:
                Deliver(link, request, _watches.Begin(link, request));
                break;
            case CancelWatch cancel:
                Deliver(link, cancel, _watches.Cancel(link, cancel.Id));
                break;
            case ClusterViewRequest request:
                Ask(link, request.Id);
                break;
            default:
                throw new ViolationException("The library sends requests", $"{message}");
        }
    }

    private void Submit(SimulatedNode node, Attempt attempt)
    {
        foreach (var property in _cluster.Properties) property.OnRequest(attempt);
        node.Submit(attempt);
    }

    private void CheckSize(WireWriter bytes)
    {
        var most = Limits.MessageBytes(View!);
        if (bytes.Length > most + ClientLimits.FrameOverhead / 2)
            throw new ViolationException(
                "Messages fit their frame", $"{Name} sends {bytes.Length} bytes where {most} are allowed");
    }

    private Attempt Attempt(WriteRequest request, SimulatedNode node)
    {
        _cluster.Trace.Add(_cluster.Scheduler.Now, "write", Name, node.Id.Name, request);
        // Nobody calls for a session: the library opens it by itself.
        if (request.Session == 0) _openings.TryAdd(request.Number, New(null));
        var operation = request.Session == 0
            ? _openings[request.Number]
            : _known[(object?)request.Command ?? request.Operations];
        if (request.Session != 0 && !operation.Names.Contains((request.Session, request.Number)))
            operation.Names.Add((request.Session, request.Number));
        operation.Attempts++;
        operation.Request = request;
        return new Attempt(operation, node) { Request = request };
    }

    private Attempt Attempt(Read read, SimulatedNode node)
    {
        _cluster.Trace.Add(_cluster.Scheduler.Now, "read", Name, node.Id.Name, $"{read.Id}");
        var operation = _known[read.Keys];
        operation.Attempts++;
        operation.Read = read;
        return new Attempt(operation, node);
    }

    private void Deliver(ClientLink link, IClientMessage message, Action<ReplicaCore> input)
    {
        var node = link.Node;
        link.ToNode(() => node.Input(core =>
        {
            if (message.IsForOtherCluster(node.Store)
                && message.Refusal(RequestRefusal.OtherCluster, ViewOf(node, core, 0)) is { } refusal)
                link.ToClient(() => Received(node, refusal));
            // While a client knows no store it names none; here it never begins with another one's.
            else if (node.IsForeign) link.Break();
            else input(core);
        }));
    }

    private void Ask(ClientLink link, long id) => link.ToNode(() => link.Node.Input(core =>
    {
        if (link.Node.IsForeign && _core.Map.Choosing) return;
        var view = ViewOf(link.Node, core, id);
        link.ToClient(() => Received(link.Node, view));
    }));

    public override void Answer(SimulatedNode node, ReplicaCore core, Attempt attempt, WriteAnswer answer) =>
        Answer(node, (attempt, null, answer));

    public override void Answer(SimulatedNode node, ReplicaCore core, Attempt attempt, ReadAnswer answer) =>
        Answer(node, (attempt, answer, null));

    public override void Answer(SimulatedNode node, ReplicaCore core, Attempt attempt, ScanReply reply) =>
        throw new NotSupportedException("It does not scan.");

    private void Answer(SimulatedNode node, (Attempt Attempt, ReadAnswer? Read, WriteAnswer? Write) answer)
    {
        // Of a read, the point as of this answer.
        if (answer.Read is not null)
            answer.Attempt = new Attempt(answer.Attempt.Operation, node) { Point = answer.Attempt.Point };
        var answers = _answers[node.Index];
        answers.Add(answer);
        if (answers.Count > 1) return;
        var link = _links[node.Index];
        var connection = link.Connection;
        _cluster.Scheduler.After(TimeSpan.Zero, () =>
        {
            // What the process has not sent when it ends is gone with it.
            if (node.Core is { } core && connection == link.Connection) Flush(node, link, core, [.. answers]);
            answers.Clear();
        });
    }

    private void Flush(
        SimulatedNode node, ClientLink link, ReplicaCore core,
        (Attempt Attempt, ReadAnswer? Read, WriteAnswer? Write)[] answers)
    {
        WriteAnswer[] writes = [.. answers.Select(a => a.Write).OfType<WriteAnswer>()];
        ReadAnswer[] reads = [.. answers.Select(a => a.Read).OfType<ReadAnswer>()];
        if (writes.Length > 0)
        {
            var view = writes.Any(a => a.Status == WriteStatus.NotSequencer) ? ViewOf(node, core, 0) : null;
            link.ToClient(() => Received(node, new WriteReplies(writes, view)));
        }

        if (reads.Length == 0) return;
        var replies = new ReadReplies(
            reads, reads.Any(a => a.Status == ReadStatus.NotAlive) ? ViewOf(node, core, 0) : null);
        link.ToClient(() =>
        {
            foreach (var (attempt, read, _) in answers)
            {
                if (read?.Status == ReadStatus.Done && attempt.Operation.IsOpen)
                    attempt.Operation.Point ??= attempt.Point;
            }

            Received(node, replies);
        });
    }

    private void Received(SimulatedNode node, IClientMessage message)
    {
        Do(() => _core.Received(message, _core.Map.Find(node.Id.Name)));
        if (_core.Map.Table is { Sequencer: not null }) _core.Map.Choosing = false;
    }

    private ClusterView ViewOf(SimulatedNode node, ReplicaCore core, long id)
    {
        var options = _cluster.Scenario.Options;
        var view = core.View;
        return new ClusterView(
            id, view.Epoch.Value, core.KnownSequencer(node.Clock)?.Name,
            [.. _cluster.Nodes.Where(IsListed).Select(
                n => new NodeAddress(n.Id.Name, n.Id.Name, n.Index + 1, view.InSync.Contains(n.Id)))],
            options.MaxKeyBytes, options.MaxValueBytes, node.Store, options.MaxRequestBytes, options.FrameSize);

        bool IsListed(SimulatedNode other) =>
            view.Roster is null ? core.Options.Nodes.Contains(other.Id) : view.HasMember(other.Id);
    }
}
