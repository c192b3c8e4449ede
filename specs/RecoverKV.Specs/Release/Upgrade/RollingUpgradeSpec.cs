using System.Security.Cryptography;
using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Specs.Etcd;
using RecoverKV.Specs.Etcd.Auth;
using RecoverKV.Specs.Host;
using RecoverKV.Specs.Monitoring;
using RecoverKV.Specs.Network;
using Xunit.Abstractions;

namespace RecoverKV.Specs.Release;

/// <summary>The procedures of <c>docs/operate/upgrading.md</c> on real processes, while an application of the earlier release
/// keeps its one client busy.</summary>
[Trait(Tier.Name, Tier.Full)]
[Collection(nameof(EarlierRelease))]
public sealed class RollingUpgradeSpec(ITestOutputHelper output) : IAsyncLifetime, IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly List<ReleasedApplication> _applications = [];
    private readonly List<RecoverKvClient> _spaces = [];
    private readonly List<int> _spacePorts = [];
    private readonly Dictionary<(UpgradedNode Node, int Port), EtcdApplication> _etcdApplications = [];
    private UpgradedNode[] _nodes = [];
    private List<UpgradedNode> _members = [];
    private EarlierRelease _release = null!;
    private UpgradedNode? _spare;
    private RecoverKvClient _client = null!;
    private string[] _login = [];

    public Task InitializeAsync() => Task.CompletedTask;

    [EarlierReleaseFact]
    public async Task A_pool_is_upgraded_and_rolled_back_with_its_key_spaces_under_load_without_a_failed_call()
    {
        await StartClusterAsync();
        await EnableAuthAsync();
        await StartApplicationAsync();
        await StartSpaceAsync("older");
        _spare = await StartSpareAsync();
        var (first, second, last) = (_members[0], _members[1], _members[2]);

        // A new spare and a new follower work with old sequencers.
        await MoveSequencerAsync(last);
        await RestartSpareAsync(upgrade: true);
        await RestartAsync(first, upgrade: true);
        await AssertSharesAccessAsync(last);
        await RestartSpareAsync(upgrade: false);

        // A new controller creates a space on old nodes. The old release refuses the checkpoints of the new one.
        await MoveSequencerAsync(first);
        await StartSpaceAsync("newer");
        await AssertSharesAccessAsync(first);
        foreach (var client in _spaces.Prepend(_client)) await client.CheckpointAsync(first.Name);
        await AssertEarlierReleaseRefusesAsync(first);

        // A new node gets the catalogue and all replicas from old nodes.
        await RestartWithoutDataAsync(first, upgrade: true);
        await RestartAsync(second, upgrade: true);
        await MoveSequencerAsync(last);

        // An old and a new node are the only quorum of every space.
        await MoveSequencerAsync(second);
        await FinishEtcdAtAsync(second);
        await second.KillAsync();
        await ProgressAsync();
        second.StartCurrent();
        await SettleAsync();

        // An old node gets them from new ones.
        await RestartWithoutDataAsync(last, upgrade: false);
        await RestartAsync(last, upgrade: true);
        await RestartSpareAsync(upgrade: true);

        // The whole pool goes back, and forward again. Each time, the first node follows sequencers of the other
        // release in every space. Only the spare has written no checkpoint, so it goes back with its data.
        foreach (var node in _members) await RestartWithoutDataAsync(node, upgrade: false);
        await RestartSpareAsync(upgrade: false);
        foreach (var node in _members) await RestartAsync(node, upgrade: true);
        await RestartSpareAsync(upgrade: true);

        await AssertServesSpacesAsync();
        await FinishAsync();
    }

    public async Task DisposeAsync()
    {
        foreach (var application in _applications) application.Dispose();
        foreach (var space in _spaces) await space.DisposeAsync();
        if (_client is not null) await _client.DisposeAsync();
        foreach (var node in _nodes) await node.DisposeAsync();
    }

    public void Dispose() => _folder.Dispose();

    private async Task StartClusterAsync()
    {
        _release = await EarlierRelease.BuildAsync(_folder);
        var ports = Ports.Take(8);
        _nodes = [.. ports[..4].Select((p, i) => new UpgradedNode($"n{i + 1}", p, ports[4 + i], _folder, output))];
        _members = [.. _nodes[..3]];
        foreach (var node in _members)
        {
            node.Configure(_members, $"etcd.space-port-offset = {OffsetOf(node)}");
            Start(node, upgrade: false);
        }

        _client = await RunningNodes.ConnectAsync(ports[..3]);
        await UntilAliveAsync();
        await WriteManyKeysAsync();
    }

    private async Task RestartSpareAsync(bool upgrade)
    {
        await FinishEtcdAtAsync(_spare!);
        await _spare!.StopAsync();
        Start(_spare, upgrade);
        if (upgrade) await Poll.UntilAsync(() => RunAsync($"status {_spare.Name}"), run => run.Code == 0);
        await SettleAsync();
        Assert.Equal("kept", (await RunAsync("get key --space spared")).Output.Trim());
    }

    private Task StartApplicationAsync(string? space = null)
    {
        _applications.Add(new ReleasedApplication(_release, _members.Select(node => node.Address), space));
        return ProgressAsync();
    }

    private async Task StartSpaceAsync(string space)
    {
        _spacePorts.Add(Ports.Next(10));
        await _client.CreateSpaceAsync(
            space, new() { QuotaBytes = 64 << 20, EtcdPort = _spacePorts[^1] }, new("app", "app-password"));
        _spaces.Add(await RecoverKvClient.ConnectAsync(
            _members.Select(node => node.Address), LoginOf("app") with { Space = space }));
        await UntilAliveAsync();
        await StartApplicationAsync(space);
    }

    // One space fills it, so that those of the applications stay on the members.
    private async Task<UpgradedNode> StartSpareAsync()
    {
        var spare = _nodes[3];
        spare.ConfigureToJoin(
            _members[0], "--spare", "--set", "recoverkv.memory-limit=1GiB",
            "--set", $"recoverkv.etcd.space-port-offset={OffsetOf(spare)}");
        Start(spare, upgrade: false);
        await Poll.UntilAsync(() => _client.ListPoolNodesAsync(), nodes => nodes is [_, _, _, { Problem: null }]);
        var free = (await _client.ListPoolNodesAsync())[3].CapacityBytes;
        var space = await _client.CreateSpaceAsync(
            "spared", new() { QuotaBytes = free - (32 << 20), Replicas = 1 }, new("root", "root-password"));
        if (space.Replicas[0].Node != spare.Name)
            await SucceedsAsync($"space move spared {space.Replicas[0].Node} {spare.Name}");
        await Poll.UntilAsync(() => _members.TrueForAll(
            node => Directory.GetDirectories(Path.Combine(node.Data, "spaces"), "spared.*").Length == 0));
        await SucceedsAsync("put key kept --space spared");
        return spare;
    }

    private static RecoverKvClientOptions LoginOf(string user) =>
        new() { User = user, Password = $"{user}-password", Deadline = Poll.Limit, ConnectTimeout = Poll.Limit };

    private Task ProgressAsync() => Task.WhenAll(_applications.Select(application => application.ProgressAsync()));

    private async Task FinishAsync()
    {
        foreach (var node in _members) await FinishEtcdAtAsync(node);
        foreach (var keys in await Task.WhenAll(_applications.Select(application => application.FinishAsync())))
            output.WriteLine($"An application read back {keys} keys.");
        await UntilInEverySpaceAsync(nodes => nodes.DistinctBy(n => (n.AppliedUid, n.Digest)).Count() == 1);
    }

    private async Task EnableAuthAsync()
    {
        await _client.AddUserAsync("root", "root-password");
        await _client.GrantRoleAsync("root", "root");
        await _client.AddUserAsync("app", "app-password");
        await _client.AddRoleAsync("app");
        await _client.GrantRoleAsync("app", "app");
        foreach (var prefix in new[] { "leased", "load/", "count/", "etcd/" })
            await _client.GrantPermissionAsync("app", PermissionType.ReadWrite, KeyRange.Prefix(prefix));
        await _client.EnableAuthAsync();

        await _client.DisposeAsync();
        _client = await RecoverKvClient.ConnectAsync(_members.Select(node => node.Address), LoginOf("root"));
        await File.WriteAllTextAsync(_folder.File("password"), "root-password");
        _login = ["--user", "root", "--password-file", _folder.File("password")];
        // From here on, users reach a node without data by a state transfer too.
        foreach (var node in _members) await _client.CheckpointAsync(node.Name);
    }

    // Every node accepts the token that one has issued, and enforces the permissions of its user.
    private async Task AssertSharesAccessAsync(UpgradedNode issuer)
    {
        using var login = new EtcdClient(issuer.EtcdPort);
        var token = await login.LoginAsync("app", "app-password");
        foreach (var node in _members)
        {
            using var etcd = new EtcdClient(node.EtcdPort);
            await etcd.With(token).PutAsync("etcd/allowed");
            await SecuredEtcdNode.AssertDeniedAsync(() => etcd.With(token).PutAsync("many/0"));
            await SecuredEtcdNode.AssertDeniedAsync(
                () => etcd.With(token).RangeAsync(new() { Key = EtcdClient.B("many/0") }));
        }
    }

    private async Task AssertServesSpacesAsync()
    {
        await _client.CreateSpaceAsync("tenant", new() { QuotaBytes = 16 << 20 }, new("root", "root-password"));
        await SucceedsAsync("put stray 1 --space tenant");
        await SucceedsAsync("get stray --space tenant");
        Assert.Null((await _client.GetManyAsync(["stray"]))[0].Version);
    }

    private async Task MoveSequencerAsync(UpgradedNode node)
    {
        await SucceedsAsync($"sequencer move {node.Name}");
        await SettleAsync();
        Assert.Equal(node, await SequencerAsync());
    }

    private async Task WriteManyKeysAsync()
    {
        foreach (var keys in Enumerable.Range(0, 100_001).Chunk(1000))
            await _client.WriteAsync([.. keys.Select(Put)]);
        // From here on, a node without data needs a state transfer.
        foreach (var node in _members) await _client.CheckpointAsync(node.Name);

        static WriteOperation Put(int key) => new(OperationKind.Put, $"many/{key}", default);
    }

    private async Task RestartAsync(UpgradedNode node, bool upgrade)
    {
        // A replica that discards its data gets a new incarnation.
        var files = Directory.GetFiles(node.Data, "identity", SearchOption.AllDirectories);
        Assert.Equal(1 + _spaces.Count, files.Length);
        var identities = Array.ConvertAll(files, File.ReadAllText);
        await FinishEtcdAtAsync(node);
        await node.StopAsync();
        Start(node, upgrade);
        await SettleAsync();
        Assert.Equal(identities, Array.ConvertAll(files, File.ReadAllText));
    }

    // The node then runs this release again, with its data.
    private async Task AssertEarlierReleaseRefusesAsync(UpgradedNode node)
    {
        await FinishEtcdAtAsync(node);
        await node.StopAsync();
        var before = Files();
        Start(node, upgrade: false);

        Assert.NotEqual(0, await node.ExitCodeAsync());

        Assert.Contains(node.Lines, line => line.Contains("format version 7", StringComparison.Ordinal));
        Assert.Equal(before, Files());
        Start(node, upgrade: true);
        await SettleAsync();

        List<(string, string)> Files() =>
        [
            .. Directory.GetFiles(node.Data, "*", SearchOption.AllDirectories).Order()
                .Where(file => Path.GetFileName(file) is "identity" or CheckpointFile.Name)
                .Select(file => (file, Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(file))))),
        ];
    }

    private async Task RestartWithoutDataAsync(UpgradedNode node, bool upgrade)
    {
        await FinishEtcdAtAsync(node);
        await node.StopAsync();
        Directory.Delete(node.Data, recursive: true);
        Start(node, upgrade);
        await SettleAsync();
        Assert.True(node.HasCopiedState, $"{node.Name} caught up without a state transfer.");
    }

    private void Start(UpgradedNode node, bool upgrade)
    {
        output.WriteLine($"Starting {node.Name} with {(upgrade ? "this release" : EarlierRelease.Version)}.");
        if (upgrade) node.StartCurrent();
        else node.StartEarlier(_release);
    }

    private async Task SettleAsync()
    {
        await UntilAliveAsync();
        await ProgressAsync();
        if (_spare is null) return;
        foreach (var node in _members.Append(_spare))
        {
            foreach (var port in _spacePorts.Select(first => first + OffsetOf(node)).Append(node.EtcdPort))
                _etcdApplications[(node, port)] = _etcdApplications.GetValueOrDefault((node, port)) ?? new(port);
        }

        await Task.WhenAll(_etcdApplications.Values.Select(application => application.ProgressAsync()));
    }

    // Calls end with the node that serves them, and the spare may forward its own to any.
    private async Task FinishEtcdAtAsync(UpgradedNode node)
    {
        var ending = _etcdApplications.Keys.Where(key => key.Node == node || key.Node == _spare).ToList();
        await Task.WhenAll(ending.Select(key => _etcdApplications[key].FinishAsync()));
        foreach (var key in ending) _etcdApplications.Remove(key);
    }

    private int OffsetOf(UpgradedNode node) => Array.IndexOf(_nodes, node);

    private Task UntilAliveAsync() => UntilInEverySpaceAsync(
        nodes => nodes.Count == _members.Count && nodes.All(n => n.Mode == NodeMode.Alive
            && _members.Exists(member => member.Name == n.Node && member.ProcessId == n.ProcessId)));

    private async Task UntilInEverySpaceAsync(Func<IReadOnlyList<NodeStatus>, bool> condition)
    {
        foreach (var client in _spaces.Prepend(_client))
            await Poll.UntilAsync(async () => (await client.GetStatusAsync()).Nodes, condition);
    }

    private async Task<UpgradedNode> SequencerAsync()
    {
        var nodes = await Poll.UntilAsync(StatusAsync, all => all.Count(node => node.IsSequencer) == 1);
        return _members.Single(member => member.Name == nodes.Single(node => node.IsSequencer).Node);
    }

    private async Task<IReadOnlyList<NodeStatus>> StatusAsync() => (await _client.GetStatusAsync()).Nodes;

    private async Task SucceedsAsync(string command) => Assert.Equal(0, (await RunAsync(command)).Code);

    private async Task<CommandRun> RunAsync(string command)
    {
        var run = await CommandRun.OfAsync([.. command.Split(' '), .. _login, "--contact", _members[0].Address]);
        output.WriteLine($"$ {command}: {run}");
        return run;
    }
}
