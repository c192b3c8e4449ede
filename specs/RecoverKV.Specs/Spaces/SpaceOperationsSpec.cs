using System.Net;
using System.Net.Http.Json;
using System.Text.Json.Nodes;
using RecoverKV.Client;
using RecoverKV.Specs.Fronts;
using RecoverKV.Specs.Host;
using RecoverKV.Specs.Monitoring;
using RecoverKV.Specs.Network;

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
        Assert.Equal(1, scrape["space_serving", "default"]);
        Assert.True(scrape["space_write_p99_seconds", "shop"] > 0 && scrape["space_disk_used_bytes", "shop"] > 0);
        Assert.Matches(@"(?s)disk +[\d.]+MiB of 128MiB.*write p99 +[\d.]+ ms", await RunAsync(pool, "space show shop"));
        Assert.Matches(@"128MiB/\d", await RunAsync(pool, "pool list"));

        foreach (var port in ports.Values)
        {
            Assert.Contains("basket", await CallAsync(port, "shop", "keys"), StringComparison.Ordinal);
            Assert.Contains("shop", await CallAsync(port, "default", "spaces"), StringComparison.Ordinal);
            Assert.Contains("basket", await CallAsync(port, "shop", "history"), StringComparison.Ordinal);
            await CallAsync(port, "shop", "session");
            await CallAsync(port, "shop", "keys", HttpStatusCode.Forbidden, origin: "http://other.test");
            await CallAsync(port, "shop", "put", HttpStatusCode.Forbidden);
            await CallAsync(port, "shop", "revert", HttpStatusCode.Forbidden);
            await CallAsync(port, "absent", "keys", HttpStatusCode.ServiceUnavailable);
            await CallAsync(port, "Not_valid", "keys", HttpStatusCode.NotFound);
        }

        await pool.Admin.DeleteSpaceAsync("shop", "shop");
        await host.ScrapeUntilAsync(after => !after.Text.Contains("shop", StringComparison.Ordinal));

        await pool.CreateAsync("open", replicas: 1);
        await NodeWithUsers.EnableAsync(pool.Admin);
        await CallAsync(host.Number, "default", "spaces", HttpStatusCode.Unauthorized);
        await CallAsync(host.Number, "open", "keys");
        var anonymous = await Poll.UntilAsync(
            () => pool.RunAsync("status"), run => run.Output.Contains("healthy", StringComparison.OrdinalIgnoreCase));
        Assert.Equal((0, false), (anonymous.Code, anonymous.Output.Contains("space", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task A_space_shows_as_behind_with_its_archive_and_as_unknown_once_its_only_node_is_down()
    {
        using var folder = new TemporaryFolder();
        // The space's directory in the archive cannot be created.
        await File.WriteAllTextAsync(folder.File("shop"), "");
        await using var pool = await TestPool.StartAsync(
            1, 1, $"http.enabled = on, archive {{ url = \"{folder.Path.Replace('\\', '/')}\", encryption = off }}");
        await RunAsync(pool, "pool drain node1 --yes");
        await pool.CreateAsync("shop", replicas: 1);
        await Poll.UntilAsync(() => RunAsync(pool, "status"), text => text.Contains("behind with the archive (shop)"));

        await pool["node2"].EndAsync();

        using var http = new HttpPort(pool["node1"].Server.Store.Settings.Http.Port);
        var scrape = await http.ScrapeUntilAsync(found => found["space_available", "shop"] == 0);
        Assert.Equal((1, 0), (scrape["space_replicas_missing", "shop"], scrape["space_orphaned", "shop"]));
        await Poll.UntilAsync(() => RunAsync(pool, "status"), text => text.Contains("1 unavailable (shop)"));
        Assert.Matches("shop +unavailable +unknown +unknown +16MiB +unknown", await RunAsync(pool, "space list"));
        var json = JsonNode.Parse(await RunAsync(pool, "space show shop --json"))!;
        Assert.Equal((false, 0, null), ((bool)json["hasFigures"]!, (int)json["keys"]!, json["diskBytes"]));
    }

    [Fact]
    public async Task With_authentication_nothing_that_a_tenant_can_read_names_another()
    {
        using var certificates = new TestCertificates("node1", "node2", "prometheus");
        await using var pool = await TestPool.StartAsync(
            1, 1,
            node => $"{certificates.Settings(node, "optional")}\nauth.initial-root = client, etcd.tls = on\n"
                + $"http {{ enabled = on, metrics-clients = [{(node == "node1" ? "" : "client")}] }}",
            certificates.Own.ClientOptions("client"));
        await pool.CreateAsync("secret", replicas: 2);
        var (plain, listed) = (pool["node1"].Server.Store.Settings, pool["node2"].Server.Store.Settings);

        Assert.Contains("secret", await GetAsync(plain.Http.Port, "/metrics", "prometheus"));
        Assert.DoesNotContain("secret", await GetAsync(plain.Http.Port, "/metrics"));
        Assert.DoesNotContain("secret", await GetAsync(plain.Http.Port, "/metrics", "node2"));
        Assert.DoesNotContain("secret", await GetAsync(plain.Etcd.Port, "/metrics"));
        Assert.Contains("space=\"default\"", await GetAsync(plain.Etcd.Port, "/metrics"));
        foreach (var port in new[] { listed.Http.Port, listed.Etcd.Port })
        {
            Assert.Contains("secret", await GetAsync(port, "/metrics", "client"));
            foreach (var path in "/metrics /status /readyz".Split(' '))
                Assert.DoesNotContain("secret", await GetAsync(port, path) + await GetAsync(port, path, "node1"));
        }

        await pool.Admin.AddUserAsync("ann", "password of ann");
        var ann = await pool.ConnectAsync(null, null, pool.Options with { User = "ann", Password = "password of ann" });
        await Assert.ThrowsAsync<PermissionDeniedException>(() => ann.RangeAsync(KeyRange.Prefix("\0grpc-pool/")));

        async Task<string> GetAsync(int port, string path, string? name = null)
        {
            using var http = new HttpPort(port, pool.Options.Tls!.Authority, name is null ? null : certificates[name]);
            return (await http.GetAsync(path)).Body;
        }
    }

    private static async Task<string> RunAsync(TestPool pool, string line) =>
        (await CommandRun.OfAsync([.. line.Split(' '), "--contact", pool["node1"].Server.Endpoint])).Output;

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
