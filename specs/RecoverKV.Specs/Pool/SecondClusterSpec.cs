using System.Net.Http.Json;
using Microsoft.Extensions.Logging.Abstractions;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server;

namespace RecoverKV.Specs.Pool;

/// <summary>A cluster has grown from n1 to three nodes. Then n1 starts with an empty disk and its unchanged
/// file.</summary>
public sealed class SecondClusterSpec : IAsyncLifetime, IDisposable
{
    private static readonly RecoverKvClientOptions Patient =
        new() { Deadline = Poll.Limit, ConnectTimeout = Poll.Limit };

    private static readonly RecoverKvClientOptions Brief =
        new() { Deadline = TimeSpan.FromSeconds(1), ConnectTimeout = TimeSpan.FromSeconds(1) };

    private readonly TemporaryFolder _folder = new();
    private readonly int _port = Ports.Next(4);
    private readonly Dictionary<int, RecoverKvServer> _nodes = [];
    private Guid _cluster;

    private RecoverKvServer First => _nodes[1];

    public async Task InitializeAsync()
    {
        await StartAsync(1, 2, 3);
        await using var client = await ConnectAsync(Patient);
        await client.PutAsync("color", "blue");
        await Poll.UntilAsync(() => _nodes.Values.All(node => node.Store.View is { Nodes.Count: 3 }));
        await client.PutAsync("size", "large");
        _cluster = client.ClusterId;
        await StopAsync(1);
        Directory.Delete(DataOf(1), recursive: true);
    }

    public Task DisposeAsync() => StopAsync([.. _nodes.Keys]);

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task It_joins_the_running_cluster()
    {
        await StartAsync(1);

        await HasTheDataAsync();
    }

    [Fact]
    public async Task It_gives_up_its_own_cluster_if_that_has_no_keys()
    {
        await StopAsync(2, 3);
        await StartAsync(1);
        await using (var client = await ConnectAsync(Patient)) Assert.Null((await client.GetAsync("color")).Text);

        await StartAsync(2, 3);

        await HasTheDataAsync();
        Assert.True(Directory.Exists(Path.Combine(DataOf(1), "retired-1")));
    }

    [Fact]
    public async Task It_stops_serving_and_keeps_the_keys_that_it_has_taken()
    {
        await StopAsync(2, 3);
        await StartAsync(1);
        await using (var client = await ConnectAsync(Patient))
        {
            await client.PutAsync("order", "paid");
            await client.CreateSpaceAsync("team", new() { QuotaBytes = 16 << 20, Replicas = 1 });
        }

        Assert.True((await PutAsync(Patient with { Space = "team" })).Applied);

        await StartAsync(2, 3);
        await Poll.UntilAsync(() => First.Store.Superseded.IsCancellationRequested);
        await RefusesAsync();

        await StopAsync(1, 2, 3);
        await StartAsync(1);
        await RefusesAsync();

        await StopAsync(1);
        File.Delete(Path.Combine(DataOf(1), "superseded"));
        await StartAsync(1);
        Assert.True((await PutAsync(Patient with { Space = "team" })).Applied);
    }

    private async Task RefusesAsync()
    {
        using var http = new HttpClient();
        var etcd = http.PostAsJsonAsync(new Uri($"{First.EtcdUrl}/v3/kv/put"), new { key = "YQ==", value = "YQ==" });
        await using var client = await ConnectAsync(Patient);
        await Poll.UntilAsync(async () => (await client.GetStatusAsync()).Nodes.Any(
            node => node.Reason?.Contains("lists it, so it has stopped serving") == true));
        Assert.Equal("paid", (await client.GetStaleAsync("order")).Text);
        await Task.WhenAll(
            Assert.ThrowsAnyAsync<RecoverKvException>(() => PutAsync(Brief)),
            Assert.ThrowsAnyAsync<RecoverKvException>(() => PutAsync(Brief with { Space = "team" })));
        Assert.False((await etcd).IsSuccessStatusCode);
    }

    private async Task HasTheDataAsync()
    {
        await Poll.UntilAsync(() => First.Store.Current!.Cluster == _cluster && First.Store.Progress!.HasServed);
        await using var client = await ConnectAsync(Patient);
        Assert.Equal("blue", (await client.GetAsync("color")).Text);
        using var http = new HttpClient();
        using var put =
            await http.PostAsJsonAsync(new Uri($"{First.EtcdUrl}/v3/kv/put"), new { key = "YQ==", value = "Yg==" });
        Assert.True(put.IsSuccessStatusCode);
        Assert.Equal("b", (await client.GetAsync("a")).Text);
    }

    private async Task<WriteResult> PutAsync(RecoverKvClientOptions options)
    {
        await using var client = await ConnectAsync(options);
        return await client.PutAsync("key", "value");
    }

    private Task<RecoverKvClient> ConnectAsync(RecoverKvClientOptions options) =>
        RecoverKvClient.ConnectAsync(First.Endpoint, options);

    private string DataOf(int node) => Path.Combine(_folder.Path, $"n{node}");

    private async Task StartAsync(params int[] nodes)
    {
        foreach (var node in nodes)
        {
            var role = node == 1
                ? $"members = [\"n1@127.0.0.1:{_port + 1}\"], etcd {{ enabled = on, port = {_port} }}"
                : $"address = \"127.0.0.1:{_port + node}\", join = [\"127.0.0.1:{_port + 1}\"]";
            _nodes[node] = await RecoverKvServer.StartAsync(
                $$"""
                recoverkv {
                  node = n{{node}}
                  data = "{{DataOf(node).Replace('\\', '/')}}"
                  secret = "that of all three nodes"
                  {{role}}
                }
                """,
                NullLoggerFactory.Instance);
        }
    }

    private async Task StopAsync(params int[] nodes)
    {
        await Task.WhenAll(nodes.Select(node => _nodes[node].DisposeAsync().AsTask()));
        foreach (var node in nodes) _nodes.Remove(node);
    }
}
