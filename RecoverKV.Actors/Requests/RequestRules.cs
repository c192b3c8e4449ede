using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using static RecoverKV.Actors.Requests.RequestRule;
using static RecoverKV.Client.Contracts.Principal;

namespace RecoverKV.Actors.Requests;

/// <summary>Describes each request: who may send it, whether a closed key space serves it, and how it is
/// refused.</summary>
internal static class RequestRules
{
    // Searched in order, so the frequent requests come first.
    private static readonly RequestRule[] Rules =
    [
        For<WriteBatch>(
            needs: _ => Requirement.Permissions, servedWhileClosed: _ => false, cluster: r => r.Cluster,
            refusal: (r, why, view) => new WriteReplies([.. r.Requests.Select(write => Refuse(write, why))], view)),
        For<ReadBatch>(
            needs: _ => Requirement.Permissions, servedWhileClosed: _ => false, cluster: r => r.Cluster,
            refusal: (r, why, view) =>
                new ReadReplies([.. r.Reads.Select(read => new ReadAnswer(read.Id, why.Read, []))], view)),
        For<ScanRequest>(
            needs: _ => Requirement.Permissions, servedWhileClosed: _ => false, cluster: r => r.Cluster,
            refusal: (r, why, view) =>
                new ScanReply(r.Id, why.Read, [], default, view, why.DenialText, Error: why.Error)),
        For<LeaseRequest>(
            needs: _ => Requirement.Permissions, servedWhileClosed: _ => false, cluster: r => r.Cluster,
            refusal: (r, why, view) =>
                new LeaseReply(r.Id, why.Read, [], view, why.Error, why.DenialText)),
        For<WatchRequest>(
            needs: _ => Requirement.Permissions, servedWhileClosed: _ => false, cluster: r => r.Cluster,
            refusal: (r, why, view) => new WatchReplies([new WatchAnswer(r.Id, why.Watch, [], 0)], view)),
        For<TransactionQuery>(
            needs: _ => Requirement.Permissions, servedWhileClosed: _ => false,
            refusal: (r, _, _) => new TransactionReply(r.Id, null)),
        For<AccessRequest>(
            needs: r => r.Question == AccessQuestion.Status ? Requirement.Nothing
                : r.Question is AccessQuestion.User or AccessQuestion.Role ? Requirement.Permissions
                : Requirement.Root,
            servedWhileClosed: r => r.Question == AccessQuestion.Status, cluster: r => r.Cluster,
            refusal: (r, why, view) =>
                new AccessReply(r.Id, why.Read) { View = view, Error = why.Error, Text = why.DenialText }),
        For<MembershipRequest>(
            needs: r => r.Action == MembershipAction.List ? Requirement.Nothing : Requirement.Root,
            servedWhileClosed: _ => false, action: Describe,
            refusal: (r, why, view) => why.IsDenial
                ? new MembershipReply(r.Id, MembershipStatus.Invalid, why.Text, view) { Error = why.Error }
                : new MembershipReply(r.Id, MembershipStatus.NotSequencer, why.Text)),
        For<PoolRequest>(
            needs: _ => Requirement.Root, servedWhileClosed: _ => false,
            refusal: (r, why, _) =>
                new PoolResult(why.IsDenial ? PoolStatus.Refused : PoolStatus.Retry, why.Text).To(r)),
        For<BackupRequest>(
            needs: _ => Requirement.Backup, servedWhileClosed: _ => false, action: _ => "take a backup",
            refusal: (r, why, _) =>
                why.IsDenial ? new BackupPart(r.Id, -1, default, Error: why.Error, Text: why.Text) : null),
        For<CheckpointNode>(
            needs: r => r.Purpose == CheckpointPurpose.Erase ? Requirement.Root : Requirement.Backup,
            servedWhileClosed: _ => false,
            action: r => r.Purpose == CheckpointPurpose.Erase ? "erase compacted data" : "write a checkpoint",
            refusal: (r, why, _) => new AdminReply(r.Id, false, why.Text, why.Error)),
        For<StopNode>(
            needs: _ => Requirement.Root, servedWhileClosed: _ => true, action: _ => "stop this node",
            refusal: (r, why, _) => new AdminReply(r.Id, false, why.Text, why.Error)),
        For<PartitionNode>(
            needs: _ => Requirement.Root, servedWhileClosed: _ => true, action: _ => "partition this node",
            refusal: (r, why, _) => new AdminReply(r.Id, false, why.Text, why.Error)),
        Open<ClusterViewRequest>(), Open<NodeStatusRequest>(), Open<LoginRequest>(), Open<UnknownMessage>(),
        Open<CancelWatch>(), Open<WatchProgressRequest>(), Open<WatchesResumed>(),
    ];

    private static readonly RequestRule NoRequest =
        For<IClientMessage>(needs: _ => Requirement.Unknown, servedWhileClosed: _ => true, refusal: null);

    /// <summary>The types of all requests.</summary>
    public static IEnumerable<Type> Types => Rules.Select(rule => rule.Type);

    public static Requirement Needs(this IClientMessage request) => Of(request).Needs(request);

    /// <summary>The requirement of a client's write with this command; null stands for operations on keys.</summary>
    public static Requirement Needs(this Command? command) => command switch
    {
        GrantLease => Requirement.User,
        null or Transaction or RevokeLease => Requirement.Permissions,
        Compact or ChangeAccess => Requirement.Root,
        _ => Requirement.Unknown,
    };

    public static bool IsServedWhileClosed(this IClientMessage request) => Of(request).IsServedWhileClosed(request);

    public static IClientMessage? Refusal(this IClientMessage request, RequestRefusal why, ClusterView? view = null) =>
        Of(request).Refusal(request, why, view);

    /// <summary>R12: a client sends the id of the cluster that it first reached, because its sessions, uids and cursors
    /// mean nothing in another one. Either side may know no id yet.</summary>
    public static bool IsForOtherCluster(this IClientMessage request, Guid own) =>
        Of(request).Cluster(request) is var wanted && wanted != own && wanted != Guid.Empty && own != Guid.Empty;

    public static string ActionText(this IClientMessage request) => Of(request).Action(request);

    private static RequestRule Of(IClientMessage request)
    {
        var type = request.GetType();
        foreach (var rule in Rules)
            if (ReferenceEquals(rule.Type, type)) return rule;
        return NoRequest;
    }

    private static RequestRule Open<T>()
        where T : IClientMessage =>
        For<T>(needs: _ => Requirement.Nothing, servedWhileClosed: _ => true, refusal: null);

    private static WriteAnswer Refuse(WriteRequest write, RequestRefusal why) => new(
        write.Session, write.Number, why.Write, 0, [], why.Write == WriteStatus.Busy ? why.Text : why.DenialText);

    private static string Describe(MembershipRequest change) => change.Action switch
    {
        MembershipAction.Add => $"add the node {Quote(change.Node)} at {Quote(change.Address)}",
        MembershipAction.AddObserver => $"add the observer {Quote(change.Node)} at {Quote(change.Address)}",
        MembershipAction.Promote => $"promote the observer {Quote(change.Node)}",
        MembershipAction.Remove => $"remove the node {Quote(change.Node)}",
        MembershipAction.Replace => $"replace the node {Quote(change.Replaces)} by {Quote(change.Node)}",
        MembershipAction.Update => $"move the node {Quote(change.Node)} to {Quote(change.Address)}",
        MembershipAction.MoveSequencer => $"move the sequencer to {Quote(change.Node)}",
        _ => "raise the limits",
    };
}
