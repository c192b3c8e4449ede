using RecoverKV.Actors;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Gateway;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;
using RecoverKV.Host;
using RecoverKV.Server.Original;
using RecoverKV.Server.Store;

namespace RecoverKV.Specs.Network;

/// <summary>Real nodes in this process, each with its gRPC endpoint if that is enabled.</summary>
internal sealed class RunningNodes : IAsyncDisposable
{
    private readonly List<IAsyncDisposable> _running = [];

    /// <summary>A directory for data and certificates, which is deleted after the nodes have stopped.</summary>
    public TemporaryFolder Folder { get; } = new();

    /// <summary>A store for the fronts of a node, which is disposed with the nodes.</summary>
    public NodeStore StoreOf(NodeSettings settings)
    {
        var store = new NodeStore(settings);
        lock (_running) _running.Add(store);
        return store;
    }

    public async Task<RecoverKvNode> StartAsync(NodeSettings settings, NameResolver? resolver = null)
    {
        var own = StoreOf(settings);
        if (settings.Grpc.Enabled) _running.Add(await NodeEndpoint.StartAsync(own, _ => { }));
        var node = await RecoverKvNode.StartAsync(
            settings, resolver ?? NameResolver.System, null, default,
            host: new NodeHost { ServesEtcd = settings.Etcd.Enabled });
        _running.Add(node);
        own.Attach(node);
        return node;
    }

    public static Task<RecoverKvClient> ConnectAsync(IEnumerable<int> ports, TlsOptions? tls = null) =>
        RecoverKvClient.ConnectAsync(
            ports.Select(port => $"127.0.0.1:{port}"),
            new RecoverKvClientOptions { Deadline = BarePeer.Limit, ConnectTimeout = BarePeer.Limit, Tls = tls });

    /// <summary>Waits until the status of every node meets a condition.</summary>
    public static async Task UntilAsync(RecoverKvClient client, Func<NodeStatus, bool> condition) =>
        await Poll.UntilAsync(async () => (await client.GetStatusAsync()).Nodes, nodes => nodes.All(condition));

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_running.Select(running => running.DisposeAsync().AsTask()));
        Folder.Dispose();
    }
}
