using Akka.Actor;
using RecoverKV.Client;
using RecoverKV.Client.Akka;
using RecoverKV.Client.Contracts;
using RecoverKV.MultiNode.Specs.Harness;
using RecoverKV.Specs;
using RecoverKV.Specs.Host;

namespace RecoverKV.MultiNode.Specs.Membership;

/// <summary>R15: the members of a running cluster change, as an operator and an application see it.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class MembershipSpec() : MultiNodeSpec(RecoverKvStore.RemoteConfig)
{
    private TestCluster _cluster = null!;
    private RecoverKvClient _admin = null!;

    [Fact]
    public async Task A_cluster_grows_shrinks_and_replaces_all_its_nodes_with_no_failed_call()
    {
        await StartAsync(1);
        var (busy, idle) = (await ConnectAsync(_cluster["n1"]), await ConnectAsync(_cluster["n1"]));
        var load = StopAfterwards(await ApplicationLoad.StartAsync(busy));

        foreach (var pair in new[] { ("n2", "n3"), ("n4", "n5") })
        {
            await Task.WhenAll(JoinAsync(pair.Item1), JoinAsync(pair.Item2));
            await load.ProceedAsync();
        }

        await UntilMembersAsync("n1", "n2", "n3", "n4", "n5");
        await RemoveAsync("n5", "n4");
        await load.ProceedAsync();

        foreach (var (old, name) in new[] { ("n1", "n6"), ("n2", "n7"), ("n3", "n8") })
        {
            await UntilAsync("all are in-sync", members => members.All(m => m.IsInSync));
            await _admin.MoveSequencerAsync(old == "n2" ? "n6" : old);
            var node = _cluster.NewJoiner(name);
            await _admin.ReplaceMemberAsync(old, name, node.Endpoint);
            await _cluster.StartAsync(node);
            await UntilAsync($"{old} is replaced", members => members.All(m => m.Name != old));
            await _cluster[old].CrashAsync();
            await load.ProceedAsync();
        }

        await UntilMembersAsync("n6", "n7", "n8");
        await RemoveAsync("n8", "n6");
        await load.ProceedAsync();

        await load.StopAndCheckAsync();
        await UntilMembersAsync("n7");
        Assert.True((await idle.GetAsync("leased")).Exists);
    }

    [Fact]
    public async Task Changes_that_are_unsafe_or_concurrent_are_refused_and_repeated_ones_are_harmless()
    {
        await StartAsync(3);
        string[] nowhere = [.. Enumerable.Range(0, 3).Select(_ => $"127.0.0.1:{Ports.Next()}")];

        // A mistyped address.
        var added = await _admin.AddMemberAsync("n4", nowhere[0]);
        Assert.Equal(added.Version, (await _admin.AddMemberAsync("n4", nowhere[0], expectedVersion: 0)).Version);
        Assert.Equal(MembershipError.InUse, await RefusalAsync(_admin.AddMemberAsync("n5", nowhere[0])));
        Assert.Equal(MembershipError.Invalid, await RefusalAsync(_admin.AddMemberAsync("n5", "no port")));
        Assert.Equal(MembershipError.Unsafe, await RefusalAsync(_admin.UpdateMemberAsync("n2", nowhere[1])));
        Assert.Equal(MembershipError.Unsafe, await RefusalAsync(_admin.MoveSequencerAsync("n4")));

        var other = await ConnectAsync(_cluster["n2"]);
        var outcomes = await Task.WhenAll(
            RefusalAsync(_admin.AddMemberAsync("n5", nowhere[1], added.Version)),
            RefusalAsync(other.AddMemberAsync("n6", nowhere[2], added.Version)));
        Assert.Equal([null, MembershipError.Conflict], outcomes.Order());

        // Two learners that never started do not count, so two of three members still commit.
        await _cluster["n3"].CrashAsync();
        await _admin.PutAsync("k", "v");
        Assert.Equal(MembershipError.Unsafe, await RefusalAsync(_admin.RemoveMemberAsync("n2")));
        var removed = await _admin.RemoveMemberAsync("n3");
        Assert.Equal(removed.Version, (await _admin.RemoveMemberAsync("n3")).Version);
        Assert.Equal(["n1", "n2"], removed.Members.Where(m => !m.IsLearner).Select(m => m.Name));
    }

    [Fact]
    public async Task A_removed_node_stays_out_and_all_nodes_restart_with_their_original_files()
    {
        await StartAsync(3);
        await JoinAsync("n4");
        var removed = _cluster["n1"];
        await _admin.RemoveMemberAsync("n1");
        await _admin.PutAsync("k", "after");
        await AssertIsOutAsync(removed);

        await Task.WhenAll(_cluster.Nodes.Select(node => node.CrashAsync()));
        await Task.WhenAll(_cluster.Nodes.Select(_cluster.StartAsync));

        await UntilMembersAsync("n2", "n3", "n4");
        await AssertIsOutAsync(removed);
        Assert.Equal("after", (await (await ConnectAsync(removed)).GetAsync("k")).Text);

        await _admin.AddMemberAsync("n1", removed.Endpoint);
        await UntilMembersAsync("n1", "n2", "n3", "n4");
        Assert.NotNull((await _cluster.ReadAsync(removed, "k"))[0]);
    }

    [Fact]
    public async Task A_removed_node_whose_data_is_quarantined_does_not_add_itself_again()
    {
        await StartAsync(1);
        await JoinAsync("n2");
        await JoinAsync("n3");
        var removed = _cluster["n3"];
        await _cluster.WaitUntilAsync("n3 has recorded its cluster", _ =>
            !File.ReadAllText(Path.Combine(removed.Data, "identity")).Contains("none", StringComparison.Ordinal));
        await _admin.RemoveMemberAsync("n3");
        await removed.CrashAsync();
        foreach (var file in Directory.GetFiles(removed.Data, "journal.db*")) File.Delete(file);

        await _cluster.StartAsync(removed);

        await _cluster.WaitUntilAsync("it says that it was removed", statuses =>
            statuses[removed] is { Epoch: 0, Reason: { } why }
            && why.Contains("was removed", StringComparison.Ordinal));
        await UntilMembersAsync("n1", "n2");
    }

    [Fact]
    public async Task A_member_moves_to_another_address()
    {
        await StartAsync(3);
        var (moved, port) = (_cluster["n3"], Ports.Next());
        await moved.LeaveAsync();

        await _admin.UpdateMemberAsync("n3", $"127.0.0.1:{port}");
        await moved.StartAsync($"recoverkv.address = \"127.0.0.1:{port}\"");

        await UntilMembersAsync("n1", "n2", "n3");
        await _admin.MoveSequencerAsync("n3");
        Assert.Equal($"127.0.0.1:{port}", (await _admin.ListMembersAsync()).Members.Single(m => m.IsSequencer).Address);
    }

    [Fact]
    public async Task Limits_are_raised_online_and_learned_by_a_joining_node_and_a_backup_forgets_the_members()
    {
        await StartAsync(1, "recoverkv.limits { key = 16B, value = 1KiB }");
        var (key, value) = (new string('k', 100), new byte[1800 * 1024]);
        await Assert.ThrowsAsync<InvalidRequestException>(() => _admin.PutAsync(key, value));

        await _admin.RaiseLimitsAsync(key.Length, value.Length);
        await _admin.PutAsync(key, value);
        Assert.Equal(MembershipError.Invalid, await RefusalAsync(_admin.RaiseLimitsAsync(maxKeyBytes: 16)));
        await JoinAsync("n2", TestNode.WithActorApi);
        await RemoveAsync("n1");

        var client = await ConnectAsync(_cluster["n2"]);
        Assert.Equal(new ClusterLimits(key.Length, value.Length), await client.GetLimitsAsync());
        Assert.Equal(value.Length, (await client.PutAsync(key, value)).Previous[0]!.Value.Length);
        Assert.IsType<Written>(await Sys.ActorSelection(_cluster["n2"].StorePath).Ask(new Put(key, value)));

        using var folder = new TemporaryFolder();
        var (backup, restored) = (Path.Combine(folder.Path, "backup.rkv"), Path.Combine(folder.Path, "restored"));
        await RunAsync("backup", backup, "--contact", _cluster["n2"].Endpoint);
        await RunAsync("restore", backup, restored, "--nodes", "x");
        _cluster = StopAfterwards(TestCluster.Of(["x"], ""));
        Directory.Move(Path.Combine(restored, "x"), _cluster["x"].Data);
        await _cluster.StartAsync(_cluster["x"]);
        _admin = await ConnectAsync(_cluster["x"]);

        await UntilMembersAsync("x");
        Assert.Equal(value.Length, (await _admin.GetAsync(key)).Value.Length);
    }

    private static async Task RunAsync(params string[] args)
    {
        using var terminal = new TestTerminal();
        Assert.True(await TestedCli.RunAsync(args, terminal.Terminal) == 0, terminal.Error);
    }

    private static async Task<MembershipError?> RefusalAsync(Task change) =>
        await Record.ExceptionAsync(() => change) is { } failure
            ? Assert.IsType<MembershipException>(failure).Reason
            : null;

    private async Task StartAsync(int nodes, string settings = "")
    {
        _cluster = await StartClusterAsync(nodes, settings, tls: false);
        _admin = await ConnectAsync(_cluster["n1"]);
    }

    private async Task<RecoverKvClient> ConnectAsync(TestNode contact) => StopAfterwards(
        await RecoverKvClient.ConnectAsync(contact.Endpoint, new() { Deadline = TestCluster.Timeout / 3 }));

    private async Task JoinAsync(string name, string settings = "")
    {
        await _cluster.StartAsync(_cluster.NewJoiner(name, settings));
        await UntilAsync($"{name} is promoted", members => members.Any(m => m.Name == name && m.IsInSync));
    }

    private async Task RemoveAsync(params string[] names)
    {
        foreach (var name in names)
        {
            await UntilAsync("all are in-sync", members => members.All(m => m.IsInSync));
            await _admin.RemoveMemberAsync(name);
            await _cluster[name].CrashAsync();
        }
    }

    private Task UntilMembersAsync(params string[] names) => UntilAsync(
        $"the members are {string.Join(", ", names)}",
        members => members.All(m => m.IsInSync) && members.Select(m => m.Name).Order().SequenceEqual(names));

    private Task UntilAsync(string what, Func<IReadOnlyList<ClusterMember>, bool> condition) =>
        _cluster.ExpectAsync(what, async () => condition((await _admin.ListMembersAsync()).Members));

    private async Task AssertIsOutAsync(TestNode node)
    {
        var statuses = await _cluster.WaitUntilAsync(
            $"{node.Name} knows that it was removed", s => s[node]?.Figures?.Standing == NodeStanding.Removed);
        Assert.Contains("this node was removed", statuses[node]!.Reason);
        var read = await _cluster.Client.ReadAsync(node, ReadConsistency.Linearizable, "k");
        Assert.Equal(ReadStatus.NotAlive, read?.Status);
    }
}
