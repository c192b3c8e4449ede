using System.Diagnostics.Metrics;
using System.Reflection;
using RecoverKV.Actors.Monitoring;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Store;

namespace RecoverKV.Server.Monitoring;

/// <summary>The gauges of a node. They show its status as of the last <see cref="RefreshAsync"/>. While the replica is
/// out of service, only the mode and the role have a value. Thread-safe.</summary>
internal sealed class NodeGauges
{
    private static readonly NodeMode[] Modes = [NodeMode.Alive, NodeMode.Ready, NodeMode.Zombie];
    private static readonly OutsideReason[] Reasons = Enum.GetValues<OutsideReason>()[1..];

    private readonly NodeStore _node;
    private readonly Meter _meter;
    private volatile NodeStatus? _status;

    public NodeGauges(NodeStore node, Meter meter)
    {
        (_node, _meter) = (node, meter);
        AddRole();
        AddReplication();
        AddPool();
        AddData();
        AddArchive();
        meter.CreateObservableGauge(
            "recoverkv.certificate.expiry.timestamp", ObserveCertificate, "s",
            "When the first of this node's certificates expires, in Unix time.");
    }

    /// <summary>Null if the replica has not responded.</summary>
    public NodeStatus? Status => _status;

    /// <summary>Asks the node for its status.</summary>
    public async Task RefreshAsync() => _status = _node.IsRunning ? await _node.Gateway.StatusAsync() : null;

    private void AddRole()
    {
        var version = typeof(NodeGauges).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>();
        _meter.CreateObservableGauge(
            "recoverkv.node.info",
            () => new Measurement<int>(
                1, new("node", _node.Settings.Self.Node.Name), new("version", version?.InformationalVersion)),
            null, "Always 1, with the id and the version of the node as labels.");
        _meter.CreateObservableGauge(
            "recoverkv.mode",
            () => Modes.Select(mode => new Measurement<int>(
                mode == (_status?.Mode ?? NodeMode.Zombie) ? 1 : 0, NodeMetrics.Label("mode", mode))),
            null, "1 for the mode that the node is in.");
        _meter.CreateObservableGauge(
            "recoverkv.serving", () => Flag(_status?.IsServing is true), null,
            "Whether this node serves linearizable reads, in the in-sync set or outside it.");
        _meter.CreateObservableGauge(
            "recoverkv.serving.outside",
            () => Reasons.Select(reason =>
                new Measurement<int>(Flag(reason == _status?.Outside), NodeMetrics.Label("reason", reason))),
            null, "1 for the reason for which this node serves from outside the in-sync set.");
        _meter.CreateObservableGauge(
            "recoverkv.standing",
            () => _status?.Figures is not { } figures ? [] : Enum.GetValues<NodeStanding>().Select(standing =>
                new Measurement<int>(Flag(standing == figures.Standing), NodeMetrics.Label("standing", standing))),
            null, "1 for what the node is in its cluster.");
        _meter.CreateObservableGauge(
            "recoverkv.is_sequencer", () => Flag(_status?.IsSequencer is true), null,
            "Whether this node is the sequencer.");
        _meter.CreateObservableGauge(
            "recoverkv.has_sequencer", () => Flag(_status?.Sequencer is not null), null,
            "Whether this node knows a sequencer.");
    }

    private void AddReplication()
    {
        Add("epoch", null, "The epoch of the node's view.", (s, _) => s.Epoch);
        Add("members", null, "The members of the view.", (_, f) => f.Members.Count);
        Add("members.in_sync", null, "The in-sync members of the view.", (_, f) => f.Members.Count(m => m.IsInSync));
        Add("learners", null, "The learners of the view, with the observers.", (_, f) => f.Learners.Count);
        Add("observers", null, "The observers of the view.", (_, f) => f.Learners.Count(n => n.IsObserver));
        Add("uid.committed", null, "The last write that the node knows to be committed.", (s, _) => s.CommittedUid);
        Add("uid.applied", null, "The last write that the node has applied.", (s, _) => s.AppliedUid);
        Add("gap.writes", null, "Committed writes that the node lacks.", (s, _) => s.Gap);
        Add("transfer.active", null, "Whether the node is copying a peer's state.",
            (_, f) => Flag(f.TransferProgress is not null));
        Add("transfer.progress.ratio", null, "How much of that state it has; 0 without a transfer.",
            (_, f) => f.TransferProgress ?? 0);
        AddLag("member", figures => figures.Members);
        AddLag("learner", figures => figures.Learners);
    }

    private void AddLag(string kind, Func<NodeFigures, IEnumerable<MemberFigures>> nodes) =>
        _meter.CreateObservableGauge(
            $"recoverkv.{kind}.lag.writes",
            () => (_status?.Figures is { } figures ? nodes(figures) : []).Where(node => node.Lag is not null).Select(
                node => new Measurement<long>(node.Lag!.Value, new KeyValuePair<string, object?>(kind, node.Node))),
            null, $"Committed writes that a {kind} has not acknowledged. Only the sequencer reports it.");

    private void AddPool()
    {
        Add("pool.spares", null, "The reachable spares of the pool.",
            (_, f) => f.Pool.Count(member => member is { IsSpare: true, IsReachable: true }));
        _meter.CreateObservableGauge(
            "recoverkv.pool.reachable",
            () => (_status?.Figures?.Pool ?? []).Select(member => new Measurement<int>(
                Flag(member.IsReachable), new("node", member.Node), new("zone", member.Zone),
                new("version", member.Version), new("spare", member.IsSpare ? "true" : "false"))),
            null, "Whether a node of the pool is reachable.");
    }

    private void AddData()
    {
        Add("keys", null, "The keys in the node's state.", (s, _) => s.Keys);
        Add("revision", null, "The revision of the node's state.", (s, _) => s.Revision);
        Add("watches", null, "The watches that the node serves.", (_, f) => f.Watches);
        Add("leases", null, "The client leases in the node's state.", (_, f) => f.Leases);
        Add("memory.used", "By", "The memory of keys and values, as the quota counts it.", (_, f) => f.MemoryBytes);
        Add("memory.quota", "By", "The most memory that keys and values may take.", (_, f) => f.MemoryQuota);
        _meter.CreateObservableGauge(
            "recoverkv.heap.used",
            () => (_status?.Figures?.Memory?.Parts ?? []).Select(
                part => new Measurement<long>(part.Bytes, new KeyValuePair<string, object?>("part", part.Name))),
            "By", "What the node's memory account holds, for all key spaces.");
        Add("heap.limit", "By", "The bound of that account's sum.", (_, f) => f.Memory?.Limit);
        Add("disk.used", "By", "The size of the data directory.", (_, f) => f.DiskQuota > 0 ? f.DiskBytes : null);
        Add("disk.quota", "By", "The size at which writes that add data are rejected.",
            (_, f) => f.DiskQuota > 0 ? f.DiskQuota : null);
        Add("journal.wait", "s", "For how long the journal has been waiting for the disk.",
            (_, _) => _node.Progress?.DiskWait.TotalSeconds);
        // A node counts as full within a 64th of either quota.
        Add("full", null, "Whether the node has no space for more data.", (_, f) => Flag(f.IsFull));
        Add("checkpoint.age", "s", "The time since the node's last checkpoint.",
            (_, f) => f.CheckpointAge?.TotalSeconds);
        Add("checkpoint.uid", null, "The last write in that checkpoint.", (_, f) => f.CheckpointUid);
    }

    private void AddArchive()
    {
        Add("archive.enabled", null, "Whether the node has an archive.", (_, f) => Flag(f.Archive is not null));
        Add("archive.age", "s", "The age of the newest restorable point. Only the sequencer reports it.",
            (_, f) => f.Archive?.Age?.TotalSeconds);
        Add("archive.failing", null, "Whether uploads or deletions fail.",
            (_, f) => Flag(f.Archive?.Problem is not null));
        Add("archive.holes", null, "How often this process has started a new chain after a hole.",
            (_, f) => f.Archive?.Holes ?? 0);
    }

    private void Add(string name, string? unit, string description, Func<NodeStatus, NodeFigures, double?> read) =>
        _meter.CreateObservableGauge<double>(
            $"recoverkv.{name}",
            () => _status is { Figures: { } figures } status && read(status, figures) is { } value
                ? [new Measurement<double>(value)]
                : Array.Empty<Measurement<double>>(),
            unit, description);

    private IEnumerable<Measurement<long>> ObserveCertificate() =>
        new[] { _node.Current?.CertificateExpiry, _node.EtcdCredentials?.Current.Certificate?.NotAfter }.Min()
            is { } expiry
        ? [new Measurement<long>(expiry.ToUnixTimeSeconds())]
        : [];

    private static int Flag(bool isSet) => isSet ? 1 : 0;
}
