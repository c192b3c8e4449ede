using System.Collections.Concurrent;
using Google.Protobuf;
using Grpc.Core;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Specs.Etcd;
using RecoverKV.Specs.Host.Original;
using static RecoverKV.Specs.Etcd.EtcdClient;
using Api = RecoverKV.Server.Etcd.Api;

namespace RecoverKV.Specs.Memory;

/// <summary>Loads that ask more of one node than it has memory for. They run as root, whose password is root.</summary>
/// <param name="port">The first port of a node of a <see cref="LimitedCluster"/>.</param>
/// <param name="token">A token for etcd's API.</param>
internal sealed class GreedyClient(int port, string token)
{
    public static readonly RecoverKvClientOptions AsRoot = new() { User = "root", Password = "root" };

    private static readonly string Text = new('v', 1_000_000);
    private static readonly ByteString Value = B(Text);
    private static readonly Api.RangeRequest Data = new() { Key = B("data/"), RangeEnd = EndOf("data/") };

    // Longer than a round, so that only the node ends a call.
    private static readonly TimeSpan Deadline = TimeSpan.FromMinutes(10);

    private int _puts;

    /// <summary>How the calls have ended, and how many.</summary>
    public ConcurrentDictionary<Outcome, int> Outcomes { get; } = [];

    /// <summary>The loads, each of which runs until it is cancelled.</summary>
    public Dictionary<string, Func<CancellationToken, Task>> Loads => new()
    {
        ["puts"] = end => EtcdAsync("puts", 400, (etcd, i) => etcd.CallAsync<Api.PutResponse>(
            "etcdserverpb.KV/Put", new Api.PutRequest { Key = B($"big/{i % 8}"), Value = Value }), end),
        ["lists"] = end => EtcdAsync("lists", 8, ListAsync, end),
        ["transactions"] = end => EtcdAsync("transactions", 50, (etcd, i) => etcd.TxnAsync(
            new() { RequestPut = new() { Key = B($"big/{i % 8}"), Value = Value, PrevKv = true } },
            new() { RequestRange = new(Data) { Limit = 30 } }), end),
        ["watches"] = WatchAsync,
        ["logins"] = end => EtcdAsync("logins", 200, (etcd, _) => etcd.LoginAsync("root", "root"), end),
        ["native"] = end => Task.WhenAll(Enumerable.Range(0, 24).Select(i => NativeAsync(i, end))),
        ["original"] = OriginalAsync,
    };

    // The client reads the response without keeping it, because eight copies of the data are too much for a spec.
    private async Task ListAsync(EtcdClient etcd, int worker)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, "etcdserverpb.KV/Range")
        {
            Content = new ByteArrayContent([0, 0, 0, 0, (byte)Data.CalculateSize(), .. Data.ToByteArray()]),
            Headers = { { "token", token } },
            Version = new(2, 0),
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        request.Content.Headers.ContentType = new("application/grpc");
        using var response = await etcd.Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        await response.EnsureSuccessStatusCode().Content.CopyToAsync(Stream.Null);
        var fields = response.Headers.Contains("grpc-status") ? response.Headers : response.TrailingHeaders;
        if (Enum.Parse<StatusCode>(fields.GetValues("grpc-status").Single()) is not StatusCode.OK and var code)
            throw new RpcException(new(code, fields.GetValues("grpc-message").Single()));
    }

    // 10,000 watches on 100 streams. Each put is an event for 1,000 of them.
    private Task WatchAsync(CancellationToken end) => Task.WhenAll(
        EtcdAsync("watched puts", 4, (etcd, _) =>
            etcd.PutAsync($"watched/{Interlocked.Increment(ref _puts) % 10}"), end),
        EtcdAsync("watches", 100, async (etcd, _) =>
        {
            using var stream = etcd.Stream<Api.WatchResponse>("etcdserverpb.Watch/Watch");
            // A write to a stream that the node has ended fails as cancelled. The node's status comes with the read.
            var unwritten = await Record.ExceptionAsync(async () =>
            {
                for (var i = 0; i < 100; i++)
                    await stream.RequestStream.WriteAsync(
                        new Api.WatchRequest { CreateRequest = new() { Key = B($"watched/{i % 10}") } }, end);
            });
            while (await stream.ResponseStream.MoveNext(end))
            {
                var response = stream.ResponseStream.Current;
                if (response.CompactRevision > 0) throw Server.Etcd.EtcdErrors.Compacted;
                if (response.Canceled) throw new RpcException(new(StatusCode.ResourceExhausted, response.CancelReason));
                if (response.Events.Count > 0) Count(Outcome.Of("watches", null));
            }

            throw new EndOfStreamException("the node has ended the stream without an error", unwritten);
        }, end));

    private async Task NativeAsync(int number, CancellationToken end)
    {
        // The library retries a busy response, so no call may fail.
        await using var client =
            await RecoverKvClient.ConnectAsync($"127.0.0.1:{port}", AsRoot with { Deadline = Deadline }, default);
        await RepeatAsync("native", 8, async i =>
        {
            if (number % 2 == 0) await client.PutAsync($"big/{i}", Value.Memory, end);
            else await client.RangeAsync(new RangeQuery { Range = KeyRange.Prefix("data/"), Limit = 30 }, default, end);
        }, end);
    }

    private async Task OriginalAsync(CancellationToken end)
    {
        using var client = new OriginalClient(port + 2) { Timeout = Deadline, ThrowsErrors = true };
        await client.InitAsync($"127.0.0.1:{port}");
        await RepeatAsync("original", 50, i => client.SetAsync($"big/{i % 8}", Text), end);
    }

    private async Task EtcdAsync(string name, int workers, Func<EtcdClient, int, Task> call, CancellationToken end)
    {
        using var etcd = new EtcdClient(port + 1) { Limit = Deadline };
        etcd.Http.Timeout = Deadline;
        await RepeatAsync(name, workers, i => call(etcd.With(token), i), end);
    }

    private Task RepeatAsync(string name, int workers, Func<int, Task> call, CancellationToken end) =>
        Task.WhenAll(Enumerable.Range(0, workers).Select(worker => Task.Run(async () =>
        {
            while (!end.IsCancellationRequested)
            {
                var failure = await Record.ExceptionAsync(() => call(worker).WaitAsync(end));
                if (end.IsCancellationRequested) return;
                Count(Outcome.Of(name, failure));
                if (failure is not null) await Task.Delay(500, CancellationToken.None);
            }
        }, CancellationToken.None)));

    private void Count(Outcome outcome) => Outcomes.AddOrUpdate(outcome, 1, (_, count) => count + 1);
}
