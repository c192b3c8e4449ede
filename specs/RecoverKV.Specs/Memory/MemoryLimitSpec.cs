using System.Diagnostics;
using Grpc.Core;
using RecoverKV.Actors.Logs;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Specs.Etcd;
using Xunit.Abstractions;
using Api = RecoverKV.Server.Etcd.Api;

namespace RecoverKV.Specs.Memory;

/// <summary>Real nodes with data nearly up to the quota, under loads that exceed their memory. The resident memory is
/// compared with the limit, because .NET enforces that only for its heap.</summary>
[Collection(nameof(ProcessWide))]
public sealed class MemoryLimitSpec(ITestOutputHelper output)
{
    private const int ValueBytes = 100_000;

    // The eight lists end together, after 6 GB on nodes of 2 GiB, and share the CPUs with all other loads.
    private static readonly TimeSpan StallLimit = TimeSpan.FromMinutes(4);

    [LinuxFact]
    [Trait(Tier.Name, Tier.Slow)]
    public async Task A_node_of_512_MiB_outlives_large_puts_and_lists()
    {
        await using var cluster = new LimitedCluster(1, 512, output);
        await using var client = await FillAsync(cluster, 512);

        await LoadAsync(cluster.Ports[0], ["puts", "lists"], seconds: 6);

        await client.PutAsync("after", "load");
        Assert.InRange(cluster.PeakMiB(), 0, 512);
    }

    [LinuxFact]
    [Trait(Tier.Name, Tier.Full)]
    public Task Three_nodes_of_512_MiB_keep_their_sequencer_and_a_lease_under_every_load() => RunAllAsync(512);

    [LinuxFact]
    [Trait(Tier.Name, Tier.Full)]
    public Task Three_nodes_of_2_GiB_keep_their_sequencer_and_a_lease_under_every_load() => RunAllAsync(2048);

    // It leaves room for the large values that the loads write, and for their writes in flight.
    private static async Task<RecoverKvClient> FillAsync(LimitedCluster cluster, int limitMiB)
    {
        await cluster.WaitUntilReadyAsync();
        var address = $"127.0.0.1:{cluster.Ports[0]}";
        await using (var client = await RecoverKvClient.ConnectAsync(address))
        {
            var (value, keys) = (new byte[ValueBytes], ((limitMiB - 128) * 2L / 5 - 24) * 1024 * 1024 / ValueBytes);
            await Parallel.ForAsync(0, keys, async (i, end) => await client.PutAsync($"data/{i}", value, end));
            await client.AddUserAsync("root", "root");
            await client.AddRoleAsync("root");
            await client.GrantRoleAsync("root", "root");
            await client.EnableAuthAsync();
        }

        return await RecoverKvClient.ConnectAsync(address, GreedyClient.AsRoot);
    }

    // With the default tolerated-delay, the loaded node may fall behind outside the in-sync set. It then fails a
    // keep-alive after 3 s, and the lease must survive at the next node, where etcd's clients would continue.
    private async Task KeepAliveAsync(int[] ports, int node, CancellationToken end)
    {
        using var first = new EtcdClient(ports[node % 3] + 1) { Limit = TimeSpan.FromMinutes(10) };
        var token = await first.LoginAsync("root", "root");
        var request = new Api.LeaseKeepAliveRequest { ID = await first.With(token).GrantAsync(5) };
        for (var last = node + (LimitedCluster.HasDefaultDelay ? 10 : 0); ; node++)
        {
            using var etcd = new EtcdClient(ports[node % 3] + 1) { Limit = first.Limit };
            using var stream = etcd.With(token).Stream<Api.LeaseKeepAliveResponse>("etcdserverpb.Lease/LeaseKeepAlive");
            try
            {
                while (true)
                {
                    var isLast = end.IsCancellationRequested;
                    Assert.Equal(5, (await stream.AskAsync(request)).TTL);
                    if (isLast) return;
                    await Task.Delay(1000, CancellationToken.None);
                }
            }
            catch (RpcException e) when (e.StatusCode == StatusCode.Unavailable && node < last)
            {
                output.WriteLine($"the keep-alives move to the next node: {e.Status.Detail}");
            }
        }
    }

    // No election, and no replica dropped. With the default tolerated-delay, the loaded node rightly hands over and
    // leaves the in-sync set, but still no sequencer may fail.
    private static void AssertSameRoles(string[] started, string[] loaded)
    {
        static IEnumerable<string> Roles(string[] log) => log
            .Where(line => line.Contains(nameof(LogEvents.ViewAccepted), StringComparison.Ordinal))
            .Select(line => line[line.IndexOf('(')..line.IndexOf(", from uid", StringComparison.Ordinal)]);

        var roles = Roles(started).Last();
        if (!LimitedCluster.HasDefaultDelay) Assert.All(Roles(loaded), later => Assert.Equal(roles, later));
        string[] elections =
        [
            nameof(LogEvents.SequencerSteppingDown), nameof(LogEvents.SequencerFailed),
            nameof(LogEvents.CampaignAbandoned), nameof(LogEvents.ReplicaStarted),
        ];
        Assert.DoesNotContain(loaded, line => elections.Any(line.Contains));
    }

    private async Task RunAllAsync(int limitMiB)
    {
        await using var cluster = new LimitedCluster(3, limitMiB, output);
        await using var client = await FillAsync(cluster, limitMiB);
        string[] all = [.. new GreedyClient(0, "").Loads.Keys];
        string[][] rounds = [.. all.Select(load => new[] { load }), all, all];
        var started = cluster.Log.ToArray();
        foreach (var (round, loads) in rounds.Index())
        {
            var port = cluster.Ports[round % 3];
            using var end = new CancellationTokenSource();
            var lease = KeepAliveAsync(cluster.Ports, round, end.Token);
            await LoadAsync(port, loads, seconds: loads.Length == 1 ? 7 : 15);
            await end.CancelAsync();

            output.WriteLine($"peak: {cluster.PeakMiB()} MiB");
            await lease;
            AssertSameRoles(started, [.. cluster.Log.Skip(started.Length)]);
        }

        await client.PutAsync("after", "load");
        await Poll.UntilAsync(
            () => client.GetStatusAsync(), status => status.Nodes.Count(node => node.Mode == NodeMode.Alive) == 3,
            StallLimit);
        Assert.InRange(cluster.PeakMiB(), 0, limitMiB);
    }

    // The time counts from when each load has had a call served. Among many loads, a refusal counts too.
    private async Task LoadAsync(int port, string[] loads, int seconds)
    {
        using var etcd = new EtcdClient(port + 1);
        var greedy = new GreedyClient(port, await etcd.LoginAsync("root", "root"));
        using var end = new CancellationTokenSource();
        var elapsed = Stopwatch.StartNew();
        var running = Task.WhenAll(loads.Select(load => greedy.Loads[load](end.Token)));
        bool HasBegun(string load) => greedy.Outcomes.Keys.Any(outcome => outcome.Load == load
            && (outcome.Kind == OutcomeKind.Served || outcome.Kind == OutcomeKind.Refused && loads.Length > 2));
        try
        {
            await Poll.UntilAsync(
                () => Task.FromResult(loads.FirstOrDefault(load => !HasBegun(load))),
                unserved => unserved is null, StallLimit);
            output.WriteLine($"every load had a response after {elapsed.Elapsed.TotalSeconds:F0} s");
            await Task.Delay(TimeSpan.FromSeconds(seconds));
        }
        finally
        {
            await end.CancelAsync();
            await running;
            foreach (var (outcome, count) in greedy.Outcomes.OrderBy(pair => pair.Key.Load, StringComparer.Ordinal))
                output.WriteLine($"{count,8} {outcome.Load}: {outcome.Kind} {outcome.Text}");
        }

        Assert.DoesNotContain(greedy.Outcomes.Keys, outcome => outcome.Kind == OutcomeKind.Undocumented);
    }
}
