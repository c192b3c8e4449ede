using System.Net;
using System.Net.Http.Json;
using System.Text.Json.Nodes;
using System.Threading.Channels;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Http.WebConsole;
using RecoverKV.Specs.Network;

namespace RecoverKV.Specs.Http.WebConsole;

/// <summary>The console's live watch, and its bounds.</summary>
[Collection(nameof(ConsoleNode))]
public sealed class ConsoleWatchSpec(ConsoleNode node)
{
    [Fact]
    public async Task A_watch_resumes_after_a_revision_and_shortens_values()
    {
        var after = (await node.Client.PutAsync("watched/seen", "")).Revision;
        await node.Client.PutAsync("watched/a", "\n" + new string('é', 1000));
        await node.Client.PutAsync("elsewhere", "");
        await node.Client.DeleteAsync("watched/a");

        using var watch = await OpenAsync(node.ReadWrite, new { prefix = "watched/", after });
        using var lines = new StreamReader(await watch.Content.ReadAsStreamAsync());
        var changes = new JsonArray();
        while (changes.Count < 2)
            foreach (var change in (await NextAsync(lines))["changes"]!.AsArray()) changes.Add(change!.DeepClone());

        Assert.Equal([$"{after + 1}", $"{after + 3}"], changes.Each("revision"));
        Assert.Equal(["false", "true"], changes.Each("isDelete"));
        Assert.Equal([@"\n" + new string('é', 99), ""], changes.Each("value"));
        Assert.Equal(["2001", "0"], changes.Each("size"));
    }

    [Fact]
    public async Task A_watch_from_a_compacted_revision_ends_with_an_error()
    {
        for (var i = 0; i < 3; i++) await node.Client.PutAsync("compacted", "");
        await node.Client.CompactAsync((await node.Client.PutAsync("compacted", "")).Revision);

        using var watch = await OpenAsync(node.ReadWrite, new { after = 1 });

        Assert.Contains("compacted", (await watch.Content.ReadAsStringAsync()).Split('\n')[^2]);
    }

    [Fact]
    public async Task A_browser_that_does_not_read_holds_back_nothing_and_learns_what_it_missed()
    {
        const int puts = 5 * LiveWatch.MaxChanges;
        var batches = Channel.CreateUnbounded<LiveWatch.Batch>();
        var reads = new TaskCompletionSource();
        using var end = new CancellationTokenSource(BarePeer.Limit);
        var watch = LiveWatch.RunAsync(node.Client, new LiveWatch.Request("flood/"), async (batch, cancellation) =>
        {
            await batches.Writer.WriteAsync(batch, cancellation);
            await reads.Task.WaitAsync(cancellation);
        }, end.Token);
        await batches.Reader.ReadAsync(end.Token);

        var keys = Enumerable.Range(0, puts).Select(i => $"flood/{i:000}");
        var written = await node.Client.WriteAsync(
            [.. keys.Select(key => new WriteOperation(OperationKind.Put, key, default))]);
        reads.SetResult();
        var received = new List<LiveWatch.Batch>();
        do received.Add(await batches.Reader.ReadAsync(end.Token));
        while (received[^1].Revision < written.Revision);
        await end.CancelAsync();

        Assert.Equal(puts, received.Sum(batch => batch.Skipped + batch.Changes.Count));
        Assert.All(received, batch => Assert.InRange(batch.Changes.Count, 0, LiveWatch.MaxChanges));
        Assert.Equal("flood/499", received[^1].Changes[^1].Key);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => watch);
    }

    [Fact]
    public async Task Watches_are_limited_and_a_closed_one_frees_its_place()
    {
        using var http = new HttpClient(new SocketsHttpHandler { MaxResponseDrainSize = 0 });
        http.BaseAddress = node.ReadOnly.BaseAddress;
        var open = await Task.WhenAll(Enumerable.Range(0, ConsoleApi.MaxWatches).Select(_ => OpenAsync(http, new { })));
        Assert.All(open, watch => Assert.Equal(HttpStatusCode.OK, watch.StatusCode));

        using (var refused = await OpenAsync(http, new { }))
            Assert.Equal(HttpStatusCode.TooManyRequests, refused.StatusCode);
        using (var other = await http.PostAsJsonAsync("console/api/keys", new { }))
            Assert.Equal(HttpStatusCode.OK, other.StatusCode);

        foreach (var watch in open) watch.Dispose();
        await Poll.UntilAsync(async () =>
        {
            using var watch = await OpenAsync(http, new { });
            return watch.IsSuccessStatusCode;
        }, BarePeer.Limit);
    }

    private static async Task<HttpResponseMessage> OpenAsync(HttpClient http, object request)
    {
        using var message = new HttpRequestMessage(HttpMethod.Post, "console/api/watch");
        message.Content = JsonContent.Create(request);
        return await http.SendAsync(message, HttpCompletionOption.ResponseHeadersRead);
    }

    private static async Task<JsonNode> NextAsync(StreamReader lines) =>
        JsonNode.Parse((await lines.ReadLineAsync().WaitAsync(BarePeer.Limit))!)!;
}
