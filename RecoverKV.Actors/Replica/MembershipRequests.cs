using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Protocol;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Replica;

/// <summary>Checks the names and the address in a <see cref="MembershipRequest"/>, and passes it to the core.</summary>
internal static class MembershipRequests
{
    private const int MaxQuoted = 100;

    /// <summary>The reply to a request.</summary>
    /// <param name="request">The request.</param>
    /// <param name="core">The replica.</param>
    /// <param name="now">The local clock.</param>
    /// <param name="view">The replica's view, for the client.</param>
    public static MembershipReply Answer(MembershipRequest request, ReplicaCore core, TimeSpan now, ClusterView view)
    {
        var verdict = Check(ref request, view, core.Options.HostFindsPeers) is { } problem
            ? new MembershipVerdict(MembershipStatus.Invalid, problem)
            : core.ChangeMembership(now, request);
        return new MembershipReply(request.Id, verdict.Status, verdict.Reason, view);
    }

    // Also brings the address into its normal form, so that addresses can be compared as text.
    public static string? Check(ref MembershipRequest request, ClusterView view, bool isFromCatalogue)
    {
        if (request.Cluster != Guid.Empty && view.Cluster != Guid.Empty && request.Cluster != view.Cluster)
        {
            return $"the request is for {PeerIdentity.Describe(request.Cluster)}, but this node belongs to "
                + PeerIdentity.Describe(view.Cluster);
        }

        var action = request.Action;
        if (action is MembershipAction.List or MembershipAction.RaiseLimits) return null;
        var isUnnamed = action == MembershipAction.Add && request.Node.Length == 0;
        if (!isUnnamed && CheckName(request.Node) is { } badNode) return badNode;
        if (action == MembershipAction.Replace && CheckName(request.Replaces) is { } badOld) return badOld;
        if (action is MembershipAction.Remove or MembershipAction.MoveSequencer or MembershipAction.Promote)
            return null;
        if (Member.Parse($"node@{request.Address}") is not { Host: not ("0.0.0.0" or "[::]") } at)
            return $"{Quote(request.Address)} is not an address like host:port at which other nodes can reach a node";
        if (!isFromCatalogue && Hosts.IsLoopback(at.Host) && !view.Nodes.Any(node => Hosts.IsLoopback(node.Host)))
            return $"{at.Endpoint} is a loopback address, which the nodes on other machines cannot reach";
        request = request with { Address = at.Endpoint };
        return null;
    }

    private static string? CheckName(string name) => Member.IsNodeId(name)
        ? null
        : $"{Quote(name)} is not a node name (1 to 32 letters, digits, - and _)";

    private static string Quote(string text) => $"'{Printable.Excerpt(text, MaxQuoted)}'";
}
