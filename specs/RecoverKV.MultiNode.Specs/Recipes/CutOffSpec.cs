using Akka.Actor;
using Microsoft.Extensions.Configuration;
using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.Client.Akka;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Extensions;
using RecoverKV.MultiNode.Specs.Harness;
using RecoverKV.Server;
using RecoverKV.Specs;
using static RecoverKV.MultiNode.Specs.Recipes.EveryPart;

namespace RecoverKV.MultiNode.Specs.Recipes;

/// <summary>Takes every kind of client and integration through each fault, and through a restore.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class CutOffSpec : MultiNodeSpec
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private TestCluster _cluster = null!;
    private RecoverKvClient _root = null!;
    private EveryPart _application = null!;

    [Theory]
    [InlineData("outage")]
    [InlineData("refused login")]
    [InlineData("revoked permission")]
    [InlineData("slow consumer")]
    public async Task The_health_check_and_the_log_name_each_part_that_stops_working_and_its_return(string fault)
    {
        await StartAsync(nodes: 1);
        var node = _cluster.Nodes[0];
        (Func<Task> Begin, Func<Task> End, string[] Failing, string Reason) row = fault switch
        {
            "outage" => (node.CrashAsync, () => _cluster.StartAsync(node), All, $"cannot reach n1 at {node.Endpoint}"),
            "refused login" => (
                () => _root.ChangePasswordAsync("app", "another password"),
                () => _root.ChangePasswordAsync("app", Password), All, "login as .*app.* failed"),
            // The store actor has no keys of its own, and tells each sender.
            "revoked permission" => (
                () => _root.RevokeRoleAsync("app", "all"), () => _root.GrantRoleAsync("app", "all"),
                [.. All.Except([Store])], "may not"),
            _ => (
                StallAsync, () => Task.Run(_application.Consumers.Set), [Campaign, View, LiveSettings],
                "not applied the latest changes|still runs"),
        };

        await row.Begin();
        await _application.ExpectFailingAsync(row.Failing, row.Reason);
        Assert.False(_application.Get<LiveView<string>>().IsCurrent);
        if (fault == "revoked permission")
        {
            var reply = await _application.StoreActor.Ask<NotApplied>(new Get("k"), Poll.Limit);
            Assert.Equal(FailureReason.PermissionDenied, reply.Reason);
        }

        await row.End();

        await _application.ExpectRecoveryAsync(row.Failing);
        await ExpectChangesAsync(_root);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task After_a_restore_each_part_follows_or_names_the_new_cluster_and_no_grant_carries_over(bool inPlace)
    {
        await StartAsync(nodes: 3);
        var injected = _application.Client;
        var held = await injected.LockAsync("lock", new() { TimeToLive = Hour });
        var lease = await injected.GrantLeaseAsync(Hour);
        var (guard, term) = (held.IsOwner, _application.Term!);
        var session = (await _application.StoreActor.Ask<SessionOpened>(new OpenSession(), Poll.Limit)).Session;
        var revision = (await _root.PutAsync("other", "v")).Revision;
        var waiting = _application.Get<LiveView<string>>().WaitAsync(revision + 1000);

        var restored = await RestoreAsync(inPlace);
        var (was, now) = (_root.ClusterId, restored.ClusterId);

        var advice = $"different cluster \\(was {was}, now {now}\\).*restart the application";
        await _application.ExpectFailingAsync(inPlace ? [] : All, advice);
        Assert.Matches(advice, (await Assert.ThrowsAsync<NotDoneException>(() => _root.GetAsync("k"))).Message);
        var read = await _application.StoreActor.Ask<StoreReply>(new Get("other"), Poll.Limit);
        if (inPlace) Assert.Equal("v", Assert.IsType<ValueRead>(read).Text);
        else Assert.Matches(advice, Assert.IsType<NotApplied>(read).Message);
        await _application.Log.ExpectAsync(inPlace ? "Warning ClusterReplaced" : "Warning OtherClusterFound");
        Assert.False(_application.Log.Has("Information ConnectionRestored"));
        Assert.True(term.Lost.IsCancellationRequested);

        // The backup has the keys of these locks.
        Assert.True((await restored.GetAsync(held.Key)).Exists);
        IRecoverKvClient[] clients = inPlace ? [restored, injected] : [restored];
        foreach (var client in clients)
        {
            foreach (var owner in new[] { guard, held.IsOwner, term.IsOwner })
            {
                Assert.False((await client.Transaction().If(owner).CommitAsync()).Succeeded);
                var nested = Operation.Nested(new Transaction([owner], [Operation.Put("guarded", "v")], []));
                await client.Transaction().Then(nested).CommitAsync();
            }
        }

        var numbered = new Put("guarded", "v") { Session = session, Number = 1 };
        await Sys.ActorOf(RecoverKvStore.Props(restored)).Ask<StoreFailure>(numbered, Poll.Limit);
        Assert.False((await restored.GetAsync("guarded")).Exists);
        if (!inPlace)
        {
            Assert.False(_application.Get<LiveView<string>>().IsCurrent);
            return;
        }

        Assert.True(held.Lost.IsCancellationRequested && lease.Lost.IsCancellationRequested);
        await Assert.ThrowsAsync<RevisionUnknownException>(() => waiting);
        Assert.Null(await injected.KeepAliveAsync(lease.Id) ?? await injected.GetLeaseAsync(lease.Id));
        await Assert.ThrowsAsync<LeaseUnknownException>(() => injected.RevokeLeaseAsync(lease.Id));
        await Assert.ThrowsAsync<LeaseUnknownException>(
            () => injected.PutAsync("leased", "v", new PutOptions { Lease = lease.Id }));
        Assert.NotNull(await restored.GetLeaseAsync(lease.Id));
        await Poll.UntilAsync(() => _application.Term != term && _application.AkkaLease.CheckLease());
        Assert.True((await injected.Transaction().If(_application.Term!.IsOwner).CommitAsync()).Succeeded);
        await ExpectChangesAsync(restored);
    }

    [Fact]
    public async Task An_observer_of_an_election_outlasts_an_outage_and_a_compaction()
    {
        await StartAsync(nodes: 1);
        await using var observer = await ConnectAsync(_cluster, TimeSpan.FromSeconds(1));
        await using var leaders = observer.ObserveAsync("leader").GetAsyncEnumerator();
        Assert.True(await leaders.MoveNextAsync());
        var (first, next) = (leaders.Current, leaders.MoveNextAsync().AsTask());

        await _cluster.Nodes[0].CrashAsync();
        await _application.ExpectFailingAsync(All);
        await _cluster.StartAsync(_cluster.Nodes[0]);
        await _root.CompactAsync((await _root.PutAsync("other", "v")).Revision);

        Assert.True(await next.WaitAsync(Poll.Limit));
        Assert.True(leaders.Current.CreateRevision > first.CreateRevision);
    }

    private static Task<RecoverKvClient> ConnectAsync(TestCluster cluster, TimeSpan? deadline = null) =>
        RecoverKvClient.ConnectAsync(
            $"{cluster.Endpoints[0]};User=root;Password={Password}",
            new() { Deadline = deadline ?? TimeSpan.FromSeconds(15), ConnectTimeout = Poll.Limit });

    private async Task StartAsync(int nodes)
    {
        _cluster = await StartClusterAsync(nodes, tls: false);
        _root = StopAfterwards(await ConnectAsync(_cluster));
        await _root.AddRoleAsync("all");
        await _root.GrantPermissionAsync("all", PermissionType.ReadWrite, KeyRange.All);
        foreach (var (user, role) in new[] { ("root", "root"), ("app", "all") })
        {
            await _root.AddUserAsync(user, Password);
            await _root.GrantRoleAsync(user, role);
        }

        await _root.EnableAuthAsync();
        _application = StopAfterwards(await EveryPart.StartAsync(_cluster.Endpoints[0]));
        await _application.ExpectFailingAsync([]);
        await Poll.UntilAsync(() => _application.Term is not null && _application.AkkaLease.CheckLease());
    }

    private async Task StallAsync()
    {
        _application.Consumers.Reset();
        foreach (var key in new[] { "up/b", "settings/a", "settings/b" }) await _root.PutAsync(key, "v");
        await _root.DeleteAsync(_application.Term!.Key);
    }

    private async Task ExpectChangesAsync(RecoverKvClient writer)
    {
        await writer.PutAsync("settings/Greeting", "hello");
        var written = await writer.PutAsync("up/c", "c");
        var view = _application.Get<LiveView<string>>();
        Assert.Equal("c", (await view.WaitAsync(written.Revision).WaitAsync(Poll.Limit)).Items["c"]);
        await Poll.UntilAsync(() => view.IsCurrent && _application.Get<IConfiguration>()["Greeting"] == "hello");
    }

    // At new addresses, only the first node keeps its own.
    private async Task<RecoverKvClient> RestoreAsync(bool inPlace)
    {
        var root = Path.GetDirectoryName(_cluster.Nodes[0].Data)!;
        await _root.BackupAsync(Path.Combine(root, "backup.rkv"));
        await Task.WhenAll(_cluster.Nodes.Select(node => node.CrashAsync()));
        foreach (var node in _cluster.Nodes) Directory.Delete(node.Data, recursive: true);
        Backup.Restore(Path.Combine(root, "backup.rkv"), root, ["n1", "n2", "n3"]);
        var ports = _cluster.Nodes.Select((node, i) => inPlace || i == 0 ? node.Port : Ports.Next()).ToList();
        var members = string.Join(", ", ports.Select((port, i) => $"\"n{i + 1}@127.0.0.1:{port}\""));
        await Task.WhenAll(_cluster.Nodes.Select(node => node.StartAsync($"recoverkv.members = [{members}]")));
        var restored = StopAfterwards(await ConnectAsync(_cluster, Poll.Limit));
        await restored.PutAsync("restored", "yes");
        return restored;
    }
}
