using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using CsCheck;
using RecoverKV.Client;
using RecoverKV.Host;
using RecoverKV.Server;
using RecoverKV.Server.Http.WebConsole;
using RecoverKV.Specs.Network;

namespace RecoverKV.Specs.Http.WebConsole;

/// <summary>The console's operations on keys, leases and the cluster, over HTTP.</summary>
[Collection(nameof(ConsoleNode))]
public sealed class ConsoleApiSpec(ConsoleNode node)
{
    [Fact]
    public async Task The_cluster_is_sent_whole_at_first_and_then_only_what_is_new()
    {
        var first = await Poll.UntilAsync(
            () => node.CallAsync("cluster", new { }), cluster => cluster["nodes"].Each("mode") is ["ALIVE"]);
        var next = await node.CallAsync("cluster", new { after = first["time"] });

        Assert.Equal(("a", true), ((string)first["node"]!, (bool)first["isEditable"]!));
        Assert.Contains(first["events"].Each("text"), text => text.Contains("a is the sequencer in epoch"));
        Assert.Empty(next["events"]!.AsArray());
    }

    [Fact]
    public async Task Pages_list_every_key_of_a_prefix_once()
    {
        string[] keys = [.. Enumerable.Range(0, 2 * KeyList.Rows + 1).Select(i => $"paged/{i / 10:000}/{i % 10}")];
        await Task.WhenAll(keys.Append("paged").Append("paged0").Select(key => node.Client.PutAsync(key, "")));

        var pages = await PagesAsync("paged/", isGrouped: false);

        Assert.Equal([KeyList.Rows, KeyList.Rows, 1], pages.Select(page => page.Length));
        Assert.Equal(keys, pages.SelectMany(page => page));
    }

    [Fact]
    public async Task Groups_stand_for_their_keys_however_many_there_are()
    {
        string[] small = [.. Enumerable.Range(0, KeyList.Rows).Select(i => $"tree/c{i:000}/")];
        var large = Enumerable.Range(0, 3 * KeyList.Rows).Select(i => $"tree/b/{i}");
        await Task.WhenAll(small.Concat(large).Concat(["tree/", "tree/b", "tree/b0", "tree/d"])
            .Select(key => node.Client.PutAsync(key, "")));

        var pages = await PagesAsync("tree/", isGrouped: true);

        Assert.Equal([KeyList.Rows, 5], pages.Select(page => page.Length));
        Assert.Equal(["tree/", "tree/b", "tree/b/", "tree/b0", .. small, "tree/d"], pages.SelectMany(page => page));
    }

    [Fact]
    public async Task A_page_never_shows_half_of_a_transaction()
    {
        // The group is too large for one read, so the keys around it come from two.
        await Task.WhenAll(Enumerable.Range(0, KeyList.Rows + 1).Select(i => node.Client.PutAsync($"half/m/{i}", "")));
        await WriteBothAsync();
        for (var i = 0; i < 50; i++)
        {
            var listing = node.CallAsync("keys", new { prefix = "half/", isGrouped = true });
            while (!listing.IsCompleted) await WriteBothAsync();
            var revisions = (await listing)["entries"].Each("modRevision");
            Assert.Equal([revisions[0], "0", revisions[0]], revisions);
        }

        Task WriteBothAsync() =>
            node.Client.Transaction().Then(Operation.Put("half/a", ""), Operation.Put("half/z", "")).CommitAsync();
    }

    [Fact]
    public async Task The_longest_keys_make_pages_shorter_and_can_be_opened()
    {
        var keys = Enumerable.Range(0, 12).Select(i => $"long/{i:00}".PadRight(64 * 1024, '\x01')).ToList();
        foreach (var key in keys) await node.Client.PutAsync(key, "x");

        var pages = await PagesAsync("long/", isGrouped: true);

        Assert.Equal([5, 5, 2], pages.Select(page => page.Length));
        Assert.Equal(keys, pages.SelectMany(page => page).Select(text => KeyText.Parse(text).ToString()));
        Assert.NotNull((await node.CallAsync("get", new { key = pages[0][0] }))["item"]);
    }

    [Fact]
    public async Task Binary_keys_and_control_characters_are_escaped()
    {
        byte[] key = [.. "odd/é\\n\n\u202e"u8, 0, 0xff];
        await node.Client.PutAsync(key, "found");

        var listed = Assert.Single(Assert.Single(await PagesAsync("odd/", isGrouped: true)));

        Assert.Equal(@"odd/é\\n\n\u202e\x00\xff", listed);
        Assert.Equal("found"u8.ToArray(), ValueOf(await node.CallAsync("get", new { key = listed })));
    }

    [Fact]
    public void Any_key_can_be_parsed_from_its_text()
    {
        var tricky = (byte[])[.. "\\xu0af/\u202e\u0085"u8, KeyText.Mark];
        Gen.OneOf(Gen.Byte, Gen.Int[0, tricky.Length - 1].Select(i => tricky[i])).Array[0, 12]
            .Sample(bytes => KeyText.Parse(KeyText.Of(bytes)) == new Key(bytes), iter: 5000);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1536 * 1024)]
    public async Task A_value_is_stored_and_read_byte_for_byte(int size)
    {
        var (key, value) = ($"sized/{size}", new byte[size]);
        new Random(size).NextBytes(value);

        await node.CallAsync("put", new { key, value, modRevision = 0 });

        Assert.Equal(value, (await node.Client.GetAsync(key)).Version!.Value.ToArray());
        Assert.Equal(value, ValueOf(await node.CallAsync("get", new { key })));
    }

    [Fact]
    public async Task An_edit_applies_only_to_the_revision_that_was_shown()
    {
        var stale = (await node.Client.PutAsync("edited", "one")).Revision;
        var current = (await node.Client.PutAsync("edited", "two")).Revision;

        Assert.False(await IsAppliedAsync("put", new { key = "edited", value = "", modRevision = stale }));
        Assert.False(await IsAppliedAsync("put", new { key = "edited", value = "", modRevision = 0 }));
        Assert.False(await IsAppliedAsync("delete", new { key = "edited", modRevision = stale }));
        Assert.Equal("two", (await node.Client.GetAsync("edited")).Text);
        Assert.True(await IsAppliedAsync("delete", new { key = "edited", modRevision = $"{current}" }));
        Assert.False(await IsAppliedAsync("put", new { key = "edited", value = "", modRevision = current }));
        Assert.Null((await node.CallAsync("get", new { key = "edited" }))["item"]);
    }

    [Fact]
    public async Task An_edit_keeps_the_lease_whose_id_is_not_rounded()
    {
        await using var lease = await node.Client.GrantLeaseAsync(TimeSpan.FromMinutes(1), id: long.MaxValue - 1);
        var put = await node.Client.PutAsync("leased", "old", new PutOptions { Lease = lease.Id });

        Assert.True(await IsAppliedAsync("put", new { key = "leased", value = "", modRevision = put.Revision }));

        var item = (await node.CallAsync("get", new { key = "leased" }))["item"]!;
        Assert.Equal(("9223372036854775806", "2"), ((string)item["lease"]!, (string)item["version"]!));
        Assert.NotNull(item["leaseLeft"]);
    }

    [Fact]
    public async Task An_earlier_version_is_read_until_it_is_compacted()
    {
        var revision = (await node.Client.PutAsync("versioned", "one")).Revision;
        var latest = (await node.Client.PutAsync("versioned", "two")).Revision;

        Assert.Equal("one"u8.ToArray(), ValueOf(await node.CallAsync("get", new { key = "versioned", revision })));
        await node.Client.CompactAsync(latest);
        Assert.True((bool)(await node.CallAsync("get", new { key = "versioned", revision }))["isCompacted"]!);
    }

    [Fact]
    public async Task Reserved_keys_are_neither_shown_nor_written()
    {
        var modRevision = (await node.Client.PutAsync(ReservedKeys.OfClient("c"), "record")).Revision;
        await node.Client.PutAsync("\0z", "");
        const string key = @"\x00grpc-client/c";

        Assert.Equal([@"\x00z"], Assert.Single(await PagesAsync(@"\x00", isGrouped: true)));
        Assert.Null((await node.CallAsync("get", new { key }))["item"]);
        var put = await node.CallAsync("put", new { key, value = "", modRevision }, HttpStatusCode.BadRequest);
        var delete = await node.CallAsync("delete", new { key, modRevision }, HttpStatusCode.BadRequest);
        Assert.All([put, delete], refusal => Assert.Contains("reserved", (string)refusal["error"]!));
    }

    [Fact]
    public async Task Locks_of_both_kinds_of_client_are_found_with_their_holder_and_waiters()
    {
        await using var leader = await node.Client.CampaignAsync("jobs/scheduler", "web1");
        await using var first = await node.Client.GrantLeaseAsync(TimeSpan.FromMinutes(1), id: 0xbbbbb);
        await using var second = await node.Client.GrantLeaseAsync(TimeSpan.FromMinutes(1), id: 0xaaaaa);
        await node.Client.PutAsync("etcd-lock/bbbbb", "", new PutOptions { Lease = first.Id });
        await node.Client.PutAsync("etcd-lock/aaaaa", "", new PutOptions { Lease = second.Id });
        await node.Client.PutAsync("no-lock/abc", "", new PutOptions { Lease = second.Id });

        var page = await node.CallAsync("leases", new { });

        Assert.Equal(["etcd-lock", "jobs/scheduler"], page["locks"].Each("name"));
        Assert.Equal(["1", "0"], page["locks"].Each("waiting"));
        Assert.Equal(["", "web1"], page["locks"].Each("value"));
        Assert.Equal($"{first.Id}", page["locks"].Each("holder")[0]);
        Assert.Equal($"{leader.Token}", page["locks"].Each("token")[1]);
        Assert.Equal(["1", "2", "1"], page["leases"].Each("keyCount"));
    }

    [Fact]
    public async Task Leases_are_paged_by_id()
    {
        var leases = await Task.WhenAll(Enumerable.Range(1_000_000, LeaseList.Rows + 1)
            .Select(id => node.Client.GrantLeaseAsync(TimeSpan.FromMinutes(1), id)));

        var first = await node.CallAsync("leases", new { });
        var second = await node.CallAsync("leases", new { from = first["next"] });
        await Task.WhenAll(leases.Select(lease => lease.DisposeAsync().AsTask()));

        Assert.Equal(leases.Select(l => $"{l.Id}"), [.. first["leases"].Each("id"), .. second["leases"].Each("id")]);
        Assert.Null(second["next"]);
        Assert.True((bool)first["hasAllLocks"]!);
    }

    [Theory]
    [InlineData(LeaseList.MaxSearched + 1, 1)]
    [InlineData(LeaseList.Rows + 1, LeaseList.Rows + 1)]
    public async Task A_search_for_locks_that_ends_early_says_so_and_goes_on_with_the_next_page(int count, int locks)
    {
        var leases = await Task.WhenAll(Enumerable.Range(2_000_000, count)
            .Select(id => node.Client.GrantLeaseAsync(TimeSpan.FromMinutes(1), id)));
        await Task.WhenAll(leases[^locks..].Select(lease =>
            node.Client.PutAsync($"{lease.Id}/{lease.Id:x}", "", new PutOptions { Lease = lease.Id })));

        var first = await node.CallAsync("leases", new { });
        var second = await node.CallAsync("leases", new { from = first["next"] });
        await Task.WhenAll(leases.Select(lease => lease.DisposeAsync().AsTask()));

        Assert.False((bool)first["hasAllLocks"]!);
        Assert.DoesNotContain($"{leases[^1].Id}", first["locks"].Each("name"));
        Assert.Contains($"{leases[^1].Id}", second["locks"].Each("name"));
    }

    [Theory]
    [InlineData("keys", "{", 400, "invalid request")]
    [InlineData("keys", "null", 400, "expected an object")]
    [InlineData("keys", """{"prefix":null}""", 400, "null")]
    [InlineData("keys", """{"prefx":"a"}""", 400, "prefx")]
    [InlineData("keys", """{"prefix":"a\\q"}""", 400, "Invalid escape")]
    [InlineData("keys", """{"prefix":"\\ud800"}""", 400, "Invalid escape")]
    [InlineData("get", """{"key":"a","revision":"many"}""", 400, "revision")]
    [InlineData("get", """{"key":"a","revision":-1}""", 400, "revision")]
    [InlineData("watch", """{"after":-5}""", 400, "revision")]
    [InlineData("watch", """{"after":999999999}""", 410, "replaced or restored")]
    [InlineData("put", """{"key":"a","value":""}""", 400, "modRevision")]
    [InlineData("put", """{"key":"a","value":"?","modRevision":0}""", 400, "value")]
    [InlineData("put", """{"key":"","value":"","modRevision":0}""", 400, "empty")]
    [InlineData("format", "{}", 404, "unknown operation")]
    public async Task A_bad_request_gets_an_error_that_names_the_cause(
        string operation, string body, int status, string cause)
    {
        using var response = await node.ReadWrite.PostAsync(
            $"console/api/{operation}", new StringContent(body, Encoding.UTF8, "application/json"));

        Assert.Equal(status, (int)response.StatusCode);
        Assert.Contains(cause, (string)JsonNode.Parse(await response.Content.ReadAsStringAsync())!["error"]!);
    }

    [Fact]
    public async Task A_request_over_the_size_limit_is_refused() =>
        await node.CallAsync("cluster", new { after = new string('1', 2000) }, HttpStatusCode.RequestEntityTooLarge);

    private static byte[] ValueOf(JsonNode found) => Convert.FromBase64String((string)found["item"]!["value"]!);

    private async Task<bool> IsAppliedAsync(string operation, object request) =>
        (bool)(await node.CallAsync(operation, request))["isApplied"]!;

    private async Task<List<string[]>> PagesAsync(string prefix, bool isGrouped)
    {
        var pages = new List<string[]>();
        for (var from = ""; from is not null;)
        {
            var page = await node.CallAsync("keys", new { prefix, from, isGrouped });
            pages.Add(page["entries"].Each("key"));
            from = (string?)page["next"];
        }

        return pages;
    }
}
