using System.Collections.Concurrent;
using RecoverKV.Client;
using RecoverKV.Specs.Etcd;
using Xunit.Abstractions;

namespace RecoverKV.Specs.Memory;

/// <summary>Overbooked key spaces on a node of 512 MiB, whose buffers add up to several times its heap.</summary>
[Collection(nameof(ProcessWide))]
[Trait(Tier.Name, Tier.Full)]
public sealed class FloodedSpacesSpec(ITestOutputHelper output)
{
    private const int Spaces = 24, Callers = 24;
    private static readonly string Value = new('v', 500_000);

    [LinuxFact]
    public async Task The_node_outlives_a_flood_of_all_its_spaces()
    {
        await using var cluster = new LimitedCluster(1, 512, output, "overbook { memory = 50, disk = 50 }");
        await cluster.WaitUntilReadyAsync();
        var address = $"127.0.0.1:{cluster.Ports[0]}";
        await using var admin = await RecoverKvClient.ConnectAsync(address);
        var ports = Enumerable.Range(0, Spaces).Select(_ => Ports.Next(10)).ToList();
        foreach (var port in ports)
            await admin.CreateSpaceAsync($"s{port}", new() { QuotaBytes = 64 << 20, Replicas = 1, EtcdPort = port });
        var outcomes = new ConcurrentDictionary<Outcome, int>();

        await Task.WhenAll(ports.Select(async port =>
        {
            using var etcd = new EtcdClient(port);
            await using var client = await RecoverKvClient.ConnectAsync(
                address, new() { Space = $"s{port}", Deadline = TimeSpan.FromMinutes(3) });
            await etcd.WaitUntilReadyAsync();
            await client.PutAsync("k", Value);
            await Task.WhenAll(
                FloodAsync("puts", () => etcd.PutAsync("k", Value)),
                FloodAsync("native puts", () => client.PutAsync("k", Value)),
                FloodAsync("native gets", () => client.GetAsync("k")));
            await client.PutAsync("after", "load");
        }));

        foreach (var (outcome, count) in outcomes) output.WriteLine($"{count,8} {outcome}");
        output.WriteLine($"peak: {cluster.PeakMiB()} MiB");
        Assert.DoesNotContain("OutOfMemory", string.Concat(cluster.Log));
        Assert.Equal(3, outcomes.Keys.Count(outcome => outcome.Kind == OutcomeKind.Served));
        Assert.InRange(cluster.PeakMiB(), 0, 512);

        Task FloodAsync(string load, Func<Task> call) => Task.WhenAll(Enumerable.Range(0, Callers).Select(async _ =>
        {
            for (var i = 0; i < 3; i++)
                outcomes.AddOrUpdate(Outcome.Of(load, await Record.ExceptionAsync(call)), 1, (_, count) => count + 1);
        }));
    }
}
