using RecoverKV.Client.Contracts;
using RecoverKV.Specs.Client;

namespace RecoverKV.Specs.Host;

/// <summary>n1 and n2 are in-sync, and n3 is not.</summary>
public sealed class MemberDryRunSpec
{
    [Theory]
    [InlineData("member remove n3", 0, "remove the node 'n3'")]
    [InlineData("member remove n2", 3, "would cost the quorum")]
    [InlineData("member remove n9", 0, "Nothing to remove")]
    [InlineData("member replace n3 n4 host:1 --wait", 0, "replace the node 'n3' by 'n4'")]
    [InlineData("member replace n3 n2 host:1", 3, "n2 is already a member")]
    [InlineData("member update n3 host:1 --json", 0, "\"action\":\"member-update\"")]
    [InlineData("member update n2 host:1", 3, "n2 is in service")]
    [InlineData("sequencer move n2", 0, "move the sequencer to 'n2'")]
    [InlineData("sequencer move n3", 3, "n3 is not in-sync")]
    public async Task A_dry_run_shows_the_plan_or_the_refusal_and_sends_no_change(string line, int code, string text)
    {
        await using var cluster = new FakeCluster(3);
        var view = cluster.View();
        view = view with { Nodes = [.. view.Nodes.Select(node => node with { InSync = node.Node != "n3" })] };
        cluster.Intercept = (_, message, reply) =>
        {
            if (message is AccessRequest access) reply(new AccessReply(access.Id, ReadStatus.Done));
            if (message is MembershipRequest list) reply(new MembershipReply(list.Id, default, null, view));
            return message is AccessRequest or MembershipRequest;
        };

        var run = await CommandRun.OfAsync(cluster, $"{line} --dry-run");

        Assert.Contains(text, run.Output + run.Error);
        Assert.Equal(code, run.Code);
        Assert.DoesNotContain(cluster.Log, l => l.Message is MembershipRequest { Action: not MembershipAction.List });
    }
}
