using System.Diagnostics.Metrics;
using RecoverKV.Actors;
using RecoverKV.Actors.Configuration;
using RecoverKV.Client.Contracts;
using RecoverKV.Host;
using RecoverKV.Server.Http;
using RecoverKV.Server.Monitoring;
using RecoverKV.Server.Store;
using RecoverKV.Specs.Network;

namespace RecoverKV.Specs.Monitoring;

/// <summary>The node <c>a</c> in this process, with its HTTP port. The port is open before the node starts.</summary>
internal sealed class ProbedNode : IAsyncDisposable
{
    private readonly RunningNodes _nodes = new();
    private readonly int[] _ports = Ports.Take(3);
    private readonly Meter _meter = new(MetricsExport.MeterName);
    private readonly (bool HasPeer, string Settings) _options;
    private readonly NodeStore _own;
    private readonly MetricsExport _export;
    private HttpEndpoint? _endpoint;

    private ProbedNode(bool hasPeer, string settings)
    {
        _options = (hasPeer, settings);
        _own = _nodes.StoreOf(SettingsOf("a"));
        _export = new MetricsExport(_own, _meter);
    }

    public int Port => _ports[0];

    public int HttpPortNumber => _ports[2];

    /// <summary>Opens the HTTP port of a node that is alone in its cluster, or has the peer <c>b</c>.</summary>
    public static async Task<ProbedNode> OpenAsync(bool hasPeer = false, string settings = "")
    {
        var node = new ProbedNode(hasPeer, settings);
        node._endpoint = await HttpEndpoint.StartAsync(node._own, _ => { }, node._export);
        return node;
    }

    public async Task StartAsync() => _own.Attach(await _nodes.StartAsync(_own.Settings));

    public Task<RecoverKvNode> StartPeerAsync() => RecoverKvNode.StartAsync(SettingsOf("b"));

    /// <summary>Blocks the replica's executor until a task completes.</summary>
    public async Task BlockAsync(Task until)
    {
        var blocked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var connection = _own.Current!.Connect(
            Principal.Anonymous,
            _ =>
            {
                blocked.SetResult();
                until.Wait(Poll.Limit);
            },
            static () => true);
        _ = Task.Run(() => connection.Send(new NodeStatusRequest(1)));
        await blocked.Task.WaitAsync(Poll.Limit);
    }

    public async ValueTask DisposeAsync()
    {
        if (_endpoint is not null) await _endpoint.DisposeAsync();
        _export.Dispose();
        _meter.Dispose();
        await _nodes.DisposeAsync();
    }

    private NodeSettings SettingsOf(string node) => NodeSettings.Load(NodeSettings.Parse($$"""
        recoverkv {
          node = {{node}}
          members = ["a@127.0.0.1:{{Port}}"{{(_options.HasPeer ? $", \"b@127.0.0.1:{_ports[1]}\"" : "")}}]
          data = "{{_nodes.Folder.File(node).Replace('\\', '/')}}"
          durability = os
          http { enabled = on, port = {{HttpPortNumber}} }
          {{_options.Settings}}
        }
        """));
}
