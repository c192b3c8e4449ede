using System.Text.RegularExpressions;

namespace RecoverKV.Specs.Manual;

/// <summary>
/// Follows the diagnosis of <c>docs/operate/latency.md</c>. <see cref="RegionsSpec"/> has the distant member, and
/// <see cref="Monitoring.TransferMetricsSpec"/> the state transfer.
/// </summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class SlowWritesSpec : IAsyncLifetime
{
    private static readonly Page Diagnosis = Page.Read("operate/latency.md");
    private static readonly string[] Nodes = ["leader", "fast", "slow"];
    private static readonly TimeSpan SlowSync = TimeSpan.FromMilliseconds(150);

    private readonly SlowCluster _cluster = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [ProgramFact("cc", "apt-get install gcc libc6-dev")]
    public async Task The_commands_and_metrics_show_a_slow_disk_a_single_caller_and_large_values()
    {
        // The slow node stays in-sync, and the sequencer keeps its role, however busy the machine is.
        await _cluster.StartAsync(
            Nodes, _ => "recoverkv { tolerated-delay = 1m, silence-limit = 1m }", hasSlowDisks: true);
        await _cluster.UntilStatusAsync("(?s)( ALIVE .*){3}");
        await _cluster.Machine.RunAsync("recoverkv sequencer move leader --timeout 60");
        await _cluster.UntilStatusAsync("(?s)( ALIVE .*){3}");
        var etcd = _cluster["leader"].Etcd;
        _cluster["slow"].Process.SetDisk(SlowSync);

        var before = await RunCommandsAsync();
        for (var i = 0; i < 5; i++) await etcd.PutAsync("key");
        var alone = await RunCommandsAsync();
        await Task.WhenAll(Enumerable.Range(0, 100).Select(i => etcd.PutAsync($"key{i}")));
        var together = await RunCommandsAsync();

        var write = Diagnosis.Find("If `(recoverkv_.*?)` is low for `(.*?)`");
        var (sync, batch) = (SignOf("A slow disk"), SignOf("One caller"));
        Assert.InRange(Mean(before[0], alone[0], write[0], write[1]), SlowSync.TotalSeconds, double.MaxValue);
        Assert.InRange(Mean(before[2], alone[2], sync), SlowSync.TotalSeconds, double.MaxValue);
        Assert.InRange(Mean(before[1], alone[1], sync), 0, Mean(before[2], alone[2], sync));
        Assert.Equal(1, Mean(before[0], alone[0], batch), tolerance: 0.5);
        Assert.InRange(Mean(alone[0], together[0], batch), 2, 100);

        var sent = Sum(await etcd.Http.GetStringAsync("/metrics"), SignOf("Large values"));
        await etcd.PutAsync("large", new string('v', 1_000_000));
        var metrics = await etcd.Http.GetStringAsync("/metrics");
        Assert.InRange(Sum(metrics, SignOf("Large values")) - sent, 2_000_000, double.MaxValue);
        foreach (var cause in new[] { "A distant member", "Too little CPU time", "A state transfer" })
            Assert.Matches($"\n{SignOf(cause)}(_sum)?[{{ ]", metrics);
    }

    private static string SignOf(string cause) => Regex.Match(Diagnosis.Rows(cause).Single()[1], @"\w+_\w+").Value;

    private static double Sum(string metrics, string name, string label = "") =>
        Regex.Matches(metrics, $@"^{name}\{{.*{label}.*\}} (\S+)", RegexOptions.Multiline)
            .Sum(series => Page.Number(series.Groups[1].Value));

    private static double Mean(string before, string after, string name, string label = "") =>
        (Sum(after, $"{name}_sum", label) - Sum(before, $"{name}_sum", label))
        / (Sum(after, $"{name}_count", label) - Sum(before, $"{name}_count", label));

    // The output for the sequencer, the fast follower and the slow one.
    private Task<string[]> RunCommandsAsync() => Task.WhenAll(Nodes.Select(node => _cluster.Machine.RunAsync(
        Diagnosis.Block("sh").Replace(":14061", $":{_cluster[node].HttpPort}", StringComparison.Ordinal))));
}
