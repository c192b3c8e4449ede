using Grpc.Core;
using RecoverKV.Client;
using RecoverKV.Server.Etcd.Api;
using RecoverKV.Server.Testing;
using RecoverKV.Specs.Etcd;
using static RecoverKV.Specs.Etcd.EtcdClient;

namespace RecoverKV.Specs.Fronts;

/// <summary>A waiting call of etcd's API that has failed leaves the queue, although its lease lives on.</summary>
public sealed class FailedLockSpec : IAsyncLifetime
{
    private RecoverKvTestCluster _cluster = null!;

    public async Task InitializeAsync()
    {
        _cluster = await RecoverKvTestCluster.StartAsync(3);
        await _cluster.Client.PutAsync("l/holder", "");
    }

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task A_node_that_stops_takes_its_waiters_out_before_it_tells_them()
    {
        using var etcd = ClientOf(0);
        var campaign = new CampaignRequest { Name = B("l"), Lease = await etcd.GrantAsync(600) };
        var json = etcd.Http.PostAsync(
            "/v3/lock/lock", new StringContent($$"""{"name":"bA==","lease":{{await etcd.GrantAsync(600)}}}"""));
        var go = etcd.With("3.5", "client-api-version")
            .CallAsync<CampaignResponse>("v3electionpb.Election/Campaign", campaign);
        await QueueAsync(3);

        var stopping = _cluster.Nodes[0].StopAsync();

        Assert.False((await json).IsSuccessStatusCode);
        Assert.Equal(
            new Status(StatusCode.Unavailable, "there is no connection available"),
            (await Assert.ThrowsAsync<RpcException>(() => go)).Status);
        Assert.Equal(1, await LengthAsync());
        await stopping;
    }

    [Fact]
    public async Task A_node_that_was_cut_off_takes_them_out_when_it_is_back()
    {
        using var etcd = ClientOf(0);
        var waiting = LockAsync(etcd, await etcd.GrantAsync(600));
        await QueueAsync(2);

        await Task.WhenAll(_cluster.Nodes.Skip(1).Select(node => node.KillAsync()));
        await Assert.ThrowsAsync<RpcException>(() => waiting);
        await Task.WhenAll(_cluster.Nodes.Skip(1).Select(node => node.StartAsync()));
        await _cluster.WaitUntilReadyAsync();

        await QueueAsync(1);
    }

    [Fact]
    public async Task A_call_that_was_repeated_elsewhere_keeps_its_place()
    {
        using EtcdClient first = ClientOf(0), second = ClientOf(1);
        var lease = await first.GrantAsync(600);
        var failed = LockAsync(first.With("3.5", "client-api-version"), lease);
        await QueueAsync(2);
        var repeated = LockAsync(second, lease);
        await Poll.UntilAsync(
            () => second.RangeAsync(new() { Key = B($"l/{lease:x}") }), range => range.Kvs[0].Version == 2);

        await _cluster.Nodes[0].StopAsync();
        await Assert.ThrowsAsync<RpcException>(() => failed);
        await _cluster.Client.DeleteAsync("l/holder");

        Assert.Equal(B($"l/{lease:x}"), (await repeated).Key);
    }

    private static Task<LockResponse> LockAsync(EtcdClient etcd, long lease) =>
        etcd.CallAsync<LockResponse>("v3lockpb.Lock/Lock", new LockRequest { Name = B("l"), Lease = lease });

    private EtcdClient ClientOf(int node) => new(new Uri(_cluster.EtcdUrls[node]).Port);

    private async Task<int> LengthAsync() => (await _cluster.Client.RangeAsync(KeyRange.Prefix("l/"))).Items.Count;

    private Task<int> QueueAsync(int length) => Poll.UntilAsync(LengthAsync, count => count == length);
}
