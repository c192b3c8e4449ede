using System.Diagnostics;
using Grpc.Core;
using RecoverKV.Chaos.S3;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Specs.Archive;
using RecoverKV.Specs.Soak;
using Xunit.Abstractions;
using static System.TimeSpan;

namespace RecoverKV.Specs.Overload;

/// <summary>Overloads three nodes in six ways, one right after the recovery from the other. One node is restarted in
/// the middle of each. All are compared with the level before the first, so what they leave behind adds up.</summary>
[Trait(Tier.Name, Tier.Full)]
[Collection(nameof(ProcessWide))]
public sealed class OverloadRecoverySpec(S3Server s3, ITestOutputHelper output) : IClassFixture<S3Server>
{
    private const int Spaces = 40;
    private static readonly TimeSpan Half = FromSeconds(10), Recovery = FromSeconds(90), Settling = FromSeconds(40);

    private readonly List<Tenant> _tenants = [];

    [Fact]
    public async Task CPU_time_memory_and_latency_return_to_their_level_after_each_overload()
    {
        using var archive = new TestArchive($"http://127.0.0.1:{await s3.Port}");
        await using var cluster = new SoakCluster(archive, output);
        await cluster.StartAsync();
        try
        {
            for (var i = 0; i < Spaces; i++) _tenants.Add(await Tenant.CreateAsync(cluster, $"tenant-{i}"));
            using var floods = new Floods(cluster, _tenants);
            await floods.PrepareAsync();
            await Task.Delay(Settling);
            var level = await Reading.TakeAsync(cluster);
            output.WriteLine($"== level: {level}; limit: {level.Limit}");

            var lasting = new List<string>();
            foreach (var (round, flood) in floods.All.Index())
            {
                var clock = await OverloadAsync(cluster, flood, round, level.Limit);
                if (!await RecoversAsync(cluster, clock, level.Limit)) lasting.Add(flood.Name);
                await Task.WhenAll(_tenants.Select(tenant => tenant.VerifyAsync()));
                cluster.AssertNoFaults();
            }

            Assert.Empty(lasting);
        }
        finally
        {
            await Task.WhenAll(_tenants.Select(tenant => tenant.DisposeAsync().AsTask()));
        }
    }

    // Returns a clock that runs from the start of the last call.
    private async Task<Stopwatch> OverloadAsync(SoakCluster cluster, Flood flood, int round, Reading limit)
    {
        using var stop = new CancellationTokenSource();
        var calls = flood.RunAsync(stop.Token);
        try
        {
            var millicores = await Reading.MillicoresAsync(cluster, Half);
            output.WriteLine($"== {flood.Name}: {millicores:F0} millicores");
            Assert.True(millicores > limit.Millicores, $"{flood.Name} did not load the nodes");
            var node = cluster.Nodes[round % cluster.Nodes.Length];
            await (round % 2 == 0 ? node.KillAsync() : node.StopAsync());
            cluster.AssertNoFaults();
            node.StartCurrent();
            await Task.Delay(Half);
        }
        finally
        {
            await stop.CancelAsync();
        }

        var (clock, outcomes) = (Stopwatch.StartNew(), await calls);
        output.WriteLine($"==   calls: {string.Join(", ", outcomes)}");
        Assert.Contains(Flood.Served, outcomes.Keys);
        return clock;
    }

    private async Task<bool> RecoversAsync(SoakCluster cluster, Stopwatch clock, Reading limit)
    {
        while (clock.Elapsed < Recovery)
        {
            try
            {
                var (reading, isWhole) = (await Reading.TakeAsync(cluster), await IsWholeAsync(cluster.Admin));
                output.WriteLine($"==   {clock.Elapsed.TotalSeconds:F0} s: {reading}; all in-sync: {isWhole}");
                if (isWhole && reading.IsWithin(limit)) return clock.Elapsed <= Recovery;
            }
            catch (RpcException e)
            {
                output.WriteLine($"==   {clock.Elapsed.TotalSeconds:F0} s: {e.Status.Detail}");
            }
        }

        return false;
    }

    private static async Task<bool> IsWholeAsync(RecoverKvClient admin) =>
        (await admin.GetStatusAsync()).Nodes.All(node => node.Mode == NodeMode.Alive)
        && (await admin.ListSpacesAsync()).All(space => space.State == SpaceState.Ready);
}
