using Microsoft.Extensions.Logging;
using RecoverKV.Client;
using RecoverKV.Server.Testing;
using RecoverKV.Specs.Host;

namespace RecoverKV.Specs.Spaces;

/// <summary>A pool in this process: the members of the default space from node1 on, and then spares.</summary>
internal sealed class TestPool : IAsyncDisposable
{
    public const long MiB = 1024 * 1024;

    private readonly List<RecoverKvClient> _clients = [];
    private readonly TemporaryFolder _folder = new();
    private readonly int _port = Ports.Next(40);
    private readonly Func<string, string> _settings;
    private readonly Dictionary<string, int> _moved = [];
    private readonly int _members;

    private TestPool(int members, Func<string, string> settings, TlsOptions? tls) => (_members, _settings, Options) =
        (members, settings, new() { Tls = tls, Deadline = Poll.Limit / 3, ConnectTimeout = Poll.Limit / 3 });

    public List<RecoverKvTestNode> Nodes { get; } = [];

    public RecoverKvClientOptions Options { get; }

    /// <summary>Receives the log of the nodes that <see cref="RestartAsync"/> starts from now on.</summary>
    public ILoggerFactory? Log { get; set; }

    /// <summary>A client of the default space.</summary>
    public RecoverKvClient Admin => _clients[0];

    public string Endpoints => string.Join(',', Nodes.Select(node => node.Server.Endpoint));

    public RecoverKvTestNode this[string name] => Nodes.Single(node => node.Name == name);

    public static Task<TestPool> StartAsync(int members, int spares = 0, string settings = "") =>
        StartAsync(members, spares, _ => settings);

    /// <summary>The settings of each node go inside its <c>recoverkv</c> block.</summary>
    public static async Task<TestPool> StartAsync(
        int members, int spares, Func<string, string> settings, TlsOptions? tls = null)
    {
        var pool = new TestPool(members, settings, tls);
        await Task.WhenAll(Enumerable.Range(0, members + spares).Select(_ => pool.AddNode().StartAsync()));
        await pool.ConnectAsync(null);
        await pool.UntilAllHaveJoinedAsync();
        return pool;
    }

    public async Task AddSpareAsync()
    {
        await AddNode().StartAsync();
        await UntilAllHaveJoinedAsync();
    }

    /// <summary>The address that a node has at its next <see cref="RestartAsync"/>.</summary>
    public string AddressOf(string node) =>
        $"127.0.0.1:{_moved.GetValueOrDefault(node, _port + int.Parse(node[4..], provider: null) - 1)}";

    /// <summary>Gives a node a new address, or a certain port.</summary>
    public string Move(string node, int? port = null)
    {
        _moved[node] = port ?? Ports.Next();
        return AddressOf(node);
    }

    /// <summary>Starts nodes with their present addresses and settings. The next name in line adds a node.</summary>
    public async Task RestartAsync(params string[] nodes)
    {
        foreach (var i in nodes.Select(node => int.Parse(node[4..], provider: null) - 1))
        {
            if (i == Nodes.Count) AddNode();
            else await Nodes[i].StopAsync();
            Nodes[i] = NewNode(i);
        }

        await Task.WhenAll(nodes.Select(node => this[node].StartAsync()));
    }

    /// <summary>Replaces <see cref="Admin"/>, for a cluster that is new or has moved.</summary>
    public async Task ReconnectAsync() => _clients.Insert(0, await RecoverKvClient.ConnectAsync(
        Nodes.Take(_members).Select(node => node.Server.Endpoint), Options));

    /// <summary>A client that the pool disposes. It starts from one node, or from all.</summary>
    public async Task<RecoverKvClient> ConnectAsync(
        string? space, string? node = null, RecoverKvClientOptions? options = null)
    {
        var client = await RecoverKvClient.ConnectAsync(
            node is null ? Endpoints : this[node].Server.Endpoint, (options ?? Options) with { Space = space });
        _clients.Add(client);
        return client;
    }

    /// <summary>Creates a space of 16 MiB, and connects to it.</summary>
    public async Task<RecoverKvClient> CreateAsync(string space, int? replicas = null, int? etcdPort = null)
    {
        await Admin.CreateSpaceAsync(space, new() { QuotaBytes = 16 * MiB, Replicas = replicas, EtcdPort = etcdPort });
        return await ConnectAsync(space);
    }

    /// <summary>Waits until a space is ready, and returns its nodes, the sequencer first.</summary>
    public async Task<string[]> NodesOfAsync(string space)
    {
        SpaceInfo info = null!;
        await Poll.UntilAsync(
            async () => System.Text.Json.JsonSerializer.Serialize(info = await Admin.GetSpaceAsync(space)),
            _ => info.State == SpaceState.Ready);
        return [.. info.Replicas.OrderBy(replica => !replica.IsSequencer).Select(replica => replica.Node)];
    }

    /// <summary>Waits for a list of spaces. A timeout shows the last one in full.</summary>
    public Task UntilListedAsync(Func<IReadOnlyList<SpaceInfo>, bool> condition)
    {
        IReadOnlyList<SpaceInfo> all = [];
        return Poll.UntilAsync(
            async () => System.Text.Json.JsonSerializer.Serialize(all = await Admin.ListSpacesAsync()),
            _ => condition(all));
    }

    /// <summary>The directories of a node's replicas.</summary>
    public string[] DirectoriesOn(string node) => Directory.GetDirectories(_folder.File(node, "spaces"));

    /// <summary>Erases the only store that is kept for an undo.</summary>
    public async Task EraseKeptAsync()
    {
        var kept = Assert.Single((await Admin.SendAsync(new PoolCommand.List(), default)).Kept!);
        await Admin.SendAsync(new PoolCommand.Delete(kept.Name, Erases: true) { Store = $"{kept.Id}" }, default);
    }

    public Task UntilEmptyAsync(string node) =>
        Poll.UntilAsync(() => Task.FromResult(string.Join(' ', DirectoriesOn(node))), left => left.Length == 0);

    public Task<CommandRun> RunAsync(string line) => CommandRun.OfAsync([.. line.Split(' '), "--contact", Endpoints]);

    public async ValueTask DisposeAsync()
    {
        foreach (var client in _clients) await client.DisposeAsync();
        await Task.WhenAll(Nodes.Select(node => node.EndAsync()));
        _folder.Dispose();
    }

    private Task<IReadOnlyList<PoolNodeInfo>> UntilAllHaveJoinedAsync() => Poll.UntilAsync(
        () => Admin.ListPoolNodesAsync(), nodes => nodes.Count(node => node.Problem is null) == Nodes.Count);

    private RecoverKvTestNode AddNode()
    {
        Nodes.Add(NewNode(Nodes.Count));
        return Nodes[^1];
    }

    private RecoverKvTestNode NewNode(int i)
    {
        var name = $"node{i + 1}";
        var members = Enumerable.Range(1, _members).Select(n => $"\"node{n}@{AddressOf($"node{n}")}\"");
        return new RecoverKvTestNode(Actors.Configuration.NodeSettings.FromText($$"""
            recoverkv {
              node = {{name}}, address = "{{AddressOf(name)}}", members = [{{string.Join(',', members)}}]
              spare = {{i >= _members}}, data = "{{_folder.File(name).Replace('\\', '/')}}"
              secret = "{{Path.GetFileName(_folder.Path)}}"
              durability = os, tolerated-delay = 1s, memory-limit = 1GiB, log-level = ERROR
              etcd { enabled = on, port = {{_port + 10 + i}}, space-port-offset = {{i}}, space-domain = kv.test }
              http.port = {{_port + 20 + i}}, actors.port = {{_port + 30 + i}}
              {{_settings(name)}}
            }
            """) with { LoggerFactory = Log });
    }
}
