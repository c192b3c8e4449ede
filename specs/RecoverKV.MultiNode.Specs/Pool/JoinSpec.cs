using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.MultiNode.Specs.Harness;

namespace RecoverKV.MultiNode.Specs.Pool;

/// <summary>A node that starts with only its name, its address and a contact.</summary>
public sealed class JoinSpec : MultiNodeSpec
{
    [Fact]
    public async Task Two_nodes_join_a_single_node_over_TLS_at_the_same_time()
    {
        var cluster = await StartClusterAsync(1, tls: true);

        await cluster.StartJoinerAsync("n2");
        await cluster.StartJoinerAsync("n3");

        await cluster.WaitUntilAsync("all three are in-sync members", statuses => cluster.Nodes.All(
            node => statuses.IsAlive(node) && statuses[node]!.Figures!.Members.Count(m => m.IsInSync) == 3));
    }

    [Fact]
    public async Task A_removed_node_and_a_spare_are_added_when_their_addresses_are_reserved()
    {
        var cluster = await StartClusterAsync(2, tls: false);
        var spare = await cluster.StartJoinerAsync("spare", "recoverkv.spare = on");
        await using var client = await RecoverKvClient.ConnectAsync(
            cluster["n1"].Endpoint, new() { Deadline = TestCluster.Timeout });
        await client.RemoveMemberAsync("n2");

        foreach (var node in new[] { cluster["n2"], spare })
        {
            // What etcd's MemberAdd sends.
            var version = (await client.ListMembersAsync()).Version;
            var reserve = new MembershipRequest(0, MembershipAction.Add) { Address = node.Endpoint, Version = version };
            Assert.Equal(MembershipStatus.Done, (await client.SendMembershipAsync(reserve, default)).Status);
            await cluster.WaitUntilAsync($"{node.Name} is a member", statuses => statuses.IsAlive(node));
        }

        var view = await client.ReadViewAsync(ReadConsistency.Linearizable, default);
        Assert.Equal(["n2", "spare"], view.Nodes.Where(node => node.ReservedId != 0).Select(node => node.Node));
    }

    [Theory]
    [InlineData("")]
    [InlineData("members = [], ")]
    public async Task A_node_with_join_does_not_serve_the_directory_of_a_one_node_cluster(string members)
    {
        var cluster = await StartClusterAsync(1, tls: false);
        var node = cluster["n1"];
        await node.CrashAsync();

        await node.StartAsync(
            $"recoverkv {{ {members}address = \"{node.Endpoint}\", join = [\"127.0.0.1:{Ports.Next()}\"] }}");

        await cluster.WaitUntilAsync("it names the setting", statuses =>
            statuses[node]?.Reason?.Contains("this node is set to join a cluster (recoverkv.join") == true);
        Assert.Equal(NodeMode.Zombie, (await cluster.StatusesAsync())[node]!.Mode);
        Assert.Null(await cluster.DumpAsync(node));
    }

    [Theory]
    [InlineData("")]
    [InlineData("spare = on")]
    [InlineData("observer = on")]
    public async Task A_node_with_join_does_not_serve_another_cluster_whose_members_have_changed(string role)
    {
        var (trial, other) = (await StartClusterAsync(1, tls: false), await StartClusterAsync(1, tls: false));
        var node = trial["n1"];
        await using (var client = await RecoverKvClient.ConnectAsync(node.Endpoint))
        {
            await client.AddMemberAsync("absent", $"127.0.0.1:{Ports.Next()}");
            await client.RemoveMemberAsync("absent");
        }

        // A new cluster announces its id a moment after its first view.
        await Poll.UntilAsync(() => other["n1"].Run!.Network.Identity().Cluster != Guid.Empty);
        await node.CrashAsync();
        await node.StartAsync($$"""
            recoverkv { members = [], address = "{{node.Endpoint}}", join = ["{{other["n1"].Endpoint}}"]
              {{role}} }
            """);

        await trial.WaitUntilAsync("it names the contact", statuses =>
            statuses[node]?.Reason?.Contains($"{other["n1"].Endpoint}, which is in another cluster") == true);
        Assert.Null(await trial.DumpAsync(node));
    }

    [Fact]
    public async Task A_node_that_could_not_catch_up_says_why_and_does_not_add_itself()
    {
        var cluster = await StartClusterAsync(1, tls: false);
        (string Name, string Settings, string Reason)[] misfits =
        [
            ("secret", "recoverkv.secret = \"not that of the cluster\"", "the cluster secret does not match"),
            ("frames", "recoverkv.frame-size = 8MiB", "frame-size is 8MiB on this node, but 4MiB in the cluster"),
            ("lost", $"recoverkv.join = [\"127.0.0.1:{Ports.Next()}\"]", "cannot join: cannot reach 127.0.0.1:"),
        ];

        foreach (var (name, settings, _) in misfits) await cluster.StartJoinerAsync(name, settings);

        var all = await cluster.WaitUntilAsync("each gives its reason", statuses => misfits.All(
            m => statuses[cluster[m.Name]]?.Reason?.Contains(m.Reason, StringComparison.Ordinal) == true));
        Assert.All(misfits, m => Assert.Equal(NodeStanding.Waiting, all[cluster[m.Name]]!.Figures!.Standing));
        Assert.Equal(0, cluster["n1"].Run!.View!.MembershipVersion);
    }
}
