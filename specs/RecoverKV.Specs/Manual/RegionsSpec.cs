using System.Diagnostics;
using RecoverKV.Specs.Etcd;
using Xunit.Abstractions;

namespace RecoverKV.Specs.Manual;

/// <summary>Runs the example of <c>docs/operate/regions.md</c>, with its settings and round trips.</summary>
[Trait(Tier.Name, Tier.Full)]
public sealed class RegionsSpec(ITestOutputHelper output) : IAsyncLifetime
{
    // What the nodes and the relays may add to the fastest call. It is less than the shortest round trip.
    private const double OverheadMilliseconds = 18;

    private static readonly Page Example = Page.Read("operate/regions.md").Section("An example");

    private static readonly double[] RoundTrips =
        Example.Numbers(@"(\d+) ms between `east` and `central`, and (\d+) ms between either and `west`");

    private readonly SlowCluster _cluster = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [LinuxFact]
    public async Task The_distant_node_gives_up_the_lead_leaves_the_in_sync_set_and_still_counts_for_the_quorum()
    {
        await StartAsync();
        await MoveSequencerAsync("west");

        _cluster.RoundTrip = RoundTrip;

        await _cluster.UntilStatusAsync("(east|central) .* ALIVE .* sequencer");
        await _cluster.UntilStatusAsync($"west .* {Example.Find("`status` shows it as ([A-Z]+)")[0]} ");
        await MoveSequencerAsync("east");
        await AssertTimesAsync("All regions run");
        await Poll.UntilAsync(() => FastestAsync(() => GetAsync("west", isStale: true)), ms => ms < RoundTrips[0]);

        await _cluster["central"].Process.KillAsync();
        await _cluster.UntilStatusAsync("west .* ALIVE ");
        await MoveSequencerAsync("east");
        await AssertTimesAsync("`central` is lost");

        _cluster["central"].Process.Start();
        await _cluster.UntilStatusAsync("central .* ALIVE ");
        await _cluster["east"].Etcd.PutAsync("last", "from east");
        await _cluster["east"].Process.KillAsync();
        await _cluster.UntilStatusAsync("(central|west) .* ALIVE .* sequencer");
        Assert.Equal("from east\n", await _cluster.Machine.RunAsync("recoverkv get last --timeout 60"));
    }

    [LinuxFact]
    public async Task A_higher_tolerated_delay_keeps_the_distant_node_in_sync()
    {
        var setting = Example.Find("`(tolerated-delay = .*?)`")[0];
        _cluster.RoundTrip = RoundTrip;
        await StartAsync(setting);
        await MoveSequencerAsync("east");

        // By then it would have left.
        await Task.Delay(TimeSpan.FromSeconds(12));

        await AssertTimesAsync($"`{setting}`");
    }

    private static double RoundTrip(string from, string to) => RoundTrips[from == "west" || to == "west" ? 1 : 0];

    private static async Task<double> FastestAsync(Func<Task> call)
    {
        var fastest = double.MaxValue;
        for (var i = 0; i < 5; i++)
        {
            var clock = Stopwatch.StartNew();
            await call();
            fastest = Math.Min(fastest, clock.Elapsed.TotalMilliseconds);
        }

        return fastest;
    }

    // The page's times are those of the network, so no write waits for the disk.
    private Task StartAsync(string setting = "") => _cluster.StartAsync(["east", "central", "west"], name => $$"""
        {{Example.Block("hocon").Replace("zone = east", $"zone = {name}", StringComparison.Ordinal)}}
        recoverkv {
          durability = os
          {{setting}}
        }
        """);

    private async Task MoveSequencerAsync(string node)
    {
        await _cluster.UntilStatusAsync($"{node} .* ALIVE ");
        await _cluster.Machine.RunAsync($"{Example.Find("`(recoverkv sequencer move) east`")[0]} {node} --timeout 60");
    }

    private async Task GetAsync(string node, bool isStale = false) =>
        await _cluster[node].Etcd.RangeAsync(new() { Key = EtcdClient.B("key"), Serializable = isStale });

    private async Task AssertTimesAsync(string situation)
    {
        foreach (var row in Example.Rows(situation))
        {
            var node = row[1].Trim('`');
            await AssertTimeAsync($"{situation}, write in {node}", row[2], () => _cluster[node].Etcd.PutAsync("key"));
            await AssertTimeAsync($"{situation}, read in {node}", row[3], () => GetAsync(node));
        }
    }

    // A busy machine only adds time, so the calls are repeated until they are fast enough.
    private async Task AssertTimeAsync(string what, string figure, Func<Task> call)
    {
        var expected = Page.Number(figure);
        var measured = await Poll.UntilAsync(
            () => FastestAsync(call), ms => ms < expected + OverheadMilliseconds, what: $"{what}: {figure} ms");
        output.WriteLine($"{what}: {measured:0.0} ms");
        Assert.True(measured >= expected, $"{what}: expected {figure} ms, got {measured:0.0} ms");
    }
}
