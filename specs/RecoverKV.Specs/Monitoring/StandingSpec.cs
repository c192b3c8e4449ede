using System.Net;
using System.Text.Json.Nodes;
using RecoverKV.Specs.Host;

namespace RecoverKV.Specs.Monitoring;

/// <summary>What <c>status</c>, the probes and the metrics say about nodes that are not members.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class StandingSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly int[] _ports = Ports.Take(5);

    private string Member => $"127.0.0.1:{_ports[0]}";

    private string Spare => $"127.0.0.1:{_ports[1]}";

    private string Nowhere => $"127.0.0.1:{_ports[2]}";

    [Fact]
    public async Task A_spare_a_learner_and_a_removed_node_are_shown_and_leave_the_cluster_healthy()
    {
        await using var a = new MonitoredNode(
            _folder, "a", $$"""members = ["a@{{Member}}"], http { enabled = on, port = {{_ports[3]}} }""");
        await using var s = new MonitoredNode(_folder, "s", $$"""
            address = "{{Spare}}", join = ["{{Member}}"], spare = on, zone = west
            http { enabled = on, port = {{_ports[4]}} }
            """);
        using HttpPort member = new(_ports[3]), spare = new(_ports[4]);
        a.Start();
        s.Start();
        await member.UntilReadyAsync();

        var pool = await member.ScrapeUntilAsync(scrape => scrape["pool_spares"] == 1);
        Assert.Equal(1, pool["pool_reachable", "s", "west", "true"]);
        Assert.Matches(@$"\ns +{Spare} +west +[\d.]+ +yes +spare\n", (await RunAsync("status")).Output);
        await AssertLiveButNotReadyAsync(spare, "waiting");
        await spare.ScrapeUntilAsync(scrape => scrape["pool_spares"] == 1);
        foreach (var contacts in (string[])[Spare, $"{Member},{Spare}"])
            Assert.Matches(@"\ns .* SPARE ", (await RunAsync("status", contacts)).Output);

        await ChangeAsync($"member add typo {Nowhere}");
        var learning = await member.ScrapeUntilAsync(scrape => scrape["learners"] == 1);
        Assert.Equal((1, 1, 1), (learning["members"], learning["members_in_sync"], learning["standing", "member"]));
        Assert.Equal("typo", (string?)JsonNode.Parse((await member.GetAsync("/status")).Body)!["learners"]![0]!["id"]);
        Assert.Equal(0, (await RunAsync("status a")).Code);
        Assert.Matches(@"\ntypo .* PENDING .* learner", (await RunAsync("status")).Output);
        await ChangeAsync("member remove typo");

        await ChangeAsync($"member add s {Spare}");
        await spare.UntilReadyAsync();
        await member.ScrapeUntilAsync(scrape => scrape["pool_spares"] == 0 && scrape["members"] == 2);

        await ChangeAsync("member remove s");
        await AssertLiveButNotReadyAsync(spare, "removed");
    }

    public void Dispose() => _folder.Dispose();

    private async Task AssertLiveButNotReadyAsync(HttpPort http, string standing)
    {
        await http.ScrapeUntilAsync(scrape => scrape["standing", standing] == 1);
        Assert.Equal(HttpStatusCode.OK, (await http.GetAsync("/livez")).Status);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await http.GetAsync("/readyz")).Status);
        Assert.Equal(standing, (string?)JsonNode.Parse((await http.GetAsync("/status")).Body)!["standing"]);
        foreach (var contacts in (string[])[Spare, $"{Member},{Spare}"])
        {
            var (code, output, _) = await RunAsync("status s --json", contacts);
            Assert.Equal((1, standing), (code, (string?)JsonNode.Parse(output)!["nodes"]![0]!["standing"]));
        }
    }

    private async Task ChangeAsync(string command)
    {
        var (code, _, error) = await RunAsync(command);
        Assert.True(code == 0, error);
    }

    private Task<CommandRun> RunAsync(string command, string? contacts = null) =>
        CommandRun.OfAsync([.. command.Split(' '), "--contact", contacts ?? Member]);
}
