using Google.Protobuf;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Schema;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Network;

/// <summary>What a node says about itself to a peer that knows only its address (message <c>NodeIdentity</c> of
/// peer.proto).</summary>
/// <param name="Member">Its name and the address at which the others reach it.</param>
/// <param name="Cluster">The id of its cluster; empty while it has no view.</param>
/// <param name="Standing">What it is in its own view.</param>
/// <param name="IsSequencer">Whether it leads.</param>
/// <param name="IsInPool">Whether it is a member of a pool.</param>
internal sealed record NodeIdentity(
    Member Member, Guid Cluster = default, NodeStanding Standing = NodeStanding.Waiting, bool IsSequencer = false,
    bool IsInPool = false)
{
    /// <summary>Whether it is a member or a learner of a cluster.</summary>
    public bool IsInCluster => Standing is NodeStanding.Member or NodeStanding.Learner;

    /// <summary>The identity of a node that has accepted this view, which is null before its replica starts.</summary>
    public static NodeIdentity Of(Member self, ClusterView? view) => view is not { Epoch: > 0 }
        ? new NodeIdentity(self)
        : new NodeIdentity(
            self, view.Cluster,
            view.Nodes.Any(n => n.Node == self.Node.Name) ? NodeStanding.Member
            : view.Learners.Any(n => n.Node == self.Node.Name) ? NodeStanding.Learner
            : NodeStanding.Removed,
            view.Sequencer == self.Node.Name);

    /// <summary>Null if the bytes are malformed.</summary>
    public static NodeIdentity? Decode(ReadOnlyMemory<byte> encoded)
    {
        try
        {
            var m = Schema.Peer.NodeIdentity.Parser.Parse(encoded);
            return Member.Parse(m.Node) is { } member && Enum.IsDefined((NodeStanding)m.Standing)
                ? new NodeIdentity(member, m.Cluster.ToId(), (NodeStanding)m.Standing, m.IsSequencer, m.IsInPool)
                : null;
        }
        catch (FormatException)
        {
            return null;
        }
    }

    public byte[] Encode() => new Schema.Peer.NodeIdentity
    {
        Node = Member.ToString(),
        Cluster = Protobuf.OptionalId(Cluster),
        Standing = (int)Standing,
        IsSequencer = IsSequencer,
        IsInPool = IsInPool,
    }.ToByteArray();
}
