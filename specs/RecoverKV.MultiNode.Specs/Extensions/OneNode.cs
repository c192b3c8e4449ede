using RecoverKV.Client;
using RecoverKV.MultiNode.Specs.Harness;

namespace RecoverKV.MultiNode.Specs.Extensions;

/// <summary>A cluster of one node with a client, shared by the specs of a class.</summary>
public sealed class OneNode : IAsyncLifetime
{
    internal TestCluster Cluster { get; private set; } = null!;

    internal RecoverKvClient Client { get; private set; } = null!;

    internal string Endpoint => Cluster.Endpoints[0];

    public async Task InitializeAsync()
    {
        Cluster = await TestCluster.StartAsync(1, tls: false);
        Client = await RecoverKvClient.ConnectAsync(Endpoint, new() { Deadline = TestCluster.Timeout });
    }

    public async Task DisposeAsync()
    {
        await Client.DisposeAsync();
        await Cluster.DisposeAsync();
    }
}
