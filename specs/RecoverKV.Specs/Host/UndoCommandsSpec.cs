using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using RecoverKV.Client;
using RecoverKV.Host;
using RecoverKV.Specs.Archive;
using RecoverKV.Specs.Network;
using RecoverKV.Specs.Spaces;
using static RecoverKV.Specs.Archive.PoolBackupSpec;

namespace RecoverKV.Specs.Host;

/// <summary>"Undo a delete or a replace" of recovery.md, with the summaries and the question.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class UndoCommandsSpec : IDisposable
{
    private readonly TestArchive _archive = new();

    private string Files => _archive.Folder.File("files");

    public void Dispose() => _archive.Dispose();

    [Fact]
    public async Task The_printed_command_brings_a_space_back_with_its_users_settings_and_archive_over_TLS()
    {
        using var tls = new TestCertificates(["node1", "node2"]);
        var archived = _archive.Settings["recoverkv.".Length..] + "archive.interval = 20ms";
        await using var pool = await TestPool.StartAsync(
            1, 1, node => $"{tls.Settings(node)}\nauth.initial-root = client\n{archived}",
            tls.Own.ClientOptions("client"));
        var alice = pool.Options with { User = "alice", Password = "alice-password" };
        var created = await pool.Admin.CreateSpaceAsync(
            "a", new() { QuotaBytes = 24 * TestPool.MiB, RateLimit = 900 }, new("alice", alice.Password));
        await (await pool.ConnectAsync("a", null, alice)).PutAsync("k", "precious");

        var plan = Succeeds(await RunAsync("space delete a --dry-run"));
        Assert.Contains($"a/{created.Cluster}: 1 key, live", plan);
        var deleted = await RunAsync("space delete a --confirm a --if-archived");
        Assert.Equal("Key space a deleted\n", Succeeds(deleted));
        Assert.StartsWith(plan.Split("until")[0], deleted.Error);
        Assert.Contains($"source   a/{created.Cluster}", Succeeds(await RunAsync("space undo a --dry-run")));
        var list = await RunAsync("space list --json");
        Assert.Empty(list.Output);
        Assert.Contains("--deleted", list.Error);
        var kept = JsonNode.Parse(Succeeds(await RunAsync("space list --deleted --json")))!;
        Assert.Equal($"{created.Cluster} deleted 1", $"{kept["store"]} {kept["state"]} {kept["keys"]}");

        Succeeds(await RunAsync(UndoOf(deleted)));

        Assert.Equivalent(created.Options, (await pool.Admin.GetSpaceAsync("a")).Options);
        Assert.Equal(5, (await RunAsync("get k --space a")).Code);
        await TestArchive.PutAsync(await pool.ConnectAsync("a", null, alice), "later", "v");
        Succeeds(await RunAsync($"space restore copy {_archive.Url} --key-file {_archive.KeyFile} --space a "
            + "--quota 16MiB"));
        var copy = await pool.ConnectAsync("copy", null, alice);
        Assert.Equal(("precious", "v"), ((await copy.GetAsync("k")).Text, (await copy.GetAsync("later")).Text));

        Task<CommandRun> RunAsync(string line) => pool.RunAsync(
            $"{line} --cacert {tls.Own.Authority} --cert {tls.Own.Certificate("client")} --key {tls.Own.Key("client")}"
            + " --timeout 60");
    }

    [Fact]
    public async Task A_replacement_with_the_neighbours_backup_is_shown_and_undone()
    {
        await using var pool = await StartAsync();
        var replace = $"space restore a {Files}/b.rkv --replace";
        var plan = JsonNode.Parse(Succeeds(await pool.RunAsync($"{replace} --dry-run --json")))!;
        Assert.Equal("a b 1", $"{plan["removed"]!["space"]} {plan["source"]!["space"]} {plan["source"]!["keys"]}");
        Assert.Equal("of a", await ValueAsync(pool, "a"));

        var replaced = await pool.RunAsync($"{replace} --json");
        Assert.Equal($"{plan["removed"]!["store"]}", $"{JsonNode.Parse(Succeeds(replaced))!["kept"]![0]!["store"]}");
        var wrong = await (await pool.ConnectAsync("a")).PutAsync("k", "meanwhile");
        var undone = await pool.RunAsync(UndoOf(replaced));

        Assert.Equal("of a", await ValueAsync(pool, "a"));
        var next = await (await pool.ConnectAsync("a")).PutAsync("next", "v");
        Assert.True(next.Uid > wrong.Uid && next.Revision > wrong.Revision);
        Succeeds(await pool.RunAsync($"{UndoOf(undone)} --as other"));
        Assert.Equal(("of a", "meanwhile"), (await ValueAsync(pool, "a"), await ValueAsync(pool, "other")));
    }

    [Fact]
    public async Task A_terminal_is_asked_only_about_another_store()
    {
        await using var pool = await StartAsync();
        foreach (var (source, answer, asks, code, value) in new[]
        {
            ("a.rkv", "", false, 0, "of a"), ("a.rkv", "", false, 0, "of a"), ("a.rkv", "", false, 0, "of a"),
            ("b.rkv", "\n", true, 3, "of a"), ("b.rkv", "y\n", true, 0, "of b"), ("b.rkv --yes", "", false, 0, "of b"),
        })
        {
            using var input = new MemoryStream(Encoding.UTF8.GetBytes(answer));
            using var error = new StringWriter();
            var ended = await Cli.RunAsync(
                $"space restore a {Files}/{source} --replace --contact {pool.Endpoints}".Split(' '),
                new Terminal(input, Stream.Null, error) { InputIsTerminal = true, ErrorIsTerminal = true });
            Assert.True((code, asks) == (ended, $"{error}".Contains("[y/N]", StringComparison.Ordinal)), $"{error}");
            Assert.Equal(value, await ValueAsync(pool, "a"));
        }
    }

    [Fact]
    public async Task Stores_of_one_name_are_chosen_by_id_and_erased_ones_are_gone()
    {
        await using var pool = await StartAsync();
        var first = (await pool.Admin.GetSpaceAsync("a")).Cluster;
        await pool.Admin.DeleteSpaceAsync("a", "a");
        await pool.CreateAsync("a");
        var second = (await pool.Admin.GetSpaceAsync("a")).Cluster;
        Fails(3, "--as", await pool.RunAsync("space undo a"));
        await pool.Admin.DeleteSpaceAsync("a", "a");

        var ambiguous = (await pool.RunAsync("space undo a")).Error;
        Assert.All([$"{first}", $"{second}", "--cluster"], text => Assert.Contains(text, ambiguous));
        await pool.Admin.UndoSpaceAsync("a", first);
        Succeeds(await pool.RunAsync($"space delete a --confirm a --erase --cluster {$"{second}"[..8]}"));
        Assert.Equal("of a", await ValueAsync(pool, "a"));

        var erased = await pool.RunAsync($"space restore b {Files} --replace --erase");
        Succeeds(erased);
        Assert.Matches("undo +not possible", erased.Error);
        foreach (var name in new[] { "a", "b" }) await pool.Admin.EraseSpaceAsync(name, name);
        Assert.Empty(Succeeds(await pool.RunAsync("space list --deleted --json")));
        await pool.UntilEmptyAsync("node1");
        await Assert.ThrowsAsync<SpaceException>(() => pool.Admin.UndoSpaceAsync("a"));
    }

    [Fact]
    public async Task A_dry_run_of_a_rescue_or_an_adoption_changes_nothing()
    {
        await using var pool = await TestPool.StartAsync(1, 1);
        var tenants = await Tenants.CreateAsync(pool, "a:node2", "b:node1,node2");
        var (a, b) = ((await pool.Admin.GetSpaceAsync("a")).Cluster, (await pool.Admin.GetSpaceAsync("b")).Cluster);
        await pool["node2"].KillAsync();
        await pool.UntilListedAsync(all => all[1].State == SpaceState.Unavailable);
        Assert.Contains($"source   b/{b}", await tenants.RunAsync("space rescue b --dry-run"));
        Assert.Equal(b, (await pool.Admin.GetSpaceAsync("b")).Cluster);

        await tenants.WipeAsync("node1");
        await pool.RestartAsync("node1");
        await pool.ReconnectAsync();
        await (await pool.CreateAsync("a", 1)).PutAsync("k", "live");
        await pool["node2"].StartAsync();
        await pool.UntilListedAsync(all => all.Any(space => space.Cluster == a));

        Assert.Contains($"source   a/{a}", await tenants.RunAsync("pool adopt a --as old --dry-run"));
        Assert.Contains($"{a}", await tenants.RunAsync("space list"));
        Assert.Contains("--cluster", (await pool.RunAsync("space delete a --confirm a")).Error);
        await tenants.RunAsync($"pool adopt a --as old --cluster {a}");
        Assert.StartsWith("a ", await tenants.RunAsync("get k001 --space old"));
        Assert.Equal("live", await ValueAsync(pool, "a"));
    }

    private async Task<TestPool> StartAsync()
    {
        var pool = await TestPool.StartAsync(1);
        foreach (var name in new[] { "a", "b" }) await (await pool.CreateAsync(name)).PutAsync("k", $"of {name}");
        Succeeds(await pool.RunAsync($"pool backup {Files}"));
        return pool;
    }

    private static async Task<string> ValueAsync(TestPool pool, string space) =>
        Succeeds(await pool.RunAsync($"get k --space {space}")).Trim();

    private static string UndoOf(CommandRun run)
    {
        var line = Regex.Match(run.Error, @"kept until \S+; to undo, run: recoverkv (.*)");
        Assert.True(line.Success, run.Error);
        return line.Groups[1].Value;
    }
}
