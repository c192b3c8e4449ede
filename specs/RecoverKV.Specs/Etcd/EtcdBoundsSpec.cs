using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using Google.Protobuf;
using Grpc.Core;
using RecoverKV.Server.Etcd.Api;
using static RecoverKV.Specs.Etcd.EtcdClient;

namespace RecoverKV.Specs.Etcd;

/// <summary>The bounds of etcd's port, and clients that misbehave. After each spec the node must hold nothing for them,
/// and must still serve.</summary>
public sealed class EtcdBoundsSpec(SharedEtcdNode shared) : IClassFixture<SharedEtcdNode>, IAsyncLifetime
{
    // Shorter than the budget's timeout, which would return leaked memory too.
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(20);

    private const string Put = "etcdserverpb.KV/Put", Range = "etcdserverpb.KV/Range";
    private const string Watch = "etcdserverpb.Watch/Watch", KeepAlive = "etcdserverpb.Lease/LeaseKeepAlive";
    private const string SmallNode = "memory-limit = 256MiB";

    private readonly EtcdNode _node = shared.Node;
    private readonly EtcdClient _etcd = shared.Node.Client;

    public Task InitializeAsync()
    {
        _node.Budget.Timeout = TimeSpan.FromSeconds(30);
        return Task.CompletedTask;
    }

    public async Task DisposeAsync()
    {
        await Poll.UntilAsync(() => _node.Budget is { Calls: 0, Requests.Taken: 0, Responses.Taken: 0 }, Limit);
        await Poll.UntilAsync(() => _node.Budget is { Backlog.Taken: 0, Events.Taken: 0, Watches.Taken: 0 }, Limit);
        await _etcd.PutAsync("still-serving");
    }

    [Theory]
    [InlineData("", StatusCode.Internal, "no request")]
    [InlineData("0000", StatusCode.Internal, "cut off")]
    [InlineData("00000000090a01", StatusCode.Internal, "cut off")]
    [InlineData("00000000020a7f", StatusCode.Internal, "malformed")]
    [InlineData("0100000000", StatusCode.Unimplemented, "compressed")]
    [InlineData("00ffffffff", StatusCode.ResourceExhausted, "larger than max")]
    public async Task A_malformed_message_is_refused_with_a_reason(string hex, StatusCode code, string reason)
    {
        using var response = await PostAsync(Put, new ByteArrayContent(Convert.FromHexString(hex)));
        Assert.Equal($"{(int)code}", response.Headers.GetValues("grpc-status").Single());
        Assert.Contains(reason, response.Headers.GetValues("grpc-message").Single());
    }

    [Fact]
    public async Task Bytes_of_another_protocol_end_only_their_connection()
    {
        // A call would reconnect unnoticed, but a stream ends with its connection.
        using var other = _etcd.Stream<WatchResponse>(Watch);
        Assert.True((await other.AskAsync(new WatchRequest { CreateRequest = new() { Key = B("other") } })).Created);
        using var socket = new TcpClient();
        await socket.ConnectAsync(IPAddress.Loopback, _etcd.Http.BaseAddress!.Port);
        var stream = socket.GetStream();
        byte[] bytes = [.. "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8, .. Enumerable.Repeat((byte)0xff, 100)];
        await stream.WriteAsync(bytes);
        await stream.CopyToAsync(Stream.Null).WaitAsync(TimeSpan.FromSeconds(30));

        var revision = await _etcd.PutAsync("other");
        Assert.Equal(revision, (await other.NextAsync()).Events.Single().Kv.ModRevision);
    }

    [Fact]
    public async Task One_connection_carries_thousands_of_streams_and_cutting_it_frees_them()
    {
        using var client = new EtcdClient(_etcd.Http.BaseAddress!.Port);
        await client.StatusAsync();
        var streams = Enumerable.Range(0, 2000).Select(_ => client.Stream<WatchResponse>(Watch)).ToList();
        var create = new WatchRequest { CreateRequest = new() { Key = B("w") } };
        await Task.WhenAll(streams.Select(stream => stream.AskAsync(create)));
        var revision = await client.PutAsync("w");

        foreach (var stream in streams) Assert.Equal(revision, (await stream.NextAsync()).Events[0].Kv.ModRevision);
        Assert.InRange(_node.Budget.Calls, 2000, 2001);
    }

    [Fact]
    public async Task A_range_of_hundreds_of_megabytes_arrives_in_one_response()
    {
        await using var node = await EtcdNode.StartAsync();
        var value = new string('x', 1_500_000);
        for (var i = 0; i < 140; i++) await node.Client.PutAsync($"huge/{i}", value);

        var range = await node.Client.RangeAsync(new() { Key = B("huge/"), RangeEnd = EndOf("huge/") });

        Assert.Equal(210_000_000, range.Kvs.Sum(item => item.Value.Length));
    }

    [Fact]
    public async Task A_client_that_does_not_read_a_large_response_is_cut_off()
    {
        var all = await FillAsync("unread/");
        _node.Budget.Timeout = TimeSpan.FromSeconds(2);

        using var response = await PostAsync(Range, new ByteArrayContent(Frame(all)));

        Assert.InRange(_node.Budget.Responses.Taken, 1, 200_000);
        await Poll.UntilAsync(() => _node.Budget.Responses.Taken == 0, Limit);
        await Assert.ThrowsAsync<HttpRequestException>(response.Content.ReadAsByteArrayAsync);
    }

    [Fact]
    public async Task A_large_request_that_stalls_is_cut_off_and_not_applied()
    {
        _node.Budget.Timeout = TimeSpan.FromSeconds(2);
        var body = new Pipe(new PipeOptions(pauseWriterThreshold: 0));
        await body.Writer.WriteAsync(Frame(PutOp("stalled", new string('x', 1_000_000)).RequestPut).AsMemory(..^1));

        var call = Record.ExceptionAsync(() => PostAsync(Put, new StreamContent(body.Reader.AsStream())));

        Assert.NotNull(await call.WaitAsync(TimeSpan.FromSeconds(20)));
        Assert.Empty((await _etcd.RangeAsync(new() { Key = B("stalled") })).Kvs);
    }

    [Fact]
    public async Task Without_memory_large_calls_are_refused_and_small_ones_served()
    {
        var all = await FillAsync("tight/");
        var (requests, responses) = (_node.Budget.Requests, _node.Budget.Responses);
        await Poll.UntilAsync(() => requests.Taken + responses.Taken == 0, Limit);
        Assert.True(requests.TryTake(requests.MaxBytes) && responses.TryTake(responses.MaxBytes));
        _node.Budget.Timeout = TimeSpan.FromMilliseconds(100);
        var delete = new DeleteRangeRequest { Key = B("tight/0"), PrevKv = true };

        var put = await Record.ExceptionAsync(() => _etcd.PutAsync("large", new string('x', 100_000)));
        var range = await Record.ExceptionAsync(() => _etcd.RangeAsync(all));
        var deleted = await Record.ExceptionAsync(
            () => _etcd.CallAsync<DeleteRangeResponse>("etcdserverpb.KV/DeleteRange", delete));
        all.CountOnly = true;
        var left = await _etcd.RangeAsync(all);
        requests.Return(requests.MaxBytes);
        responses.Return(responses.MaxBytes);

        Assert.Equal("etcdserver: too many requests", Assert.IsType<RpcException>(put).Status.Detail);
        Assert.Equal("etcdserver: too many requests", Assert.IsType<RpcException>(range).Status.Detail);
        Assert.StartsWith("the request was executed", Assert.IsType<RpcException>(deleted).Status.Detail);
        Assert.Equal(15, left.Count);
    }

    [Fact]
    public async Task Large_puts_and_lists_wait_for_memory_while_their_connection_serves_small_calls()
    {
        for (var i = 0; i < 100; i++) await _etcd.PutAsync($"many/{i}");
        var (requests, responses) = (_node.Budget.Requests, _node.Budget.Responses);
        await Poll.UntilAsync(() => requests.Taken + responses.Taken == 0, Limit);
        Assert.True(requests.TryTake(requests.MaxLarge) && responses.TryTake(responses.MaxLarge));
        var value = new string('x', 200_000);

        var puts = Enumerable.Range(0, 100).Select(_ => _etcd.PutAsync("waiting", value)).ToList();
        var list = _etcd.RangeAsync(new() { Key = B("many/"), RangeEnd = EndOf("many/") });
        await Poll.UntilAsync(() => requests.Waiting == 100 && responses.Waiting == 1, Limit);
        for (var i = 0; i < 100; i++) await _etcd.PutAsync("passing", value[..20_000]);
        var few = await _etcd.RangeAsync(new() { Key = B("many/1"), RangeEnd = EndOf("many/1") });
        requests.Return(requests.MaxLarge);
        responses.Return(responses.MaxLarge);

        Assert.Equal((11, 100, 100), (few.Kvs.Count, (await list).Kvs.Count, (await Task.WhenAll(puts)).Length));
    }

    [Fact]
    public async Task A_large_json_response_arrives_whole()
    {
        await _etcd.PutAsync("k", new string('x', 100_000));

        using var response = await _etcd.Http.PostAsync("/v3/kv/range", new StringContent("""{"key":"aw=="}"""));

        var range = RangeResponse.Parser.ParseJson(await response.Content.ReadAsStringAsync());
        Assert.Equal(new string('x', 100_000), range.Kvs.Single().Value.ToStringUtf8());
    }

    [Fact]
    public void A_message_in_pieces_is_the_same_as_in_one()
    {
        var items = Enumerable.Range(0, 7).Select(
            i => new KeyValue { Key = B($"k{i}"), Value = B(new string('v', i * i * 10_001)), Version = i });
        var range = new RangeResponse { Header = new() { Revision = 7 }, Kvs = { items }, More = true, Count = 9 };
        var message = new TxnResponse
        {
            Succeeded = true,
            Responses = { new ResponseOp { ResponseRange = range }, new ResponseOp { ResponsePut = new() } },
        };
        var formatter = new JsonFormatter(JsonFormatter.Settings.Default.WithPreserveProtoFieldNames(true));

        Assert.Equal(message.ToByteArray(), Server.Web.Pieces.Binary(message).SelectMany(piece => piece.ToArray()));
        var pieces = Server.Etcd.GatewayJson.Of(message).ToList();
        Assert.Equal(formatter.Format(message).Replace(" ", "", StringComparison.Ordinal), string.Concat(pieces));
        Assert.All(pieces, piece => Assert.InRange(piece.Length, 1, 3 * Server.Web.Pieces.Size));
    }

    [Fact]
    public async Task A_watcher_that_never_reads_delays_no_write_and_holds_one_response()
    {
        using var watch = _etcd.Stream<WatchResponse>(Watch);
        await watch.AskAsync(
            new WatchRequest { CreateRequest = new() { Key = B("ignored/"), RangeEnd = EndOf("ignored/") } });

        await FillAsync("ignored/");

        Assert.InRange(_node.Budget.Responses.Taken, 0, 10_000_000);
    }

    [Fact]
    public async Task A_watch_beyond_the_limit_of_the_node_is_canceled_with_a_reason()
    {
        using var other = new EtcdClient(_etcd.Http.BaseAddress!.Port);
        using var first = other.Stream<WatchResponse>(Watch);
        using var second = other.Stream<WatchResponse>(Watch);
        using var stream = _etcd.Stream<WatchResponse>(Watch);
        var create = new WatchRequest { CreateRequest = new() { Key = B("range/a"), RangeEnd = B("range/x") } };
        await CreateAsync(first, 4096);
        Assert.True((await second.AskAsync(create)).Canceled, "the streams of a connection have one share");
        await CreateAsync(stream, 1025);

        var last = await stream.NextAsync();

        Assert.Equal((1024, true, "this node has too many watches"), (last.WatchId, last.Canceled, last.CancelReason));

        async Task CreateAsync(AsyncDuplexStreamingCall<IMessage, WatchResponse> call, int count)
        {
            var sent = Task.Run(async () =>
            {
                for (var i = 0; i < count; i++) await call.RequestStream.WriteAsync(create);
            });
            for (var i = 0; i < count; i++) Assert.True(await call.NextAsync() is { Created: true, Canceled: false });
            await sent;
        }
    }

    [Fact]
    public async Task One_connection_leaves_calls_for_others()
    {
        await using var node = await EtcdNode.StartAsync(SmallNode);
        using var greedy = new EtcdClient(node.Client.Http.BaseAddress!.Port);
        var keepAlive = new LeaseKeepAliveRequest { ID = await node.Client.GrantAsync(600) };

        var watches = await OpenAsync<WatchResponse>(Watch, new WatchRequest { CreateRequest = new() });
        var keepAlives = await OpenAsync<LeaseKeepAliveResponse>(KeepAlive, keepAlive);

        await node.Client.PutAsync("served");
        Assert.Equal(768, watches);
        // The refused watch may still have counted.
        Assert.InRange(keepAlives, 127, 128);

        async Task<int> OpenAsync<T>(string method, IMessage request) where T : class, IMessage<T>, new()
        {
            var count = 0;
            while (await Record.ExceptionAsync(() => greedy.Stream<T>(method).AskAsync(request)) is null) count++;
            return count;
        }
    }

    [Fact]
    public async Task One_connection_leaves_watch_memory_for_others()
    {
        await using var node = await EtcdNode.StartAsync(SmallNode);
        using var greedy = new EtcdClient(node.Client.Http.BaseAddress!.Port);
        using var other = node.Client.Stream<WatchResponse>(Watch);
        using var first = greedy.Stream<WatchResponse>(Watch);
        var create = new WatchRequest { CreateRequest = new() { Key = B(new string('k', 30_000)) } };
        await first.AskAsync(create);
        var last = first;
        while (!(await last.AskAsync(create)).Canceled && node.Budget.Calls < 500)
            last = greedy.Stream<WatchResponse>(Watch);

        await other.AskAsync(create);
        await node.Client.PutAsync(create.CreateRequest.Key.ToStringUtf8());
        Assert.Single((await other.NextAsync().WaitAsync(Limit)).Events);

        first.Dispose();
        await Poll.UntilAsync(() => last.AskAsync(create), response => !response.Canceled);
    }

    [Fact]
    public async Task One_connection_whose_uploads_stall_leaves_memory_for_others()
    {
        await using var node = await EtcdNode.StartAsync(SmallNode);
        var value = new string('x', 30_000);
        var begun = Frame(PutOp("stalled", value).RequestPut).AsMemory(..100);
        var calls = new List<Task>();
        // More than the memory for requests and the backlog take, so some are refused.
        while (calls.Count < 300)
        {
            var call = new HttpRequestMessage(HttpMethod.Post, Put)
            {
                Content = new StalledContent(begun) { Headers = { ContentType = new("application/grpc") } },
                Version = HttpVersion.Version20,
                VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            };
            calls.Add(Record.ExceptionAsync(() => node.Client.Http.SendAsync(call)));
        }

        await Task.WhenAny(calls).WaitAsync(Limit);

        await node.Client.PutAsync("served", value).WaitAsync(Limit);
        Assert.InRange(node.Budget.Backlog.Taken, 1, node.Budget.Backlog.MaxLarge);
    }

    [Fact]
    public async Task Keep_alives_beyond_the_share_of_a_connection_wait_for_their_turn()
    {
        var request = new LeaseKeepAliveRequest { ID = await _etcd.GrantAsync(600) };
        await Task.WhenAll(Enumerable.Range(0, 16).Select(async _ =>
        {
            using var stream = _etcd.Stream<LeaseKeepAliveResponse>(KeepAlive);
            for (var i = 0; i < 256; i++) await stream.RequestStream.WriteAsync(request);
            for (var i = 0; i < 256; i++) Assert.Equal(600, (await stream.NextAsync()).TTL);
        }));
    }

    [Fact]
    public async Task Keep_alives_are_answered_in_order_while_no_memory_is_free()
    {
        long[] leases = [await _etcd.GrantAsync(600), await _etcd.GrantAsync(700), await _etcd.GrantAsync(800)];
        var (requests, responses) = (_node.Budget.Requests, _node.Budget.Responses);
        await Poll.UntilAsync(() => requests.Taken + responses.Taken == 0, Limit);
        Assert.True(requests.TryTake(requests.MaxBytes) && responses.TryTake(responses.MaxBytes));
        using var stream = _etcd.Stream<LeaseKeepAliveResponse>(KeepAlive);
        var sent = Enumerable.Range(0, 600).Select(i => leases[i % 3]).ToList();

        foreach (var id in sent) await stream.RequestStream.WriteAsync(new LeaseKeepAliveRequest { ID = id });
        await stream.RequestStream.CompleteAsync();
        var answered = await stream.ResponseStream.ReadAllAsync().Select(response => response.ID).ToListAsync();
        requests.Return(requests.MaxBytes);
        responses.Return(responses.MaxBytes);

        Assert.Equal(sent, answered);
    }

    [Fact]
    public async Task A_list_of_leases_waits_for_its_memory()
    {
        var (lease, responses) = (await _etcd.GrantAsync(600), _node.Budget.Responses);
        await Poll.UntilAsync(() => responses.Taken == 0, Limit);
        Assert.True(responses.TryTake(responses.MaxLarge));

        var list = _etcd.CallAsync<LeaseLeasesResponse>("etcdserverpb.Lease/LeaseLeases", new LeaseLeasesRequest());
        await Poll.UntilAsync(() => responses.Waiting == 1, Limit);
        responses.Return(responses.MaxLarge);

        Assert.Contains(lease, (await list).Leases.Select(status => status.ID));
    }

    [Fact]
    public async Task A_lease_lists_more_keys_than_fit_into_a_native_message()
    {
        var (lease, padding) = (await _etcd.GrantAsync(600), new string('k', 60_000));
        for (var i = 0; i < 50; i++)
            await _etcd.CallAsync<PutResponse>(Put, new PutRequest { Key = B($"{i}{padding}"), Lease = lease });

        var found = await _etcd.CallAsync<LeaseTimeToLiveResponse>(
            "etcdserverpb.Lease/LeaseTimeToLive", new LeaseTimeToLiveRequest { ID = lease, Keys = true });

        Assert.Equal(50, found.Keys.Count);
    }

    private static byte[] Frame(IMessage message) =>
        [0, .. BitConverter.GetBytes(IPAddress.HostToNetworkOrder(message.CalculateSize())), .. message.ToByteArray()];

    // 24 MB, which is more than a client's flow control window.
    private async Task<RangeRequest> FillAsync(string prefix)
    {
        for (var i = 0; i < 16; i++) await _etcd.PutAsync($"{prefix}{i}", new string('x', 1_500_000));
        return new RangeRequest { Key = B(prefix), RangeEnd = EndOf(prefix) };
    }

    private async Task<HttpResponseMessage> PostAsync(string method, HttpContent content)
    {
        content.Headers.ContentType = new("application/grpc");
        using var request = new HttpRequestMessage(HttpMethod.Post, method)
        {
            Content = content,
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        return await _etcd.Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
    }

    private sealed class StalledContent(ReadOnlyMemory<byte> start) : HttpContent
    {
        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
            throw new NotSupportedException();

        protected override async Task SerializeToStreamAsync(
            Stream stream, TransportContext? context, CancellationToken cancellationToken)
        {
            await stream.WriteAsync(start, cancellationToken);
            await stream.FlushAsync(cancellationToken);
            await Task.Delay(Timeout.Infinite, cancellationToken);
        }

        protected override bool TryComputeLength(out long length)
        {
            length = 0;
            return false;
        }
    }
}
