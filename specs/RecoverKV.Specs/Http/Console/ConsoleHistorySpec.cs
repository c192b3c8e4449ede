using System.Net.Http.Json;
using System.Text;
using System.Text.Json.Nodes;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Http.WebConsole;
using static System.Net.HttpStatusCode;

namespace RecoverKV.Specs.Http.WebConsole;

/// <summary>The console's history and revert, over HTTP.</summary>
[Collection(nameof(ConsoleNode))]
public sealed class ConsoleHistorySpec(ConsoleNode node)
{
    [Fact]
    public async Task Pages_list_every_revision_and_every_key_of_a_delete_once()
    {
        const string prefix = "past/";
        string[] keys = [.. Enumerable.Range(0, KeyHistory.Rows + 1).Select(i => $"{prefix}{i:000}")];
        foreach (var key in keys) await PutAsync(key, "");
        var revision = await DeleteAsync(prefix);

        var newer = await node.CallAsync("history", new { prefix });
        var older = await node.CallAsync("history", new { prefix, before = newer["next"] });
        var first = await node.CallAsync("changes", new { prefix, revision });
        var second = await node.CallAsync("changes", new { prefix, revision, from = first["next"] });

        Assert.Equal($"{keys.Length}", newer["entries"].Each("deleted")[0]);
        Assert.Equal(keys, newer["entries"].Each("firstKey")[1..].Concat(older["entries"].Each("firstKey")).Reverse());
        Assert.Equal(keys, first["keys"].Each("key").Concat(second["keys"].Each("key")));
        Assert.Equal(["deleted"], second["keys"].Each("kind"));
        Assert.Null(older["next"] ?? second["next"]);
    }

    [Fact]
    public async Task Text_is_compared_by_lines_within_a_bound_and_binary_data_is_not()
    {
        const string key = "compared";
        var from = await PutAsync(key, "a\nb");

        var text = await CompareAsync(await PutAsync(key, "a\nc"));
        var wide = await CompareAsync(await PutAsync(key, "x" + string.Concat(Enumerable.Repeat("😀", 100_000))));
        var tall = await CompareAsync(await PutAsync(key, new string('\n', 100_000)));
        var binary = await CompareAsync((await node.Client.PutAsync(key, new byte[] { 0xfe })).Revision);

        Assert.Equal(["same", "removed", "added"], text["lines"].Each("kind"));
        Assert.Equal([false, true, true], new[] { text, wide, tall }.Select(it => (bool)it["isCut"]!));
        Assert.All([wide, tall], it => Assert.InRange(it.ToJsonString().Length, 1000, 128 * 1024));
        Assert.Null(binary["lines"]);
        Assert.Equal(1, (int)binary["to"]!["size"]!);

        Task<JsonNode> CompareAsync(long to) => node.CallAsync("compare", new { key, from, to });
    }

    [Theory]
    [InlineData("""{"a":{"id":9007199254740993}}""", """{"a": {"id": 9007199254740992}}""", true,
        "a.id: 9007199254740993|a.id: 9007199254740992")]
    [InlineData("""{"b":[1.0,{}],"a.b":""}""", """{"b":[1,[]],"a.b":null}""", true,
        """b[0]: 1.0|b[1]: {}|"a.b": ""|b[0]: 1|b[1]: []|"a.b": null""")]
    [InlineData("""{"2":0,"1":0}""", """{"1":0,"2":0,"2":1}""", true, "1: 0|1: 0|2: 1")]
    [InlineData("[1,2]", "[1, 2]", false, "[1,2]|[1, 2]")]
    [InlineData("[1]", "[1", false, "[1]|[1")]
    public async Task Json_is_compared_by_its_fields_as_they_are_written(
        string before, string after, bool isByField, string changed)
    {
        const string key = "fields";
        var (from, to) = (await PutAsync(key, before), await PutAsync(key, after));

        var difference = await node.CallAsync("compare", new { key, from, to });

        var lines = difference["lines"]!.AsArray().Where(line => $"{line!["kind"]}" != "same");
        Assert.Equal(changed, string.Join('|', lines.Select(line => line!["text"])));
        Assert.Equal(isByField, (bool)difference["isByField"]!);
    }

    [Fact]
    public void Json_that_is_too_large_or_too_deep_is_not_listed_by_fields()
    {
        var numbers = string.Join(',', Enumerable.Range(0, 2000));
        string[] values =
        [
            $"[\"{new string('x', JsonFields.MaxValueBytes)}\"]", $"{{\"{new string('x', 1000)}\":[{numbers}]}}",
            new string('[', 1000) + new string(']', 1000),
        ];

        Assert.All(values, value => Assert.Null(JsonFields.Of(Encoding.UTF8.GetBytes(value))));
        Assert.NotNull(JsonFields.Of(Encoding.UTF8.GetBytes($"{{\"x\":[{numbers}]}}")));
    }

    [Fact]
    public async Task A_preview_writes_nothing_and_its_revert_spares_leased_and_changed_keys()
    {
        await PutAsync("undo/a", "old");
        await PutAsync("undo/b", "old");
        await using var lease = await node.Client.GrantLeaseAsync(TimeSpan.FromMinutes(5));
        await node.Client.Transaction().Then(new TransactionOperation.Put("undo/c", default, lease.Id)).CommitAsync();
        var undo = Undo("undo/", await DeleteAsync("undo/"));

        var preview = await node.CallAsync("revert", undo with { IsPreview = true });
        Assert.Equal(["skipLeased", "restore", "restore"], preview["keys"].Each("action"));
        Assert.Null((await node.Client.GetAsync("undo/a")).Version);
        await PutAsync("undo/b", "new");
        var done = await node.CallAsync("revert", undo);

        Assert.Equal(["undo/b", "undo/c"], done["keys"].Each("key"));
        Assert.Equal("old", (await node.Client.GetAsync("undo/a")).Text);
        Assert.Equal("new", (await node.Client.GetAsync("undo/b")).Text);
        Assert.Null((await node.Client.GetAsync("undo/c")).Version);
    }

    [Fact]
    public async Task A_restore_does_not_undo_a_delete_that_came_after_what_was_seen()
    {
        var (old, seen) = (await PutAsync("seen", "1"), await PutAsync("seen", "2"));
        await DeleteAsync("seen");

        var done = await node.CallAsync("revert", new KeyRevert.Revert(old, false, seen, false, Key: "seen"));

        Assert.Equal(["skipChanged"], done["keys"].Each("action"));
        Assert.Null((await node.Client.GetAsync("seen")).Version);
    }

    [Fact]
    public async Task A_revert_beyond_the_memory_for_a_plan_is_left_to_the_command_line()
    {
        var value = new string('x', KeyRevert.MaxPlanBytes / 8);
        for (var i = 0; i < 9; i++) await PutAsync($"bulk/{i}", value);
        var revision = await DeleteAsync("bulk/");

        var refusal = await node.CallAsync("revert", Undo("bulk/", revision), BadRequest);
        await node.CallAsync("revert", Undo("bulk/8", revision));

        Assert.Contains("recoverkv revert", $"{refusal["error"]}");
        Assert.Null((await node.Client.GetAsync("bulk/0")).Version);
        Assert.Equal(value, (await node.Client.GetAsync("bulk/8")).Text);
    }

    [Fact]
    public async Task A_read_only_console_shows_the_history_and_refuses_a_revert()
    {
        var revision = await PutAsync("unreverted", "");

        using var history = await node.ReadOnly.PostAsJsonAsync("console/api/history", new { key = "unreverted" });
        using var revert = await node.ReadOnly.PostAsJsonAsync("console/api/revert", Undo("unreverted", revision));

        Assert.Equal((OK, Forbidden), (history.StatusCode, revert.StatusCode));
    }

    [Fact]
    public async Task Compacted_future_and_invalid_revisions_are_refused()
    {
        const string key = "aged";
        var (old, oldest) = (await PutAsync(key, "1"), await PutAsync(key, "2"));
        await node.Client.CompactAsync(oldest);

        var history = await node.CallAsync("history", new { key });

        Assert.Equal($"{oldest}", $"{history["oldestRevision"]}");
        Assert.Empty(history["entries"]!.AsArray());
        foreach (var (revision, status) in new[] { (old, Gone), (oldest + 1000, Gone), (-1, BadRequest) })
        {
            await node.CallAsync("changes", new { revision }, status);
            await node.CallAsync("compare", new { key, from = revision, to = oldest }, status);
            await node.CallAsync("revert", Undo(key, revision), status);
        }
    }

    [Fact]
    public async Task Versions_that_are_only_on_disk_are_shown_compared_and_returned_to()
    {
        const string key = "disk/k";
        var small = new ConsoleNode { OwnSettings = "history { keep-time = 7d, keep-bytes = 1MiB }" };
        await small.InitializeAsync();
        try
        {
            var client = small.Client;
            var from = (await client.PutAsync(key, "old")).Revision;
            var to = (await client.PutAsync(key, "new")).Revision;
            await Poll.UntilAsync(async () =>
            {
                await client.PutAsync("filler", new byte[512 * 1024]);
                return (await client.GetHistoryAsync(new() { Limit = 1 })).CompactedRevision > to;
            });

            var changed = await small.CallAsync("compare", new { key, from, to });
            var created = await small.CallAsync("compare", new { key, from = from - 1, to = from });
            var old = await small.CallAsync("get", new { key, revision = from });
            await small.CallAsync("revert", new KeyRevert.Revert(from, IsUndo: false, to, IsPreview: false, "disk/"));

            Assert.Equal(["old", "new"], changed["lines"].Each("text"));
            Assert.Null(created["from"]);
            Assert.Equal(Convert.ToBase64String("old"u8), $"{old["item"]!["value"]}");
            Assert.Equal("old", (await client.GetAsync(key)).Text);
        }
        finally
        {
            await small.DisposeAsync();
        }
    }

    private static KeyRevert.Revert Undo(string prefix, long revision) =>
        new(revision, IsUndo: true, Seen: revision, IsPreview: false, prefix);

    private async Task<long> PutAsync(string key, string value) => (await node.Client.PutAsync(key, value)).Revision;

    private async Task<long> DeleteAsync(string prefix) =>
        (await node.Client.DeleteAsync(KeyRange.Prefix(prefix))).Revision;
}
