using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Writes;
using RecoverKV.Server.Store;
using RecoverKV.Server.Testing;
using RecoverKV.Specs.Etcd;
using RecoverKV.Specs.Etcd.Auth;

namespace RecoverKV.Specs.Fronts;

/// <summary>One forwarder makes the calls of all users of a node.</summary>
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
            await _cluster.Client.SubmitAsync(add, null);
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
        var client = await Store.ClientAsync(Principal.Anonymous, default);
        for (var count = 1; count <= 200; count++)
        {
            var result = await client.PutAsync("k", $"{count}");
            Assert.True(Store.Progress!.AppliedAsync(result.Uid).IsCompleted);
            Assert.Equal(count == 1 ? null : $"{count - 1}", result.Previous[0]?.Text);
        }

        Assert.False((await client.PutIfAbsentAsync("k", "v")).Applied);
        await Assert.ThrowsAsync<LeaseUnknownException>(() => client.PutAsync("k", "v", new PutOptions { Lease = 7 }));
    }

    [Fact]
    public async Task The_writes_of_all_users_take_effect_once_across_a_failover()
    {
        var users = Enumerable.Range(0, 20).Select(i => $"user{i}").ToList();
        foreach (var user in users) await NodeWithUsers.AddUserAsync(_cluster.Client, user, KeyRange.Only(user));
        await NodeWithUsers.EnableAsync(_cluster.Client);
        var options = new RecoverKvClientOptions { Deadline = TimeSpan.FromMinutes(1) };
        var halfway = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);

        var counting = Task.WhenAll(users.Select(async user =>
        {
            var client = await Store.ClientOf(Principal.Named(user), options).GetAsync(default);
            for (var count = 1; count <= 200; count++)
            {
                Assert.Equal(count, await client.IncrementAsync(user));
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
        var ann = await Store.ClientAsync(Principal.Named("ann"), default);
        var bob = await Store.ClientAsync(Principal.Named("bob"), default);
        var session = (await ann.OpenSessionAsync()).Uid;
        var number = new CallerNumber(ann.ClusterId, session, 1);

        var own = ann.SubmitAsync(new WriteOperation(OperationKind.Put, "ann", "v"u8.ToArray()), true, number);
        var stolen = bob.SubmitAsync(new WriteOperation(OperationKind.Put, "bob", "v"u8.ToArray()), true, number);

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
}
