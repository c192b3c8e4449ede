using System.Net;
using System.Text.Json;
using Grpc.Core;
using RecoverKV.Server.Etcd.Api;
using static RecoverKV.Specs.Etcd.EtcdClient;

namespace RecoverKV.Specs.Etcd;

/// <summary>etcd's KV service and JSON gateway, where they go beyond what the native API does.</summary>
public sealed class EtcdKvSpec(SharedEtcdNode shared) : IClassFixture<SharedEtcdNode>
{
    private readonly EtcdClient _etcd = shared.Node.Client;

    [Fact]
    public async Task A_write_that_arrives_while_the_node_starts_waits_for_it()
    {
        Task<TxnResponse> put = null!;
        await using var node = await EtcdNode.StartAsync(early: async etcd =>
        {
            put = etcd.TxnAsync(PutOp("early", "v"));
            await Task.WhenAny(put, Task.Delay(TimeSpan.FromSeconds(1)));
        });

        var (header, read) = ((await put).Header, await node.Client.RangeAsync(new() { Key = B("early") }));
        Assert.Equal((read.Kvs[0].ModRevision, read.Header.ClusterId), (header.Revision, header.ClusterId));
    }

    [Fact]
    public async Task Each_page_of_a_list_counts_the_remaining_keys_of_its_revision()
    {
        foreach (var keys in Enumerable.Range(0, 5000).Chunk(125))
            await _etcd.TxnAsync(keys.Select(i => PutOp($"list/{i:D4}", "v")));
        var request = new RangeRequest { Key = B("list/"), RangeEnd = EndOf("list/"), Limit = 500 };
        for (var left = 5000; left > 0; left -= 500)
        {
            var current = await _etcd.PutAsync(request.Revision == 0 ? "other" : $"list/4999/{left}");
            var page = await _etcd.RangeAsync(request);
            Assert.Equal(
                (left, 500, left > 500, current), (page.Count, page.Kvs.Count, page.More, page.Header.Revision));
            request.Key = B(page.Kvs[^1].Key.ToStringUtf8() + "\0");
            if (request.Revision == 0) request.Revision = current;
        }
    }

    [Fact]
    public async Task Results_that_exceed_a_native_message_are_returned_whole()
    {
        var value = new string('x', 900_000);
        for (var i = 0; i < 8; i++) await _etcd.PutAsync($"big/{i}", value);
        var all = new RangeRequest { Key = B("big/"), RangeEnd = EndOf("big/") };
        Assert.Equal(8, (await _etcd.RangeAsync(all)).Kvs.Count(item => item.Value.Length == value.Length));

        var delete = new DeleteRangeRequest { Key = B("big/0"), RangeEnd = B("big/4"), PrevKv = true };
        var txn = await _etcd.TxnAsync(
            PutOp("big/7", "small"), new() { RequestDeleteRange = delete }, new() { RequestRange = all });
        var (deleted, range) = (txn.Responses[1].ResponseDeleteRange, txn.Responses[2].ResponseRange);
        Assert.Equal((4, 4), (deleted.Deleted, deleted.PrevKvs.Count));
        Assert.Equal((await _etcd.RangeAsync(all)).Kvs, range.Kvs);
        Assert.Equal((4, false, 2), (range.Count, range.More, range.Kvs[^1].Version));
    }

    [Fact]
    public async Task A_request_of_countless_empty_operations_is_refused_before_it_is_parsed()
    {
        var inner = new TxnRequest { Success = { Enumerable.Repeat(new RequestOp(), 500_000) } };

        var error = await Assert.ThrowsAsync<RpcException>(() => _etcd.TxnAsync(new RequestOp { RequestTxn = inner }));
        using var json = new StringContent($"{{\"success\":[{string.Join(',', Enumerable.Repeat("{}", 500_000))}]}}");
        using var response = await _etcd.Http.PostAsync("/v3/kv/txn", json);

        Assert.Equal("the request has more than 131072 fields", error.Status.Detail);
        Assert.Contains(error.Status.Detail, await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_transaction_that_only_reads_takes_no_log_entry()
    {
        // The shared node has client leases, whose clock takes log entries at any time.
        await using var node = await EtcdNode.StartAsync();
        var etcd = node.Client;
        await etcd.PutAsync("read-only");
        var before = (await etcd.StatusAsync()).RaftIndex;
        var txn = await etcd.TxnAsync(new RequestOp { RequestRange = new() { Key = B("read-only") } });
        Assert.Single(txn.Responses[0].ResponseRange.Kvs);
        Assert.Equal(before, (await etcd.StatusAsync()).RaftIndex);
    }

    [Fact]
    public async Task A_range_that_ends_before_it_starts_or_has_overlong_bounds_is_no_error()
    {
        var longest = "long/" + new string('k', 64 * 1024 - 5);
        await _etcd.PutAsync(longest);
        async Task<long> CountAsync(string from, string to) =>
            (await _etcd.RangeAsync(new() { Key = B(from), RangeEnd = B(to) })).Count;
        Assert.Equal(0, await CountAsync("z", "a"));
        Assert.Equal(1, await CountAsync("long/", longest + "xyz"));
        Assert.Equal(0, await CountAsync(longest + "xyz", "long0"));
        Assert.Equal(0, await CountAsync(longest + "xyz", ""));
    }

    [Fact]
    public async Task Errors_have_the_codes_and_texts_that_clients_match()
    {
        static async Task AssertFailsAsync(StatusCode code, string text, Task call) => Assert.Equal(
            (code, text), (await Assert.ThrowsAsync<RpcException>(() => call)).Status is var s
                ? (s.StatusCode, s.Detail) : default);
        await AssertFailsAsync(
            StatusCode.InvalidArgument, "etcdserver: request is too large",
            _etcd.PutAsync("k", new string('x', 1_600_000)));
        await AssertFailsAsync(
            StatusCode.OutOfRange, "etcdserver: mvcc: required revision is a future revision",
            _etcd.RangeAsync(new() { Key = B("k"), Revision = long.MaxValue }));
        await AssertFailsAsync(
            StatusCode.FailedPrecondition, "etcdserver: authentication is not enabled",
            _etcd.CallAsync<AuthenticateResponse>("etcdserverpb.Auth/Authenticate", new AuthenticateRequest()));
        var unknown = await Assert.ThrowsAsync<RpcException>(
            () => _etcd.CallAsync<RangeResponse>("etcdserverpb.Maintenance/Downgrade", new RangeRequest()));
        Assert.Equal(StatusCode.Unimplemented, unknown.StatusCode);
        using var json = await _etcd.Http.PostAsync("/v3/maintenance/downgrade", null);
        Assert.Equal(HttpStatusCode.NotImplemented, json.StatusCode);
    }

    [Fact]
    public async Task The_json_gateway_keeps_all_digits_of_an_unquoted_number()
    {
        using var grant = new StringContent("""{"ID": 7587869123456789013, "TTL": 60}""");
        using var response = await _etcd.Http.PostAsync("/v3/lease/grant", grant);
        Assert.Contains("\"7587869123456789013\"", await response.Content.ReadAsStringAsync());
    }

    [Theory]
    [InlineData("{\"key\":", null, HttpStatusCode.BadRequest)]
    [InlineData("[1]", null, HttpStatusCode.BadRequest)]
    [InlineData("{\"key\":\"not base64\"}", null, HttpStatusCode.BadRequest)]
    [InlineData("", null, HttpStatusCode.BadRequest)]
    [InlineData("{\"key\":\"YQ==\"}", "http://example.test", HttpStatusCode.Forbidden)]
    public async Task The_json_gateway_refuses_bad_requests_with_a_reason(
        string body, string? origin, HttpStatusCode code)
    {
        using var content = new StringContent(body);
        using var request = new HttpRequestMessage(HttpMethod.Post, "/v3/kv/put") { Content = content };
        if (origin is not null) request.Headers.Add("Origin", origin);
        using var response = await _etcd.Http.SendAsync(request);
        using var error = JsonDocument.Parse(await response.Content.ReadAsStringAsync());
        Assert.Equal(code, response.StatusCode);
        Assert.NotEmpty(error.RootElement.GetProperty("message").GetString()!);
    }
}
