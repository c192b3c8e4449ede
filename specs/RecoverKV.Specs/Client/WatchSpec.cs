using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.Client;

public sealed class WatchSpec
{
    [Fact]
    public async Task What_is_written_after_a_watch_has_begun_is_told()
    {
        await using var cluster = new FakeCluster(3);
        await using var client = await cluster.ConnectAsync();
        await client.PutAsync("k/1", "before");
        await using var events = client
            .WatchAsync(KeyRange.Prefix("k/"), new WatchOptions { Progress = true, Previous = true })
            .GetAsyncEnumerator();
        Assert.Equal((WatchEventKind.Progress, 2), await NextAsync(events));

        await client.PutAsync("other", "v");
        await client.Transaction().Then(Operation.Put("k/1", "1"), Operation.Put("k/2", "2")).CommitAsync();
        await client.DeleteAsync("k/1");

        Assert.Equal((WatchEventKind.Put, 4), await NextAsync(events));
        var first = events.Current;
        Assert.Equal(("k/1", "1", false), (first.Item.Key.ToString(), first.Item.Text, first.IsLast));
        Assert.Equal("before", first.Previous?.Text);
        Assert.Equal((WatchEventKind.Put, 4), await NextAsync(events));
        Assert.True(events.Current.IsLast);
        Assert.Equal((WatchEventKind.Delete, 5), await NextAsync(events));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Nodes_that_die_or_stand_still_leave_no_hole_and_nothing_comes_twice(bool dies)
    {
        await using var cluster = new FakeCluster(3);
        await using var client = await cluster.ConnectAsync();
        await using var events = From(client, 2).GetAsyncEnumerator();
        var left = new List<string>();
        for (var revision = 2; revision < 40; revision++)
        {
            if (revision is 10 or 20)
            {
                var node = cluster.Log.Last(l => l.Message is WatchRequest).Node;
                left.Add(node);
                var at = cluster.Nodes.Single(n => n.Id == node);
                // Writes go on: not all of them can be the sequencer's.
                if (cluster.Sequencer == node) (cluster.Epoch, cluster.Sequencer) = (revision, Other(left));
                if (dies) at.Stop();
                else at.IsSilent = true;
            }

            await client.PutAsync($"k{revision}", "v");
            Assert.Equal((WatchEventKind.Put, revision), await NextAsync(events));
        }

        Assert.Equal(2, left.Distinct().Count());

        string Other(List<string> gone) => cluster.Nodes.First(n => !gone.Contains(n.Id)).Id;
    }

    [Fact]
    public async Task A_watch_from_a_revision_that_is_gone_says_where_history_begins()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        for (var i = 0; i < 5; i++) await client.PutAsync("k", $"{i}");
        await client.CompactAsync(4);

        var e = await Assert.ThrowsAsync<CompactedException>(async () =>
        {
            await foreach (var _ in From(client, 2)) Assert.Fail();
        });
        await foreach (var change in From(client, e.FirstRevision))
        {
            Assert.Equal(5, change.Revision);
            break;
        }
    }

    [Fact]
    public async Task A_watch_ends_with_its_token_and_is_not_begun_with_what_is_none()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        using var cancel = new CancellationTokenSource();
        await using var events = client.WatchAsync(KeyRange.All, new WatchOptions { Progress = true }, cancel.Token)
            .GetAsyncEnumerator();
        await NextAsync(events);
        await cancel.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(async () => await events.MoveNextAsync());
        await Poll.UntilAsync(() => cluster.Log.Any(l => l.Message is CancelWatch));
        Assert.Throws<InvalidRequestException>(
            () => client.WatchAsync(KeyRange.All, new WatchOptions { FromRevision = -1 }));
        Assert.Throws<InvalidRequestException>(() => client.WatchAsync(KeyRange.Only(new Key(new byte[2000]))));
    }

    private static IAsyncEnumerable<WatchEvent> From(RecoverKvClient client, long revision) =>
        client.WatchAsync(KeyRange.All, new WatchOptions { FromRevision = revision });

    private static async Task<(WatchEventKind Kind, long Revision)> NextAsync(IAsyncEnumerator<WatchEvent> events)
    {
        Assert.True(await events.MoveNextAsync());
        return (events.Current.Kind, events.Current.Revision);
    }
}
