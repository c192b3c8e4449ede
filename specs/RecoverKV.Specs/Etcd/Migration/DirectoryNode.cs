using RecoverKV.Actors.Configuration;
using RecoverKV.Host;
using RecoverKV.Server.Etcd;
using RecoverKV.Server.Etcd.Api;
using RecoverKV.Server.Store;
using RecoverKV.Server.Web;
using RecoverKV.Specs.Network;

namespace RecoverKV.Specs.Etcd.Migration;

/// <summary>The only node, <c>a</c>, of a cluster in a given directory. It runs in this process, with etcd's API.
/// </summary>
internal sealed class DirectoryNode : IAsyncDisposable
{
    private readonly RunningNodes _nodes = new();
    private EtcdEndpoint _endpoint = null!;

    private DirectoryNode(NodeSettings settings) => (Settings, Client) = (settings, new EtcdClient(settings.Etcd.Port));

    public NodeSettings Settings { get; }

    public EtcdClient Client { get; }

    public CallBudget Budget => _endpoint.Budget;

    public string Url => $"http://127.0.0.1:{Settings.Etcd.Port}";

    public static async Task<DirectoryNode> StartAsync(string directory, string settings = "")
    {
        var ports = Ports.Take(2);
        var node = new DirectoryNode(NodeSettings.Load(NodeSettings.Parse($$"""
            recoverkv {
              node = a
              members = ["a@127.0.0.1:{{ports[0]}}"]
              data = "{{directory.Replace('\\', '/')}}/a"
              durability = os
              etcd { enabled = on, port = {{ports[1]}} }
              {{settings}}
            }
            """)));
        var own = node._nodes.StoreOf(node.Settings);
        node._endpoint = await EtcdEndpoint.StartAsync(own, _ => { });
        own.Attach(await node._nodes.StartAsync(node.Settings));
        await node.Client.WaitUntilReadyAsync();
        return node;
    }

    /// <summary>All keys of a server, with all their fields.</summary>
    public static Task<RangeResponse> AllAsync(EtcdClient client) =>
        client.RangeAsync(new() { Key = EtcdClient.B("\0"), RangeEnd = EtcdClient.B("\0") });

    public async ValueTask DisposeAsync()
    {
        Client.Dispose();
        await _endpoint.DisposeAsync();
        await _nodes.DisposeAsync();
    }
}
