using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.MultiNode.Specs.Harness;
using RecoverKV.Server;
using RecoverKV.Server.Common;

namespace RecoverKV.MultiNode.Specs.Membership;

/// <summary>R12, R15: a restored or rescued cluster starts with the node files that its nodes have by then.</summary>
public sealed class RestoredClusterSpec : MultiNodeSpec
{
    private const int RaisedKey = 4096, RaisedValue = 1900 * 1024;

    private static readonly RecoverKvClientOptions Patient =
        new() { Deadline = TestCluster.Timeout, ConnectTimeout = TestCluster.Timeout };

    private static string Root(TestCluster cluster) => Path.GetDirectoryName(cluster.Nodes[0].Data)!;

    private static Task<RecoverKvClient> ConnectAsync(TestNode node) =>
        RecoverKvClient.ConnectAsync(node.Endpoint, Patient);

    private static async Task<string> BackupAsync(TestCluster cluster, RecoverKvClient client)
    {
        var path = Path.Combine(Root(cluster), "backup.rkv");
        await BackupWriter.WriteAsync(StateParts.ReadAsync(client, null, default), path);
        return path;
    }

    /// <summary>Stops all nodes, and moves each data directory to NAME.old.</summary>
    private static async Task MoveDataAwayAsync(TestCluster cluster)
    {
        await Task.WhenAll(cluster.Nodes.Select(node => node.CrashAsync()));
        foreach (var node in cluster.Nodes.Where(node => Directory.Exists(node.Data)))
            Directory.Move(node.Data, $"{node.Data}.old");
    }

    /// <summary>Replaces n1 by a node whose file has only its address and <c>join</c>.</summary>
    private static async Task<TestNode> ReplaceFirstAsync(TestCluster cluster, RecoverKvClient client)
    {
        var joiner = await cluster.StartJoinerAsync("joiner");
        await cluster.WaitUntilAsync("the joiner is a member", statuses => statuses.IsAlive(joiner));
        await client.RemoveMemberAsync("n1");
        await cluster["n1"].CrashAsync();
        return joiner;
    }

    private static Task<Statuses> AwaitReasonAsync(TestCluster cluster, TestNode node, string reason) =>
        cluster.WaitUntilAsync(
            $"{node.Name} says: {reason}", statuses => statuses[node]?.Reason?.Contains(reason) == true);

    [Theory]
    [InlineData("restore")]
    [InlineData("rescue")]
    public async Task All_cluster_state_comes_back_under_files_with_join_and_outdated_members(string command)
    {
        var cluster = await StartClusterAsync(2, "recoverkv.limits.key = 1KiB", tls: false);
        await using var old = await ConnectAsync(cluster["n2"]);
        var joiner = await ReplaceFirstAsync(cluster, old);
        var observer = await cluster.StartJoinerAsync("observer", "recoverkv.observer = on");
        await Poll.UntilAsync(() => joiner.Run!.View!.Learners.Count == 1);
        await old.RaiseLimitsAsync(RaisedKey, RaisedValue);
        var (key, value) = (new string('k', RaisedKey), new string('v', RaisedValue));
        await old.PutAsync(key, value);
        var lease = await old.GrantLeaseAsync(TimeSpan.FromHours(1));
        var first = await old.PutAsync("leased", "first", new PutOptions { Lease = lease.Id });
        await old.PutAsync("leased", "second", new PutOptions { Lease = lease.Id });
        await old.AddRoleAsync("reader");
        await old.AddUserAsync("alice", "a password of alice");
        var backup = await BackupAsync(cluster, old);
        await MoveDataAwayAsync(cluster);

        if (command == "restore") Backup.Restore(backup, Root(cluster), ["n2", "joiner"]);
        else Rescue.Run(Root(cluster), [$"{joiner.Data}.old"], ["n2", "joiner"], _ => { });
        await Task.WhenAll(cluster["n2"].StartAsync(), joiner.StartAsync());

        await cluster.WaitUntilHealedAsync();
        await using var client = await ConnectAsync(joiner);
        var view = await client.ReadViewAsync(ReadConsistency.Linearizable, default);
        Assert.Equal([cluster["n2"].Endpoint, joiner.Endpoint], view.Nodes.Select(node => node.Endpoint));
        Assert.Equal([(observer.Endpoint, true)], view.Learners.Select(node => (node.Endpoint, node.IsObserver)));
        Assert.Equal((RaisedKey, RaisedValue, 1), (view.MaxKeyBytes, view.MaxValueBytes, view.MembershipVersion));
        Assert.Equal(value, (await client.GetAsync(key)).Text);
        await client.PutAsync(key, value);
        Assert.Equal("leased", Assert.Single((await client.GetLeaseAsync(lease.Id))!.Keys).ToString());
        var past = await client.RangeAsync(new RangeQuery { Revision = first.Revision });
        Assert.Contains(past.Items, item => item.Key == "leased" && item.Text == "first");
        Assert.Contains("reader", await client.ListRolesAsync());
        Assert.Contains("alice", await client.ListUsersAsync());

        await observer.StartAsync("recoverkv.observer = on");
        await cluster.WaitUntilAsync("the observer has the data", statuses => statuses[observer]?.Keys == 2);
    }

    [Fact]
    public async Task A_changed_cluster_is_restored_elsewhere_by_its_members_setting_and_keeps_its_limits()
    {
        var source = await StartClusterAsync(1, tls: false);
        await using var old = await ConnectAsync(source["n1"]);
        await old.RaiseLimitsAsync(maxValueBytes: RaisedValue);
        var target = StopAfterwards(TestCluster.Of(["n1", "other"], ""));
        Backup.Restore(await BackupAsync(source, old), Root(target), ["n1", "other"]);

        await target["other"].StartAsync($"recoverkv {{ members = [], address = \"{target["other"].Endpoint}\" }}");
        await AwaitReasonAsync(target, target["other"], "List exactly these nodes in recoverkv.members");
        await target["other"].CrashAsync();

        await target["n1"].StartAsync();
        await Poll.UntilAsync(() => target["n1"].Run!.View is { Epoch: 1 });
        Assert.Equal(target.Endpoints, target["n1"].Run!.View!.Nodes.Select(node => node.Endpoint));

        await target["other"].StartAsync();
        await target.WaitUntilHealedAsync();
        var view = target["other"].Run!.View!;
        Assert.Equal(target.Endpoints, view.Nodes.Select(node => node.Endpoint));
        Assert.Equal(RaisedValue, view.MaxValueBytes);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_file_with_join_needs_members_or_given_addresses_if_the_backup_has_none(bool givesAddresses)
    {
        var cluster = await StartClusterAsync(2, "recoverkv.limits.value = 3KiB", tls: false);
        var (n1, n2) = (cluster["n1"], cluster["n2"]);
        await using var old = await ConnectAsync(n1);
        await old.PutAsync("k", "v");
        var backup = await BackupAsync(cluster, old);
        await MoveDataAwayAsync(cluster);
        Backup.Restore(
            backup, Root(cluster), givesAddresses ? [$"n1@{n1.Endpoint}", $"n2@{n2.Endpoint}"] : ["n1", "n2"]);
        var join = $"address = \"{n2.Endpoint}\", join = [\"{n1.Endpoint}\"]";

        await n1.StartAsync();
        await n2.StartAsync($"recoverkv {{ members = [], {join} }}");
        if (!givesAddresses)
        {
            await AwaitReasonAsync(cluster, n2, "recoverkv.join");
            await n2.CrashAsync();
            await n2.StartAsync($"recoverkv {{ {join} }}");
        }

        await cluster.WaitUntilHealedAsync();
        Assert.NotNull((await cluster.ReadAsync(n2, "k"))[0]);
        Assert.Equal(3 * 1024, n2.Run!.View!.MaxValueBytes);
    }

    [Fact]
    public async Task A_single_node_restored_from_a_backup_without_a_roster_serves_in_spite_of_join()
    {
        var cluster = await StartClusterAsync(1, tls: false);
        var node = cluster["n1"];
        await using var old = await ConnectAsync(node);
        await old.PutAsync("k", "v");
        var backup = await BackupAsync(cluster, old);
        await MoveDataAwayAsync(cluster);
        Assert.Null(Backup.Restore(backup, Root(cluster), ["n1"]).Backup.Roster);

        // The second start has a view that the node has elected itself.
        foreach (var value in new[] { "first", "second" })
        {
            await node.StartAsync(
                $"recoverkv {{ members = [], address = \"{node.Endpoint}\", join = [\"127.0.0.1:1\"] }}");
            await using var client = await ConnectAsync(node);
            await client.PutAsync(value, value);
            Assert.Equal("v", (await client.GetAsync("k")).Text);
            await node.CrashAsync();
        }
    }

    [Fact]
    public async Task A_client_that_accepts_a_new_cluster_finds_it_although_its_contact_point_is_gone()
    {
        var cluster = await StartClusterAsync(1, tls: false);
        string[] contact = [cluster["n1"].Endpoint];
        await using var source = new ClientSource(contact, Patient, followsNewCluster: true);
        await using var coordination = new ClientSource(contact, Patient, followsNewCluster: true, onDemand: true);
        RecoverKvClient[] old = [await source.GetAsync(default), await coordination.GetAsync(default)];
        await old[0].PutAsync("k", "v");
        var joiner = await ReplaceFirstAsync(cluster, old[0]);
        await old[1].PutAsync("k", "v");
        var backup = await BackupAsync(cluster, old[0]);
        await MoveDataAwayAsync(cluster);

        Backup.Restore(backup, Root(cluster), ["joiner"]);
        await joiner.StartAsync();

        await Poll.UntilAsync(() => old.All(client => client.IsReplaced));
        Assert.Equal("v", (await (await source.GetAsync(default)).GetAsync("k")).Text);
        Assert.Equal("v", (await (await coordination.GetAsync(default)).GetAsync("k")).Text);
    }
}
