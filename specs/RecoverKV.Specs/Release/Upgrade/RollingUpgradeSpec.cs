using Google.Protobuf;
using Grpc.Core;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Specs.Etcd;
using RecoverKV.Specs.Host;
using RecoverKV.Specs.Monitoring;
using RecoverKV.Specs.Network;
using Xunit.Abstractions;
using Api = RecoverKV.Host.Etcd.Api;

namespace RecoverKV.Specs.Release;

/// <summary>The procedures of <c>docs/upgrading.md</c> on real processes, while an application of the earlier release
/// keeps its one client busy.</summary>
[Trait(Tier.Name, Tier.Full)]
public sealed class RollingUpgradeSpec(ITestOutputHelper output) : IAsyncLifetime, IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private UpgradedNode[] _nodes = [];
    private List<UpgradedNode> _members = [];
    private EarlierRelease _release = null!;
    private ReleasedApplication _application = null!;
    private RecoverKvClient _client = null!;

    private UpgradedNode Newcomer => _nodes[3];

    public async Task InitializeAsync()
    {
        _release = await EarlierRelease.BuildAsync(_folder);
        var ports = Ports.Take(8);
        _nodes = [.. ports[..4].Select((p, i) => new UpgradedNode($"n{i + 1}", p, ports[4 + i], _folder, output))];
        _members = [.. _nodes[..3]];
        foreach (var node in _members)
        {
            node.Configure(_members);
            node.StartEarlier(_release);
        }

        _client = await RunningNodes.ConnectAsync(ports[..3]);
    }

    [EarlierReleaseFact]
    public async Task A_cluster_is_upgraded_rolled_back_and_reshaped_under_load_without_a_failed_call()
    {
        await UntilAliveAsync();
        await WriteManyKeysAsync();
        _application = new ReleasedApplication(_release, _members.Select(node => node.Address));
        await _application.ProgressAsync();
        var last = await SequencerAsync();
        var others = _members.Except([last]).ToList();

        await RestartAsync(others[0], upgrade: true);
        await AssertRefusesNewFeaturesAsync(others[0]);
        await RollsBackInPlaceBeforeItsFirstCheckpointAsync(others[0]);

        foreach (var node in others) await RestartAsync(node, upgrade: true);
        // The node that still runs the earlier release hands over when it stops.
        await RestartAsync(last, upgrade: false);
        var upgraded = await SequencerAsync();
        Assert.NotEqual(last, upgraded);
        await AssertRefusesNewFeaturesAsync(upgraded);
        await RollsBackFromItsPeersAfterACheckpointAsync(upgraded);

        await RestartAsync(upgraded, upgrade: true);
        await RestartAsync(last, upgrade: true);
        Assert.True((await CompareManyKeysAsync(last)).Succeeded);
        await SucceedsAsync("limits raise --max-value 1536KiB");
        await ReplacesAnOriginalNodeAsync(await SequencerAsync());

        output.WriteLine($"The application read back {await _application.FinishAsync()} keys.");
        await Poll.UntilAsync(StatusAsync, nodes => nodes.DistinctBy(n => (n.AppliedUid, n.Digest)).Count() == 1);
    }

    public async Task DisposeAsync()
    {
        _application?.Dispose();
        if (_client is not null) await _client.DisposeAsync();
        foreach (var node in _nodes) await node.DisposeAsync();
    }

    public void Dispose() => _folder.Dispose();

    private async Task RollsBackInPlaceBeforeItsFirstCheckpointAsync(UpgradedNode node)
    {
        // A node that discards its data gets a new incarnation.
        var identity = File.ReadAllText(Path.Combine(node.Data, "identity"));
        await RestartAsync(node, upgrade: false);
        Assert.Equal(identity, File.ReadAllText(Path.Combine(node.Data, "identity")));
    }

    private async Task RollsBackFromItsPeersAfterACheckpointAsync(UpgradedNode node)
    {
        await _client.CheckpointAsync(node.Name);
        await node.StopAsync();
        node.StartEarlier(_release);
        Assert.NotEqual(0, await node.ExitCodeAsync());

        Directory.Move(node.Data, $"{node.Data}.upgraded");
        node.StartEarlier(_release);
        await SettleAsync();
    }

    private async Task ReplacesAnOriginalNodeAsync(UpgradedNode original)
    {
        Newcomer.Join(original);
        _members.Add(Newcomer);
        await SettleAsync();

        await SucceedsAsync($"member remove {original.Name}");
        _members.Remove(original);
        await SettleAsync();
        await original.StopAsync();
        await SettleAsync();
    }

    private async Task AssertRefusesNewFeaturesAsync(UpgradedNode upgraded)
    {
        string[] commands =
        [
            $"member add {Newcomer.Name} {Newcomer.Address}",
            $"member remove {upgraded.Name}",
            $"member replace {upgraded.Name} {Newcomer.Name} {Newcomer.Address}",
            "limits raise --max-value 1536KiB",
        ];
        foreach (var command in commands)
        {
            var (code, _, error) = await RunAsync(command);
            Assert.NotEqual(0, code);
            Assert.Contains("upgrade", error, StringComparison.OrdinalIgnoreCase);
        }

        var refusal = await Assert.ThrowsAsync<RpcException>(() => CompareManyKeysAsync(upgraded));
        output.WriteLine(refusal.Status.Detail);
        Assert.Contains("until every node has been upgraded", refusal.Status.Detail, StringComparison.Ordinal);
        await SettleAsync();
    }

    // One more than the earlier release lets a transaction compare.
    private async Task WriteManyKeysAsync()
    {
        foreach (var keys in Enumerable.Range(0, 100_001).Chunk(1000))
            await _client.WriteAsync([.. keys.Select(Put)]);
        // From here on, a node without data needs a state transfer.
        foreach (var node in _members) await _client.CheckpointAsync(node.Name);

        static WriteOperation Put(int key) => new(OperationKind.Put, $"many/{key}", default);
    }

    private static async Task<Api.TxnResponse> CompareManyKeysAsync(UpgradedNode node)
    {
        using var etcd = new EtcdClient(node.EtcdPort);
        var compare = new Api.Compare
        {
            Key = ByteString.CopyFromUtf8("many/"),
            RangeEnd = ByteString.CopyFromUtf8("many0"),
            Version = 1,
        };
        var put = new Api.RequestOp { RequestPut = new() { Key = ByteString.CopyFromUtf8("compared") } };
        return await etcd.CallAsync<Api.TxnResponse>(
            "etcdserverpb.KV/Txn", new Api.TxnRequest { Compare = { compare }, Success = { put } });
    }

    private async Task RestartAsync(UpgradedNode node, bool upgrade)
    {
        output.WriteLine($"Restarting {node.Name} with {(upgrade ? "this release" : EarlierRelease.Commit)}.");
        await node.StopAsync();
        if (upgrade) node.StartCurrent();
        else node.StartEarlier(_release);
        await SettleAsync();
    }

    private async Task SettleAsync()
    {
        await UntilAliveAsync();
        await _application.ProgressAsync();
    }

    private Task<IReadOnlyList<NodeStatus>> UntilAliveAsync() => Poll.UntilAsync(
        StatusAsync,
        nodes => nodes.Count == _members.Count && nodes.All(n => n.Mode == NodeMode.Alive
            && _members.Exists(member => member.Name == n.Node && member.ProcessId == n.ProcessId)));

    private async Task<UpgradedNode> SequencerAsync()
    {
        var nodes = await Poll.UntilAsync(StatusAsync, all => all.Count(node => node.IsSequencer) == 1);
        return _members.Single(member => member.Name == nodes.Single(node => node.IsSequencer).Node);
    }

    private async Task<IReadOnlyList<NodeStatus>> StatusAsync() => (await _client.GetStatusAsync()).Nodes;

    private async Task SucceedsAsync(string command) => Assert.Equal(0, (await RunAsync(command)).Code);

    private async Task<CommandRun> RunAsync(string command)
    {
        var run = await CommandRun.OfAsync([.. command.Split(' '), "--contact", _members[0].Address]);
        output.WriteLine($"$ {command}: {run}");
        return run;
    }
}
