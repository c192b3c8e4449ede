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

    [Theory]
    [InlineData(MembershipAction.List, "MQ")]
    [InlineData(MembershipAction.AddObserver, "MO")]
    [InlineData(MembershipAction.Promote, "MO")]
    public void Requests_about_observers_have_their_own_manifest(object action, string manifest) =>
        Assert.Equal(manifest, ClientCodec.ManifestOf(new MembershipRequest(1, (MembershipAction)action)));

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
}
