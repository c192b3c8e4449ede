using RecoverKV.Actors;
using RecoverKV.Actors.Configuration;
using RecoverKV.Host;
using RecoverKV.Server.Etcd;
using RecoverKV.Server.Store;
using RecoverKV.Server.Web;
using RecoverKV.Specs.Host;
using RecoverKV.Specs.Network;

namespace RecoverKV.Specs.Etcd;

/// <summary>A cluster of one node in this process, with etcd's API on a free loopback port.</summary>
internal sealed class EtcdNode : IAsyncDisposable
{
    private readonly RunningNodes _nodes = new();
    private readonly int _port;

    private EtcdNode(int port) => (_port, Client) = (port, new EtcdClient(port + 1));

    public EtcdClient Client { get; }

    /// <summary>The address for other nodes and native clients.</summary>
    public string Address => $"127.0.0.1:{_port}";

    /// <summary>The address for etcd's clients.</summary>
    public string Url => $"http://127.0.0.1:{_port + 1}";

    public RecoverKvNode Run { get; private set; } = null!;

    public NodeStore Own { get; private set; } = null!;

    public EtcdEndpoint Endpoint { get; private set; } = null!;

    public CallBudget Budget => Endpoint.Budget;

    /// <summary>Starts the node, with further settings below <c>recoverkv</c>, and waits until it is ready.
    /// <paramref name="early"/> runs when the port is open and the node has not started. The node listens on
    /// <paramref name="port"/>, by default a free one, and serves etcd's API on the next.</summary>
    public static async Task<EtcdNode> StartAsync(
        string settings = "", Func<EtcdClient, Task>? early = null, int? port = null)
    {
        var node = new EtcdNode(port ?? RunningUp.FreePorts());
        var loaded = NodeSettings.Load(NodeSettings.Parse($$"""
            recoverkv {
              node = a
              members = ["a@127.0.0.1:{{node._port}}"]
              data = "{{node._nodes.Folder.Path.Replace('\\', '/')}}/a"
              durability = os
              etcd { enabled = on, port = {{node._port + 1}} }
              {{settings}}
            }
            """));
        var own = node.Own = node._nodes.StoreOf(loaded);
        node.Endpoint = await EtcdEndpoint.StartAsync(own, _ => { });
        if (early is not null) await early(node.Client);
        own.Attach(node.Run = await node._nodes.StartAsync(loaded));
        await node.Client.WaitUntilReadyAsync();
        return node;
    }

    public async ValueTask DisposeAsync()
    {
        Client.Dispose();
        await Endpoint.DisposeAsync();
        await _nodes.DisposeAsync();
    }
}

/// <summary>An <see cref="EtcdNode"/> that the specs of one class share.</summary>
public sealed class SharedEtcdNode : IAsyncLifetime
{
    internal EtcdNode Node { get; private set; } = null!;

    public async Task InitializeAsync() => Node = await EtcdNode.StartAsync();

    public async Task DisposeAsync() => await Node.DisposeAsync();
}
