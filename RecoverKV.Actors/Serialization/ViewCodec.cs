using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Schema;
using RecoverKV.Client.Contracts;
using Disk = RecoverKV.Actors.Schema.Disk;

namespace RecoverKV.Actors.Serialization;

/// <summary>Maps views and rosters to and from the messages of journal.proto.</summary>
internal static class ViewCodec
{
    public static Disk.View ToProto(View view) => new()
    {
        Epoch = view.Epoch.Value,
        Sequencer = view.Sequencer.Name ?? "",
        Members = { view.Members.Select(ToProto) },
        InSync = { view.InSync.Select(node => node.Name) },
        FirstUid = view.FirstUid.Value,
        History = { view.History.Select(t => new Disk.Tenure { Epoch = t.Epoch.Value, FirstUid = t.FirstUid.Value }) },
        Cluster = Protobuf.OptionalId(view.Cluster),
        Lease = view.Lease.Ticks,
        NotesLeases = view.NotesLeases,
        FrameSize = view.FrameSize,
        TrimmedAt = view.TrimmedAt.Value,
        Roster = view.Roster is { } roster ? ToProto(roster) : null,
    };

    public static View FromProto(Disk.View m) => new()
    {
        Epoch = new Epoch(m.Epoch),
        Sequencer = new NodeId(m.Sequencer),
        Members = m.Members.ConvertAll(FromProto, ClientLimits.Nodes),
        InSync = m.InSync.ConvertAll(name => new NodeId(name), ClientLimits.Nodes),
        FirstUid = new Uid(m.FirstUid),
        History = m.History.ConvertAll(t => new Tenure(new Epoch(t.Epoch), new Uid(t.FirstUid))),
        Cluster = m.Cluster.ToId(),
        Lease = new TimeSpan(m.Lease),
        NotesLeases = m.NotesLeases,
        FrameSize = m.FrameSize,
        TrimmedAt = new Epoch(m.TrimmedAt),
        Roster = m.Roster is { } roster ? FromProto(roster) : null,
    };

    public static Disk.Roster ToProto(Roster roster) => new()
    {
        Version = roster.Version,
        BasedOn = roster.BasedOn.Value,
        Nodes = { roster.Nodes.Select(ToProto) },
        Previous = { roster.Previous.Select(ToProto) },
        MaxKeyBytes = roster.MaxKeyBytes,
        MaxValueBytes = roster.MaxValueBytes,
    };

    public static Roster FromProto(Disk.Roster m) => new()
    {
        Version = m.Version,
        BasedOn = new Epoch(m.BasedOn),
        Nodes = m.Nodes.ConvertAll(FromProto, ClientLimits.Nodes),
        Previous = m.Previous.ConvertAll(FromProto, ClientLimits.Nodes),
        MaxKeyBytes = m.MaxKeyBytes,
        MaxValueBytes = m.MaxValueBytes,
    };

    private static Disk.RosterNode ToProto(RosterNode node) => new()
    {
        Node = node.Node.Name,
        Address = node.Address,
        Replaces = node.Replaces?.Name ?? "",
        ReservedId = node.ReservedId,
        Observer = node.IsObserver,
    };

    private static RosterNode FromProto(Disk.RosterNode m) => new(
        new NodeId(m.Node), m.Address, m.Replaces.Length > 0 ? new NodeId(m.Replaces) : null, m.ReservedId, m.Observer);

    private static Disk.Member ToProto(MemberId member) =>
        new() { Node = member.Node.Name, Incarnation = Protobuf.Id(member.Incarnation) };

    private static MemberId FromProto(Disk.Member m) => new(new NodeId(m.Node), m.Incarnation.ToId());
}
