using RecoverKV.Actors.Protocol.Forwards;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Writes;
using RecoverKV.Server.Store;
using RecoverKV.Server.Testing;
using RecoverKV.Specs.Etcd;
using RecoverKV.Specs.Etcd.Auth;

namespace RecoverKV.Specs.Fronts;

/// <summary>A replica forwards the writes of all users of its node.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class ForwarderSpec : IAsyncLifetime
{
    private RecoverKvTestCluster _cluster = null!;
    private RecoverKvTestNode _sequencer = null!, _follower = null!;

    private NodeStore Store => _follower.Server.Store;

    public async Task InitializeAsync()
    {
        _cluster = await RecoverKvTestCluster.StartAsync(3);
        _sequencer = await _cluster.WaitUntilReadyAsync();
        _follower = _cluster.Nodes.First(node => node != _sequencer);
    }

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task A_thousand_users_make_their_first_calls_at_once_over_one_connection()
    {
        var users = Enumerable.Range(0, 1000).Select(i => $"user{i}").ToList();
        var hash = PasswordHash.Create(NodeWithUsers.Password, PasswordHash.MinIterations);
        await Task.WhenAll(users.Select(async user =>
        {
            var add = new ChangeAccess(AccessAction.AddUser) { User = user, Hash = hash };
            await _cluster.Client.ExecuteAsync(add, default);
            await _cluster.Client.AddRoleAsync(user);
            await _cluster.Client.GrantPermissionAsync(user, PermissionType.ReadWrite, KeyRange.Only(user));
            await _cluster.Client.GrantRoleAsync(user, user);
        }));
        await NodeWithUsers.EnableAsync(_cluster.Client);
        using var etcd = new EtcdClient(new Uri(_follower.Server.EtcdUrl!).Port);

        await Task.WhenAll(users.Select(async user =>
        {
            var own = etcd.With(await etcd.LoginAsync(user, NodeWithUsers.Password));
            var revision = await own.PutAsync(user);
            var read = await own.RangeAsync(new() { Key = EtcdClient.B(user), Serializable = true });
            Assert.Equal((revision, 1), (read.Kvs[0].ModRevision, read.Kvs[0].Version));
            await SecuredEtcdNode.AssertDeniedAsync(() => own.PutAsync("other"));
        }));

        var port = _sequencer.Server.Settings.Self.Port;
        var connections = System.Net.NetworkInformation.IPGlobalProperties.GetIPGlobalProperties()
            .GetActiveTcpConnections().Count(connection => connection.LocalEndPoint.Port == port);
        // The peers and the pool have connections too.
        Assert.InRange(connections, 1, 50);
    }

    [Fact]
    public async Task A_write_gets_its_result_from_the_replica_of_its_own_node()
    {
        var writer = Store.WriterOf(Principal.Anonymous);
        for (var count = 1; count <= 200; count++)
        {
            var result = await writer.WriteAsync(Put("k", $"{count}"), default);
            Assert.Equal(result.Revision, (await Store.Gateway.StatusAsync())!.Revision);
            Assert.Equal(count == 1 ? null : $"{count - 1}", result.Previous[0]?.Text);
        }

        Assert.False((await writer.WriteAsync(new([new(OperationKind.Put, "k", default, 0)]), default)).Applied);
        await Assert.ThrowsAsync<LeaseUnknownException>(() => writer.ExecuteAsync(new RevokeLease(7), default));
    }

    [Fact]
    public async Task Ordered_writes_of_any_size_take_effect_in_the_order_of_their_calls()
    {
        var writer = Store.WriterOf(Principal.Anonymous, WritePromise.InOrder) with { Timeout = Poll.Limit };

        var results = await Task.WhenAll(Enumerable.Range(0, 2000).Select(
            i => writer.WriteAsync(Put($"k{i}", new string('v', i % 100 == 0 ? 500_000 : 1)), default)));

        Assert.Equal(results.OrderBy(result => result.Uid), results);
    }

    [Fact]
    public async Task The_writes_of_all_users_take_effect_once_across_a_failover()
    {
        var users = Enumerable.Range(0, 20).Select(i => $"user{i}").ToList();
        foreach (var user in users) await NodeWithUsers.AddUserAsync(_cluster.Client, user, KeyRange.Only(user));
        await NodeWithUsers.EnableAsync(_cluster.Client);
        var halfway = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);

        var counting = Task.WhenAll(users.Select(async user =>
        {
            var writer = Store.WriterOf(Principal.Named(user)) with { Timeout = TimeSpan.FromMinutes(1) };
            for (var count = 1; count <= 200; count++)
            {
                var result = await writer.WriteAsync(Put(user, $"{count}"), default);
                Assert.Equal(count == 1 ? null : $"{count - 1}", result.Previous[0]?.Text);
                if (count == 50) halfway.TrySetResult();
            }
        }));
        await Task.WhenAny(halfway.Task, counting);
        await _sequencer.KillAsync();

        await counting;
    }

    [Fact]
    public async Task Sessions_reads_and_watches_belong_to_their_users()
    {
        await NodeWithUsers.AddUserAsync(_cluster.Client, "ann", KeyRange.Only("ann"));
        await NodeWithUsers.AddUserAsync(_cluster.Client, "bob", KeyRange.Only("bob"));
        await NodeWithUsers.EnableAsync(_cluster.Client);
        await using var ann = await Store.ConnectAsync(Principal.Named("ann"), default);
        await using var bob = await Store.ConnectAsync(Principal.Named("bob"), default);
        var (asAnn, asBob) = (Store.WriterOf(Principal.Named("ann")), Store.WriterOf(Principal.Named("bob")));
        var session = (await asAnn.WriteAsync(Write.OpenSession(), default)).Uid;
        var number = new CallerNumber(asAnn.ClusterId, session, 1);

        var own = asAnn.WriteAsync(Put("ann", "v") with { Number = number }, default);
        var stolen = asBob.WriteAsync(Put("bob", "v") with { Number = number }, default);

        Assert.True((await Assert.ThrowsAsync<OutcomeUnknownException>(() => stolen)).IsSessionExpired);
        var from = new WatchOptions { FromRevision = (await own).Revision };
        var (allowed, denied) = (ann.GetAsync("ann"), bob.GetAsync("ann"));
        Assert.True((await allowed).Exists);
        await Assert.ThrowsAsync<PermissionDeniedException>(() => denied);
        await using var anns = ann.WatchAsync(KeyRange.Only("ann"), from).GetAsyncEnumerator();
        await using var bobs = bob.WatchAsync(KeyRange.Only("ann"), from).GetAsyncEnumerator();
        Assert.True(await anns.MoveNextAsync());
        Assert.Equal("ann", anns.Current.Item.Key);
        await Assert.ThrowsAsync<PermissionDeniedException>(async () => await bobs.MoveNextAsync());
    }

    private static Write Put(string key, string value) =>
        new([new(OperationKind.Put, key, System.Text.Encoding.UTF8.GetBytes(value))], ReturnPrevious: true);
}
