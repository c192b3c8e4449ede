using System.Net;
using System.Net.Http.Json;
using System.Text.Json.Nodes;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Network;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host;
using RecoverKV.Server.Http;
using RecoverKV.Server.Store;
using RecoverKV.Specs.Host;
using RecoverKV.Specs.Network;

namespace RecoverKV.Specs.Http.WebConsole;

/// <summary>A cluster of one node in this process, with two HTTP ports whose consoles are read-write and read-only, and
/// one without a console. The specs of the collection share it, and each uses keys of its own.</summary>
public sealed class ConsoleNode : IAsyncLifetime
{
    private readonly RunningNodes _nodes = new();
    private readonly List<HttpEndpoint> _endpoints = [];
    private readonly int _port = RunningUp.FreePorts();

    /// <summary>A native client, which may write reserved keys.</summary>
    internal RecoverKvClient Client { get; private set; } = null!;

    /// <summary>Further settings, for a spec that has a node of its own.</summary>
    internal string OwnSettings { get; init; } = "";

    internal HttpClient ReadWrite { get; private set; } = null!;

    internal HttpClient ReadOnly { get; private set; } = null!;

    internal HttpClient Off { get; private set; } = null!;

    public async Task InitializeAsync()
    {
        var node = await _nodes.StartAsync(Settings(""));
        ReadWrite = await ServeAsync(_port + 1, "console = read-write, allowed-hosts = [kv.example]");
        ReadOnly = await ServeAsync(_port + 2, "console = read-only");
        Off = await ServeAsync(_port + 3, "");
        var grpc = new Delegation(new Principal(PrincipalKind.GrpcEndpoint), ClusterSecret.ForDelegation(Settings("")));
        Client = await RecoverKvClient.ConnectAsync(
            [$"127.0.0.1:{_port}"], new RecoverKvClientOptions { Delegation = grpc });
        await RunningNodes.UntilAsync(Client, status => status.Mode == NodeMode.Alive);

        async Task<HttpClient> ServeAsync(int port, string settings)
        {
            var own = _nodes.StoreOf(Settings($"http {{ enabled = on, port = {port}, {settings} }}"));
            own.Attach(node);
            _endpoints.Add(await HttpEndpoint.StartAsync(own, _ => { }));
            return new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{port}/") };
        }
    }

    /// <summary>Calls an operation of the read-write console, and expects a status.</summary>
    internal async Task<JsonNode> CallAsync(string operation, object request, HttpStatusCode status = HttpStatusCode.OK)
    {
        using var response = await ReadWrite.PostAsJsonAsync($"console/api/{operation}", request);
        var body = await response.Content.ReadAsStringAsync();
        Assert.True(response.StatusCode == status, $"{response.StatusCode}: {body}");
        return JsonNode.Parse(body)!;
    }

    public async Task DisposeAsync()
    {
        await Client.DisposeAsync();
        foreach (var http in new[] { ReadWrite, ReadOnly, Off }) http.Dispose();
        foreach (var endpoint in _endpoints) await endpoint.DisposeAsync();
        await _nodes.DisposeAsync();
    }

    private NodeSettings Settings(string more) => NodeSettings.Load(NodeSettings.Parse($$"""
        recoverkv {
          node = a
          members = ["a@127.0.0.1:{{_port}}"]
          data = "{{_nodes.Folder.Path.Replace('\\', '/')}}/a"
          durability = os
          {{OwnSettings}}
          {{more}}
        }
        """));
}

[CollectionDefinition(nameof(ConsoleNode))]
public sealed class SharedConsoleNode : ICollectionFixture<ConsoleNode>;

internal static class JsonLists
{
    /// <summary>One field of each object in an array, as text.</summary>
    public static string[] Each(this JsonNode? array, string field) =>
        [.. array!.AsArray().Select(item => item![field]!.ToString())];
}
