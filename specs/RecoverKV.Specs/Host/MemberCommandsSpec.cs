using RecoverKV.Client.Contracts;
using RecoverKV.Specs.Client;
using static RecoverKV.Specs.Client.MembershipCallsSpec;

namespace RecoverKV.Specs.Host;

/// <summary><c>member</c>, <c>sequencer</c> and <c>limits</c>, against scripted replies.</summary>
public sealed class MemberCommandsSpec
{
    private static MembershipRequest LastRequest(FakeCluster cluster) =>
        cluster.Log.Select(l => l.Message).OfType<MembershipRequest>().Last();

    [Fact]
    public async Task The_list_is_a_table_or_one_object_per_node()
    {
        await using var cluster = Scripted((_, _) => null);

        var (text, json) = (await CommandRun.OfAsync(cluster, "member list"),
            await CommandRun.OfAsync(cluster, "member list --json"));

        Assert.Matches(
            @"^node +address +role +in-sync\nn1 +\S+ +member +yes +sequencer\nn2 .* yes\nn3 +\S+ +learner +no\n$",
            text.Output);
        Assert.EndsWith(
            $$"""{"node":"n3","address":"{{cluster.ContactPoints[2]}}","role":"learner","inSync":false,"""
            + "\"sequencer\":false,\"replaces\":null,\"observer\":false}\n",
            json.Output);
    }

    [Fact]
    public async Task A_stale_list_needs_no_sequencer()
    {
        await using var cluster = new FakeCluster { Sequencer = null };

        Assert.Equal(3, (await CommandRun.OfAsync(cluster, "member list --timeout 0.3")).Code);
        Assert.Contains("\nn1 ", (await CommandRun.OfAsync(cluster, "member list --stale")).Output);
    }

    [Fact]
    public async Task Add_prints_the_start_command_and_waits_for_the_promotion()
    {
        await using var cluster = Scripted((_, _) => MembershipStatus.Done);
        var at = cluster.ContactPoints;

        var adding = CommandRun.OfAsync(cluster, $"member add n3 {at[2]} --wait");
        await Poll.UntilAsync(() => cluster.Log.Any(l => l is ("n3", NodeStatusRequest)));
        (cluster.Learners, cluster.Members) = ([], null);
        var run = await adding;

        Assert.Equal(0, run.Code);
        Assert.Contains($"\n  recoverkv node --name n3 --address {at[2]} --join {at[0]},{at[1]}\n", run.Output);
        Assert.EndsWith("n3 is an in-sync member.\n", run.Output);
        Assert.StartsWith("n3: catching up", run.Error);
    }

    [Fact]
    public async Task Removing_an_unknown_node_says_so_and_changes_nothing()
    {
        await using var cluster = Scripted((_, _) => MembershipStatus.Done);

        Assert.Equal(
            CommandRun.Success("Nothing to remove: the cluster has no node n9. Its nodes are n1, n2, n3.\n"),
            await CommandRun.OfAsync(cluster, "member remove n9"));
        Assert.Equal(MembershipAction.List, LastRequest(cluster).Action);
        Assert.Equal(
            CommandRun.Success("{\"node\":\"n2\",\"removed\":true}\n"),
            await CommandRun.OfAsync(cluster, "member remove n2 --json"));
    }

    [Theory]
    [InlineData("member remove n2", (int)MembershipStatus.Unsafe, 3)]
    [InlineData("member replace n1 n3 host:1", (int)MembershipStatus.Conflict, 3)]
    [InlineData("member update n2 nonsense", (int)MembershipStatus.Invalid, 2)]
    [InlineData("sequencer move n9", (int)MembershipStatus.UnknownNode, 2)]
    public async Task A_refusal_prints_the_reason(string line, int status, int code)
    {
        await using var cluster = Scripted((_, _) => (MembershipStatus)status);

        Assert.Equal(
            new CommandRun(code, "", "recoverkv: not applied: why.\n"), await CommandRun.OfAsync(cluster, line));
    }

    [Fact]
    public async Task Limits_are_shown_and_raised_in_the_units_of_the_settings()
    {
        await using var cluster = Scripted((_, _) => MembershipStatus.Done);

        Assert.Equal(
            CommandRun.Success("key    1KiB\nvalue  1MiB\n"), await CommandRun.OfAsync(cluster, "limits show"));
        Assert.Equal(0, (await CommandRun.OfAsync(cluster, "limits raise --max-value 1536KiB")).Code);
        Assert.Equal((0, 1536 * 1024), (LastRequest(cluster).MaxKeyBytes, LastRequest(cluster).MaxValueBytes));
        Assert.Equal(2, (await CommandRun.OfAsync(cluster, "limits raise")).Code);
        Assert.Equal(2, (await CommandRun.OfAsync(cluster, "limits raise --max-key 0")).Code);
    }
}
