using Grpc.Core;
using RecoverKV.Chaos.Cluster;
using RecoverKV.Server.Etcd.Api;
using RecoverKV.Specs.Etcd;
using RecoverKV.Specs.Host;
using RecoverKV.Specs.Native;

namespace RecoverKV.Specs.Fronts;

/// <summary>R5: three processes in the default read mode, of which one is paused with all its clocks.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class PausedMachineSpec : IAsyncLifetime
{
    private readonly SelfTestNode[] _nodes = [.. "abc".Select(n => new SelfTestNode(TestedProgram.Command, $"{n}"))];

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(_nodes.Select(node => node.DisposeAsync().AsTask()));

    [ProgramFact("cc", "apt-get install gcc")]
    public async Task A_linearizable_read_returns_no_value_that_was_overwritten_during_the_pause()
    {
        using var folder = new TemporaryFolder();
        var (paused, clocks) = (_nodes[2], new PausableClocks(folder.File("hidden")));
        var library = await PausableClocks.CompileAsync(folder.Path);
        Assert.NotNull(library);
        paused.Prepare = start =>
        {
            start.Environment["LD_PRELOAD"] = library;
            clocks.Prepare(start);
        };
        // With read-mode = lease, this would give each node a read lease that outlasts the next steps.
        var settings = SelfTestNode.Members(_nodes) + ", lease = 3s, tolerated-delay = 1s, chaos = on";
        await Task.WhenAll(_nodes.Select(node => node.StartAsync(settings)));
        await using var client = await _nodes[0].ConnectAsync();
        using var reader = new EtcdClient(paused.EtcdPort);
        await client.PutAsync("k", "old");
        await Poll.UntilAsync(
            () => CommandRun.OfAsync(["sequencer", "move", paused.Name, "--contact", _nodes[0].Endpoint]),
            run => run.Code == 0);
        // The first round warms the node up.
        for (var round = 0; round < 2; round++)
            await Poll.UntilAsync(() => ReadAllAsync(reader), values => values is ["old", "old"]);

        // Otherwise the reads would race the peers' messages about the new view.
        await client.PartitionAsync(paused.Name, []);
        clocks.Pause(paused.Pid);
        await client.PutAsync("k", "new");
        clocks.Continue(paused.Pid);

        Assert.All(await ReadAllAsync(reader), Assert.Null);
        await client.PartitionAsync(paused.Name, null);
        await Poll.UntilAsync(() => ReadAllAsync(reader), values => values is ["new", "new"]);
        using var response = await reader.Http.GetAsync("/version");
        Assert.True(DateTimeOffset.UtcNow - response.Headers.Date >= clocks.Hidden, "the node's clocks did not stop");
    }

    private static Task<string?[]> ReadAllAsync(EtcdClient etcd) =>
        Task.WhenAll(ReadAsync(etcd, inTransaction: false), ReadAsync(etcd, inTransaction: true));

    // Null if the node refuses.
    private static async Task<string?> ReadAsync(EtcdClient etcd, bool inTransaction)
    {
        var request = new RangeRequest { Key = EtcdClient.B("k") };
        try
        {
            var range = inTransaction
                ? (await etcd.TxnAsync(new RequestOp { RequestRange = request })).Responses[0].ResponseRange
                : await etcd.RangeAsync(request);
            return Assert.Single(range.Kvs).Value.ToStringUtf8();
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.Unavailable)
        {
            return null;
        }
    }
}
