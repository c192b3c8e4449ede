using System.Net;
using System.Net.Http.Json;
using System.Text.Json.Nodes;
using RecoverKV.Specs.Fronts;
using RecoverKV.Specs.Monitoring;

namespace RecoverKV.Specs.Spaces;

/// <summary>Key spaces in the console, the metrics and <c>status</c>.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class SpaceOperationsSpec
{
    [Fact]
    public async Task A_space_shows_in_the_status_the_metrics_and_the_console_of_every_node()
    {
        var ports = Enumerable.Range(1, 2).ToDictionary(i => $"node{i}", _ => Ports.Next());
        await using var pool = await TestPool.StartAsync(
            2, 0, node => $"http {{ enabled = on, port = {ports[node]}, console = read-only }}");
        Assert.DoesNotContain("space", (await pool.RunAsync("status --json")).Output, StringComparison.Ordinal);
        await (await pool.CreateAsync("shop", replicas: 1)).PutAsync("basket", "v");
        using var host = new HttpPort(ports[(await pool.NodesOfAsync("shop"))[0]]);

        await Poll.UntilAsync(
            () => pool.RunAsync("status"), run => run.Output.Contains("key spaces: 1 ready", StringComparison.Ordinal));
        Assert.Equal("shop", $"{JsonNode.Parse((await pool.RunAsync("status --space shop --json")).Output)!["space"]}");

        var scrape = await host.ScrapeAsync();
        foreach (var name in "serving sequencer members_in_sync keys".Split(' '))
            Assert.Contains($"recoverkv_space_{name}{{space=\"shop\"}} 1", scrape.Text, StringComparison.Ordinal);

        foreach (var port in ports.Values)
        {
            Assert.Contains("basket", await CallAsync(port, "shop", "keys"), StringComparison.Ordinal);
            Assert.Contains("shop", await CallAsync(port, "default", "spaces"), StringComparison.Ordinal);
            await CallAsync(port, "shop", "session");
            await CallAsync(port, "shop", "keys", HttpStatusCode.Forbidden, origin: "http://other.test");
            await CallAsync(port, "shop", "put", HttpStatusCode.Forbidden);
            await CallAsync(port, "absent", "keys", HttpStatusCode.ServiceUnavailable);
            await CallAsync(port, "Not_valid", "keys", HttpStatusCode.NotFound);
        }

        await pool.Admin.DeleteSpaceAsync("shop", "shop");
        await host.ScrapeUntilAsync(after => !after.Names.Contains("space_serving"));

        await pool.CreateAsync("open", replicas: 1);
        await NodeWithUsers.EnableAsync(pool.Admin);
        await CallAsync(host.Number, "default", "spaces", HttpStatusCode.Unauthorized);
        await CallAsync(host.Number, "open", "keys");
        var anonymous = await pool.RunAsync("status");
        Assert.Equal((0, false), (anonymous.Code, anonymous.Output.Contains("space", StringComparison.Ordinal)));
    }

    internal static async Task<string> CallAsync(
        int port, string space, string operation, HttpStatusCode expected = HttpStatusCode.OK, string? origin = null)
    {
        using var http = new HttpClient();
        http.DefaultRequestHeaders.Add("Origin", origin ?? $"http://127.0.0.1:{port}");
        using var response = await http.PostAsJsonAsync(
            new Uri($"http://127.0.0.1:{port}/spaces/{space}/console/api/{operation}"), new { });
        var body = await response.Content.ReadAsStringAsync();
        Assert.True(response.StatusCode == expected, $"{space} {operation}: {response.StatusCode} {body}");
        return body;
    }
}
