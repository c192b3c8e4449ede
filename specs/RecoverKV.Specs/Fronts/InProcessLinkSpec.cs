using System.Net.NetworkInformation;
using RecoverKV.Actors.Configuration;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Testing;
using RecoverKV.Specs.Network;

namespace RecoverKV.Specs.Fronts;

/// <summary>The clients of a node's fronts reach that node without a socket.</summary>
public sealed class InProcessLinkSpec : IAsyncLifetime
{
    private readonly RunningNodes _nodes = new();
    private readonly int _port = Ports.Next();

    private NodeSettings Settings => NodeSettings.FromText($$"""
        recoverkv {
          node = a
          members = ["a@127.0.0.1:{{_port}}"]
          data = "{{_nodes.Folder.Path.Replace('\\', '/')}}/a"
          durability = os
        }
        akka.loglevel = OFF
        """);

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _nodes.DisposeAsync();

    [Fact]
    public async Task Reads_writes_watches_and_administration_open_no_connection_to_the_port()
    {
        await using var cluster = await RecoverKvTestCluster.StartAsync();
        var store = cluster.Nodes[0].Server.Store;
        var others = ConnectionsTo(store.Settings.Self.Port);

        await using var client = await store.ConnectAsync(Principal.Anonymous, default);
        var put = await client.PutAsync("k", "v");
        var first = await client.WatchAsync(KeyRange.All, new() { FromRevision = put.Revision }).FirstAsync();

        Assert.Equal(("v", "v"), (first.Text, (await client.GetAsync("k")).Text));
        Assert.True((await client.GetStatusAsync()).Nodes.Single().IsSequencer);
        // The cluster's own client shows that the list has such connections.
        Assert.NotEmpty(others);
        Assert.Equal(others, ConnectionsTo(store.Settings.Self.Port));
    }

    [Fact]
    public async Task A_client_waits_for_the_start_of_its_node_and_follows_it_through_a_restart()
    {
        var store = _nodes.StoreOf(Settings);
        var options = new RecoverKvClientOptions { Deadline = Poll.Limit, ConnectTimeout = Poll.Limit };
        var connecting = store.ConnectAsync(Principal.Anonymous, default, options);
        store.Attach(await _nodes.StartAsync(Settings));
        await using var client = await connecting;
        var from = new WatchOptions { FromRevision = (await client.PutAsync("k", "one")).Revision };
        await using var changes = client.WatchAsync(KeyRange.All, from).GetAsyncEnumerator();
        Assert.True(await changes.MoveNextAsync());

        await store.Current!.DisposeAsync();
        store.Attach(await _nodes.StartAsync(Settings));
        await client.PutAsync("k", "two");

        Assert.True(await changes.MoveNextAsync().AsTask().WaitAsync(Poll.Limit));
        Assert.Equal("two", changes.Current.Text);
    }

    [Fact]
    public async Task The_watches_of_a_client_end_with_it()
    {
        var store = _nodes.StoreOf(Settings);
        store.Attach(await _nodes.StartAsync(Settings));
        var client = await store.ConnectAsync(Principal.Anonymous, default);
        var waiting = client.WatchAsync(KeyRange.All).FirstAsync().AsTask();
        await Poll.UntilAsync(async () => (await store.Gateway.StatusAsync())?.Figures?.Watches == 1);

        await client.DisposeAsync();

        await Assert.ThrowsAsync<NotDoneException>(() => waiting);
        await Poll.UntilAsync(async () => (await store.Gateway.StatusAsync())?.Figures?.Watches == 0);
    }

    // The system lists a connection twice if its table changes during the read.
    private static int[] ConnectionsTo(int port) =>
    [
        .. IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpConnections()
            .Where(connection => connection.State == TcpState.Established && connection.RemoteEndPoint.Port == port)
            .Select(connection => connection.LocalEndPoint.Port).Distinct().Order(),
    ];
}
