using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.Client;

/// <summary>The client's membership calls, against scripted replies.</summary>
public sealed class MembershipCallsSpec
{
    /// <summary>A cluster at version 7 that answers changes as the function says; null is no reply.</summary>
    internal static FakeCluster Scripted(Func<FakeNode, MembershipRequest, MembershipStatus?> answer)
    {
        var cluster = new FakeCluster(3) { Members = ["n1", "n2"], Learners = ["n3"] };
        cluster.Intercept = (node, message, reply) =>
        {
            if (message is not MembershipRequest request) return false;
            if ((request.Action == MembershipAction.List ? MembershipStatus.Done : answer(node, request)) is { } status)
                reply(new MembershipReply(request.Id, status, "why", cluster.View() with { MembershipVersion = 7 }));
            return true;
        };
        return cluster;
    }

    [Fact]
    public async Task A_change_is_repeated_with_the_listed_version_until_the_reply_is_final()
    {
        var sent = new List<(string Node, long Version)>();
        FakeCluster cluster = null!;
        await using var _ = cluster = Scripted((node, request) =>
        {
            sent.Add((node.Id, request.Version));
            if (sent.Count == 2) (cluster.Sequencer, cluster.Epoch) = ("n2", 2);
            return sent.Count == 2 ? MembershipStatus.NotSequencer
                : sent.Count < 4 ? MembershipStatus.Pending
                : MembershipStatus.Done;
        });
        await using var client = await cluster.ConnectAsync();

        var after = await client.AddMemberAsync("n3", cluster.ContactPoints[2]);

        Assert.Equal([("n1", 7), ("n1", 7), ("n2", 7), ("n2", 7)], sent);
        Assert.Equal(new ClusterMember("n3", cluster.ContactPoints[2], true, false, false), after.Members[^1]);
    }

    [Fact]
    public async Task A_sequencer_that_knows_only_the_manifest_MQ_needs_an_upgrade_for_observers()
    {
        await using var cluster = Scripted((_, _) => MembershipStatus.Done);
        var known = cluster.Intercept!;
        cluster.Intercept = (node, message, reply) =>
        {
            if (message is not MembershipRequest || ClientCodec.ManifestOf(message) == "MQ")
                return known(node, message, reply);
            reply(new Unsupported(ClientCodec.ManifestOf(message)));
            return true;
        };
        await using var client = await cluster.ConnectAsync();

        var add = await Assert.ThrowsAsync<MembershipException>(() => client.AddObserverAsync("n4", "127.0.0.1:1"));
        var promote = await Assert.ThrowsAsync<MembershipException>(() => client.PromoteObserverAsync("n3"));

        Assert.Equal((MembershipError.NeedsUpgrade, MembershipError.NeedsUpgrade), (add.Reason, promote.Reason));
        Assert.Contains("node n1 runs a release that does not support observers", add.Message);
    }

    [Fact]
    public async Task A_refusal_has_a_reason_code_and_the_expected_version_is_the_callers()
    {
        await using var cluster = Scripted(
            (_, request) => request.Version == 7 ? MembershipStatus.Unsafe : MembershipStatus.Conflict);
        await using var client = await cluster.ConnectAsync();

        var stale = await Assert.ThrowsAsync<MembershipException>(() => client.RemoveMemberAsync("n2", 6));
        var risky = await Assert.ThrowsAsync<MembershipException>(() => client.RemoveMemberAsync("n2"));

        Assert.Equal((MembershipError.Conflict, MembershipError.Unsafe), (stale.Reason, risky.Reason));
        Assert.Equal("The request was not applied: why.", risky.Message);
    }

    [Fact]
    public async Task At_the_deadline_the_outcome_is_unknown_only_if_a_sequencer_may_have_begun()
    {
        await using var busy = Scripted((_, _) => MembershipStatus.Pending);
        await using var leaderless = new FakeCluster { Sequencer = null };
        await using var first = await busy.ConnectAsync(deadlineSeconds: 0.5);
        await using var second = await leaderless.ConnectAsync(deadlineSeconds: 0.5);

        var (pending, unsent) = (first.RemoveMemberAsync("n2", 7), second.RemoveMemberAsync("n2", 7));

        await Assert.ThrowsAsync<OutcomeUnknownException>(() => pending);
        Assert.Contains("no sequencer", (await Assert.ThrowsAsync<NotDoneException>(() => unsent)).Message);
    }

    [Fact]
    public async Task An_older_sequencer_still_has_a_list_and_is_named_when_it_refuses_a_change()
    {
        await using var cluster = new FakeCluster(2);
        cluster.Intercept = (_, message, reply) =>
        {
            if (message is MembershipRequest) reply(new Unsupported(ClientCodec.ManifestOf(message)));
            return message is MembershipRequest;
        };
        await using var client = await cluster.ConnectAsync();

        var refusal = await Assert.ThrowsAsync<MembershipException>(() => client.RemoveMemberAsync("n2"));

        Assert.Equal(MembershipError.NeedsUpgrade, refusal.Reason);
        Assert.Contains("node n1 runs a release that cannot change the membership", refusal.Message);
        Assert.Equal(["n1", "n2"], (await client.ListMembersAsync()).Members.Select(m => m.Name));
    }
}
