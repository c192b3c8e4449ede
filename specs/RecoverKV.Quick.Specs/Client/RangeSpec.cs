using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.Client;

public sealed class RangeSpec
{
    [Fact]
    public async Task All_pages_are_of_one_revision_whatever_is_written_meanwhile()
    {
        await using var cluster = new FakeCluster(3);
        await using var client = await cluster.ConnectAsync();
        await Task.WhenAll(Enumerable.Range(0, 9000).Select(i => client.PutAsync($"k{i:0000}", "v")));
        var session = cluster.Requests.Last().Request.Session;
        var number = 1_000_000;
        cluster.Intercept = (_, message, _) =>
        {
            if (message is not ScanRequest { Cursor.IsEmpty: false }) return false;
            foreach (var operation in new WriteOperation[]
                { new(OperationKind.Delete, "k8999", default), new(OperationKind.Put, "k9999", default) })
                cluster.Write(WriteRequestCodec.Create(session, ++number, 1, [operation]));
            return false;
        };

        var range = await client.RangeAsync(new RangeQuery { KeysOnly = true });

        Assert.Equal(Enumerable.Range(0, 9000).Select(i => $"k{i:0000}"), range.Items.Select(i => i.Key.ToString()));
        Assert.Equal((9001, 9000, false), (range.Revision, range.Count, range.More));
        Assert.Equal(
            [0, 9001],
            cluster.Log.Select(l => l.Message).OfType<ScanRequest>().Select(r => r.Query!.Revision).Distinct());
        Assert.All(range.Items, i => Assert.True(i.Value.IsEmpty));
    }

    [Fact]
    public async Task Order_limit_and_bounds_are_kept_and_keys_have_their_numbers()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        foreach (var (key, value) in new[] { ("a", "3"), ("b", "1"), ("c", "2"), ("d", "2"), ("a", "4") })
            await client.PutAsync(key, value);
        async Task<(string Keys, bool More)> Keys(RangeQuery query)
        {
            var range = await client.RangeAsync(query);
            Assert.Equal(range.Items.Count, range.Count);
            return (string.Concat(range.Items.Select(i => i.Key)), range.More);
        }

        Assert.Equal(("abcd", false), await Keys(new() { Limit = 4 }));
        Assert.Equal(("abc", true), await Keys(new() { Limit = 3 }));
        Assert.Equal(("dc", true), await Keys(new() { Limit = 2, Descending = true }));
        Assert.Equal(("bcda", false), await Keys(new() { SortBy = SortTarget.Value }));
        Assert.Equal(("acdb", false), await Keys(new() { SortBy = SortTarget.Value, Descending = true }));
        Assert.Equal(("bc", true), await Keys(new() { SortBy = SortTarget.Value, KeysOnly = true, Limit = 2 }));
        Assert.Equal(("ab", true), await Keys(new() { SortBy = SortTarget.Version, Descending = true, Limit = 2 }));
        Assert.Equal(("dcba", false), await Keys(new() { SortBy = SortTarget.CreateRevision, Descending = true }));
        Assert.Equal(("bcda", false), await Keys(new() { SortBy = SortTarget.ModRevision }));
        Assert.Equal(("bc", false), await Keys(new() { MinCreateRevision = 3, MaxModRevision = 4 }));
        Assert.Equal(("", false), await Keys(new() { Range = KeyRange.Prefix("e") }));

        var counted = await client.RangeAsync(new() { CountOnly = true, Limit = 1 });
        Assert.Equal((6, 4, 0, false), (counted.Revision, counted.Count, counted.Items.Count, counted.More));
        var item = (await client.RangeAsync(new() { Range = KeyRange.Only("a") })).Items[0];
        Assert.Equal((2, 6, 2, "4"), (item.CreateRevision, item.ModRevision, item.Version, item.Text));
    }

    [Fact]
    public async Task The_past_can_be_read_while_history_has_it()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        var first = await client.PutAsync("k", "1");
        await client.DeleteAsync("k");
        await client.PutAsync("k", "3");
        var past = new RangeQuery { Revision = first.Revision };

        Assert.Equal("1", Assert.Single((await client.RangeAsync(past)).Items).Text);
        await foreach (var (_, version, numbers) in client.ScanAsync(new ScanOptions { Revision = first.Revision }))
            Assert.Equal((first.Uid, first.Revision, 1), (version.Uid, numbers.ModRevision, numbers.Version));
        await client.CompactAsync(first.Revision + 1);
        var e = await Assert.ThrowsAsync<CompactedException>(() => client.RangeAsync(past));

        Assert.Equal(first.Revision + 1, e.FirstRevision);
        Assert.Empty((await client.RangeAsync(new RangeQuery { Revision = e.FirstRevision })).Items);
    }

    [Fact]
    public async Task A_revision_that_no_node_knows_is_an_error_at_once()
    {
        await using var cluster = new FakeCluster(2);
        await using var client = await cluster.ConnectAsync();

        foreach (var consistency in new[] { ReadConsistency.Linearizable, ReadConsistency.Stale })
        {
            cluster.Log.Clear();
            await Assert.ThrowsAsync<RevisionUnknownException>(
                () => client.RangeAsync(new RangeQuery { Revision = 9 }, consistency));
            // What is stale may lag behind: all are asked.
            Assert.Equal(
                consistency == ReadConsistency.Stale ? 2 : 1, cluster.Log.Count(l => l.Message is ScanRequest));
        }
    }

    [Fact]
    public async Task A_node_that_lags_behind_the_one_before_is_passed_over()
    {
        await using var cluster = new FakeCluster(2);
        await using var client = await cluster.ConnectAsync();
        await Task.WhenAll(Enumerable.Range(0, 5000).Select(i => client.PutAsync($"k{i:0000}", "v")));
        string? left = null;
        var lagged = 0;
        cluster.Intercept = (node, message, reply) =>
        {
            if (message is not ScanRequest { Cursor.IsEmpty: false } request) return false;
            var lags = (left ??= node.Id) != node.Id && Interlocked.Increment(ref lagged) <= 3;
            if (left != node.Id && !lags) return false;
            reply(new ScanReply(
                request.Id, lags ? ReadStatus.RevisionUnknown : ReadStatus.NotAlive, [], default, Revision: 2));
            return true;
        };

        Assert.Equal(5000, (await client.RangeAsync(new RangeQuery())).Count);
        Assert.Equal(4, lagged);
    }
}
