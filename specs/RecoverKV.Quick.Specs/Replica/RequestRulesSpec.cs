using System.Runtime.CompilerServices;
using RecoverKV.Actors.Requests;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.Replica;

public sealed class RequestRulesSpec
{
    // The gateway unwraps the last two.
    private static readonly Type[] NoRequests =
    [
        typeof(ReadReplies), typeof(WriteReplies), typeof(WatchReplies), typeof(ClusterView), typeof(LoginReply),
        typeof(Unsupported), typeof(Forwarded), typeof(ForwardedWrites),
    ];

    private readonly IClientMessage[] _requests =
    [
        .. new[] { typeof(IClientMessage), typeof(RequestRules) }.SelectMany(type => type.Assembly.GetTypes())
            .Where(type => type.IsClass && type.IsAssignableTo(typeof(IClientMessage)))
            .Where(type => !type.IsAssignableTo(typeof(IReply))).Except(NoRequests).Select(Sample),
    ];

    [Fact]
    public void Every_request_is_described() =>
        Assert.Empty(Names(request => request.Needs() == Requirement.Unknown));

    [Fact]
    public void Every_request_that_can_be_refused_has_a_refusal() => Assert.Equal(
        Names(request => request.Needs() != Requirement.Nothing || !request.IsServedWhileClosed()),
        Names(request => request.Refusal(RequestRefusal.Denied("no")) is not null));

    [Fact]
    public void A_closed_space_serves_only_fault_injection_and_what_needs_no_user()
    {
        Assert.Equal(
            [nameof(PartitionNode), nameof(StopNode)],
            Names(request => request.IsServedWhileClosed() && request.Needs() != Requirement.Nothing));
        Assert.Equal(
            [nameof(MembershipRequest)],
            Names(request => !request.IsServedWhileClosed() && request.Needs() == Requirement.Nothing));
        Assert.True(new AccessRequest(1, AccessQuestion.Status).IsServedWhileClosed());
    }

    [Fact]
    public void R12_the_cluster_id_of_every_request_is_checked()
    {
        foreach (var request in _requests) request.GetType().GetProperty("Cluster")?.SetValue(request, Guid.NewGuid());
        // MembershipRequests checks that one, and names both clusters.
        Assert.Equal(
            Names(request => request is not MembershipRequest && request.GetType().GetProperty("Cluster") is not null),
            Names(request => request.IsForOtherCluster(Guid.NewGuid())));
    }

    private static IClientMessage Sample(Type type) => type.Name switch
    {
        nameof(WriteBatch) => new WriteBatch([]),
        nameof(ReadBatch) => new ReadBatch(ReadConsistency.Stale, []),
        nameof(AccessRequest) => new AccessRequest(1, AccessQuestion.Users),
        _ => (IClientMessage)RuntimeHelpers.GetUninitializedObject(type),
    };

    private List<string> Names(Func<IClientMessage, bool> matches) =>
        [.. _requests.Where(matches).Select(request => request.GetType().Name).Order()];
}
