using System.Data;
using System.Globalization;
using RecoverKV.Client;
using RecoverKV.Specs.EndToEnd;
using RecoverKV.Specs.Monitoring;
using Xunit.Abstractions;

namespace RecoverKV.Specs.Manual;

/// <summary>Checks the example of <c>docs/operate/capacity.md</c> by its arithmetic and against a node.</summary>
public sealed class SizingSpec(ITestOutputHelper output)
{
    private const double MiB = 1024 * 1024;

    private static readonly Page Example = Page.Read("operate/capacity.md").Section("Sizing: an example");

    [Fact]
    public void The_arithmetic_is_right_and_the_settings_cover_its_results()
    {
        using var calculator = new DataTable();
        foreach (var figure in new[] { "Data", "Quota", "Memory", "Key history", "Disk" })
        {
            var arithmetic = Example.Rows(figure).Single()[2];
            var expression = "1.0 * " + arithmetic.Replace(",", "").Replace('×', '*').Replace(" B", $" / {MiB}");
            var result = Convert.ToDouble(calculator.Compute(expression, null), CultureInfo.InvariantCulture);
            Assert.Equal(Figure(figure), result, tolerance: 0.5);
        }

        var settings = Example.Numbers(@"memory-limit = (\d+)GiB, quota.disk = (\d+)GiB");
        Assert.InRange(Figure("Memory") / 1024, settings[0] - 1, settings[0]);
        Assert.InRange(Figure("Disk") / 1024, settings[1] - 1, settings[1]);
    }

    [LinuxFact]
    [Trait(Tier.Name, Tier.Slow)]
    public Task A_node_reports_the_figures_for_a_hundredth_of_the_data() => LoadAsync(0.01);

    [LinuxFact]
    [Trait(Tier.Name, Tier.Full)]
    public Task A_node_reports_the_figures_for_all_the_data() => LoadAsync(1);

    private static double Figure(string name) => Page.Number(Example.Rows(name).Single()[3]);

    private async Task LoadAsync(double scale)
    {
        var workload = Example.Numbers(@"([\d,]+) keys of (\d+) bytes with values of (\d+) .*? overwrites (\d+)");
        var (keys, overwrites) = ((int)(workload[0] * scale), (int)(workload[3] * 300 * scale));
        var value = new byte[(int)workload[2]];
        string KeyOf(int number) => $"{number}".PadLeft((int)workload[1], '0');
        var (port, httpPort) = (Ports.Next(), Ports.Next());
        await using var machine = new Machine();
        await File.WriteAllTextAsync(machine.Folder.File("node.conf"), $$"""
            recoverkv { node = a, members = ["a@127.0.0.1:{{port}}"], data = data, durability = os }
            recoverkv.http { enabled = on, port = {{httpPort}} }
            {{Example.Block("hocon")}}
            """);
        var node = machine.Start("node --config node.conf");
        using var http = new HttpPort(httpPort);
        await http.UntilReadyAsync();
        await using var client = await RecoverKvClient.ConnectAsync(
            $"127.0.0.1:{port}", new() { Deadline = Poll.Limit });

        foreach (var chunk in Enumerable.Range(0, keys).Concat(Enumerable.Range(0, overwrites)).Chunk(1000))
            await Task.WhenAll(chunk.Select(number => client.PutAsync(KeyOf(number), value)));
        await client.CheckpointAsync("a");

        var checkpoint = new FileInfo(machine.Folder.File("data", "store.db")).Length;
        var metrics = await http.ScrapeUntilAsync(m => m["keys"] == keys && m["disk_used_bytes"] > checkpoint);
        node.Refresh();
        output.WriteLine($"store.db: {checkpoint / MiB:0} MiB, peak resident: {node.PeakWorkingSet64 / MiB:0} MiB");
        double Reported(string metric) => Example.Numbers($@"`recoverkv_{metric}` of (\d+) MiB")[0] * MiB;
        Assert.Equal(Reported("memory_quota_bytes"), metrics["memory_quota_bytes"]);
        Assert.InRange(Reported("memory_quota_bytes") / MiB, Figure("Quota"), 1.1 * Figure("Quota"));
        Assert.Equal(scale, metrics["memory_used_bytes"]!.Value / Reported("memory_used_bytes"), 0.01 * scale);
        Assert.Equal(scale, metrics["memory_used_bytes"]!.Value / MiB / Figure("Data"), 0.02 * scale);
        // The 1 MiB is for what does not scale, such as the stored responses of the client's session.
        var expected = scale * (Figure("Data") + Figure("Key history"));
        Assert.InRange(checkpoint / MiB, 0.95 * expected, 1.05 * expected + 1);
        Assert.InRange(metrics["disk_used_bytes"]!.Value, 0, 0.8 * metrics["disk_quota_bytes"]!.Value);
        Assert.InRange(node.PeakWorkingSet64 / MiB, 0, Figure("Memory"));
        // The key history has kept all overwrites.
        await machine.RunAsync($"recoverkv get {KeyOf(0)} --revision {keys + 1} --contact 127.0.0.1:{port} > value");
    }
}
