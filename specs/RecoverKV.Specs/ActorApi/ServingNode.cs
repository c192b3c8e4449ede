using System.Collections.Concurrent;
using RecoverKV.Actors.Configuration;
using RecoverKV.Server.ActorApi;
using RecoverKV.Server.Store;
using RecoverKV.Specs.Host;
using RecoverKV.Specs.Network;

namespace RecoverKV.Specs.ActorApi;

/// <summary>A cluster of one node in this process, with its remote actor API on a free loopback port.</summary>
internal sealed class ServingNode : IAsyncDisposable
{
    /// <summary>How long a spec waits for something that must happen.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);

    private readonly RunningNodes _nodes = new();
    private readonly int _port = RunningUp.FreePorts();

    public ActorEndpoint Endpoint { get; private set; } = null!;

    public Actors.RecoverKvNode Node { get; private set; } = null!;

    /// <summary>The warnings of the endpoint.</summary>
    public ConcurrentQueue<string> Log { get; } = new();

    /// <summary>The native port, as a contact point.</summary>
    public string Contact => $"127.0.0.1:{_port}";

    /// <summary>Starts the node and the endpoint, with further settings below <c>recoverkv</c>.</summary>
    public static async Task<ServingNode> StartAsync(string settings = "")
    {
        var node = new ServingNode();
        var loaded = NodeSettings.Load(NodeSettings.Parse($$"""
            recoverkv {
              node = a
              members = ["a@{{node.Contact}}"]
              data = "{{node._nodes.Folder.Path.Replace('\\', '/')}}/a"
              durability = os
              actors { enabled = on, port = 0 }
              {{settings}}
            }
            """));
        var store = node._nodes.StoreOf(loaded);
        node.Endpoint = await ActorEndpoint.StartAsync(store, entry => node.Log.Enqueue(entry.Message));
        store.Attach(node.Node = await node._nodes.StartAsync(loaded));
        return node;
    }

    public async ValueTask DisposeAsync()
    {
        await Endpoint.DisposeAsync();
        await _nodes.DisposeAsync();
    }
}

/// <summary>A <see cref="ServingNode"/> that the specs of one class share.</summary>
public sealed class SharedNode : IAsyncLifetime
{
    internal ServingNode Node { get; private set; } = null!;

    public async Task InitializeAsync() => Node = await ServingNode.StartAsync();

    public async Task DisposeAsync() => await Node.DisposeAsync();
}
