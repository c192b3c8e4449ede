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
    // In each pause, the reads race the peers' messages about the new view.
    private const int Pauses = 4, Readers = 8;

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
        var settings = SelfTestNode.Members(_nodes) + ", tolerated-delay = 1s";
        await Task.WhenAll(_nodes.Select(node => node.StartAsync(settings)));
        await using var writer = await _nodes[0].ConnectAsync();
        using var reader = new EtcdClient(paused.EtcdPort);

        for (var pause = 0; pause < Pauses; pause++)
        {
            await writer.PutAsync("k", "old");
            // The sequencer is in-sync, and with read-mode = lease the reads would give it a lease.
            await Poll.UntilAsync(
                () => CommandRun.OfAsync(["sequencer", "move", paused.Name, "--contact", _nodes[0].Endpoint]),
                run => run.Code == 0);
            for (var round = 0; round < 10; round++)
                await Poll.UntilAsync(() => ReadAllAsync(reader), values => values.All(value => value == "old"));

            clocks.Pause(paused.Pid);
            await writer.PutAsync("k", "new");
            var reads = ReadAllAsync(reader);
            // Time for the requests to reach the paused node's socket.
            await Task.Delay(200);
            clocks.Continue(paused.Pid);

            Assert.DoesNotContain("old", await reads);
            await Poll.UntilAsync(() => ReadAllAsync(reader), values => values.All(value => value == "new"));
        }

        using var response = await reader.Http.GetAsync("/version");
        Assert.True(DateTimeOffset.UtcNow - response.Headers.Date >= clocks.Hidden, "the node's clocks did not stop");
    }

    private static Task<string?[]> ReadAllAsync(EtcdClient etcd) =>
        Task.WhenAll(Enumerable.Range(0, Readers).Select(reader => ReadAsync(etcd, inTransaction: reader % 2 == 1)));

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
