using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using RecoverKV.Client;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Diagnostics;

namespace RecoverKV.Specs.Client;

/// <summary>The client's metrics and spans.</summary>
[Collection(nameof(ProcessWide))]
public sealed class TelemetrySpec
{
    private const string Duration = "db.client.operation.duration";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Each_call_is_reported_once_without_its_key_or_value(bool traces)
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        using var seen = new Listeners(cluster, traces);

        await client.PutAsync("secret", "secret");
        await client.PutAsync("secret", "secret", new PutOptions());
        await client.PutIfAbsentAsync("secret", "secret");
        await client.GetAsync("secret");
        await client.GetManyAsync(["secret"]);
        Assert.Single(client.ScanAsync(KeyRange.Prefix("secret")).ToBlockingEnumerable());
        await client.RangeAsync(KeyRange.Prefix("secret"));
        await client.Transaction().IfExists("secret").CommitAsync();
        await Assert.ThrowsAsync<NotANumberException>(() => client.IncrementAsync("secret"));
        await client.DeleteAsync("secret");
        await client.DeleteAsync(KeyRange.Prefix("secret"));
        await using var held = await client.LockAsync("secret");
        await Assert.ThrowsAsync<TakenException>(() => client.LockAsync("secret", new() { Wait = TimeSpan.Zero }));
        Assert.Throws<RevisionUnknownException>(
            () => client.ScanAsync(new() { Revision = 999 }).ToBlockingEnumerable().ToList());

        string[] expected =
        [
            "compare_and_set", "delete", "delete_range", "get", "get_many",
            "increment RecoverKV.Client.NotANumberException", "lock", "lock RecoverKV.Client.TakenException", "put",
            "put", "range", "scan", "scan RecoverKV.Client.RevisionUnknownException", "transaction",
        ];
        await Poll.UntilAsync(() => seen.Of(Duration).Count() >= expected.Length);
        await Poll.UntilAsync(() => !traces || seen.Spans.Count >= expected.Length);
        Assert.Equal(expected, seen.Of(Duration).Select(Describe).Order(StringComparer.Ordinal));
        var spanTags = seen.Spans.Select(span => span.TagObjects.ToDictionary()).ToList();
        Assert.Equal(traces ? expected : [], spanTags.Select(Describe).Order(StringComparer.Ordinal));
        Assert.All(seen.Of(Duration).Concat(spanTags), tags =>
        {
            Assert.Equal(("recoverkv", "127.0.0.1"), (tags["db.system.name"], tags["server.address"]));
            Assert.Equal("default", tags["db.namespace"]);
            Assert.DoesNotContain("secret", string.Join(' ', tags));
        });
        Assert.All(seen.Spans, span => Assert.Equal(
            (ActivityKind.Client, null, span.GetTagItem("error.type") is not null),
            (span.Kind, span.StatusDescription, span.Status == ActivityStatusCode.Error)));

        static string Describe(Dictionary<string, object?> tags) =>
            $"{tags["db.operation.name"]} {tags.GetValueOrDefault("error.type")}".TrimEnd();
    }

    [Fact]
    public async Task A_span_is_a_child_of_the_caller_and_ends_before_the_call_returns()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        using var seen = new Listeners(cluster, traces: true);
        using var request = new Activity("request").Start();

        Task[] calls = [client.PutAsync("k", "v"), client.GetAsync("k")];
        Assert.Same(request, Activity.Current);
        await Task.WhenAll(calls);

        Assert.Equal([request.Id, request.Id], seen.Spans.Select(span => span.ParentId));
    }

    [Fact]
    public async Task A_lost_node_and_a_new_sequencer_are_counted()
    {
        await using var cluster = new FakeCluster(3);
        await using var client = await cluster.ConnectAsync();
        using var seen = new Listeners(cluster, traces: false);
        await client.PutAsync("k", "v");

        (cluster.Sequencer, cluster.Epoch) = ("n2", 2);
        cluster.Nodes[0].Stop();
        await client.PutAsync("k", "w");

        await Poll.UntilAsync(() => seen.Of("recoverkv.client.sequencer.changes").Any());
        Assert.Single(seen.Of("recoverkv.client.sequencer.changes"));
        Assert.Equal("n1", Assert.Single(seen.Of("recoverkv.client.connections.lost"))["recoverkv.node"]);
    }

    [Fact]
    public void Without_a_listener_a_call_allocates_nothing_and_keeps_its_task()
    {
        var telemetry = new ClientTelemetry(
            new ContactPoint("127.0.0.1", 1), "default", _ => Assert.Fail("Nothing is queued."));
        var task = new TaskCompletionSource<int>().Task;
        WriteOperation[] put = [new(OperationKind.Put, "k", default)];
        _ = telemetry.Start("get").Track(task);

        var before = GC.GetAllocatedBytesForCurrentThread();
        var (read, write) = (telemetry.Start("get").Track(task), telemetry.Start(put).Track(task));

        Assert.Equal(0, GC.GetAllocatedBytesForCurrentThread() - before);
        Assert.True(read == task && write == task);
    }

    /// <summary>Collects what the clients of one cluster report.</summary>
    private sealed class Listeners : IDisposable
    {
        private readonly ConcurrentQueue<(string Name, Dictionary<string, object?> Tags)> _measurements = new();
        private readonly MeterListener _meters = new();
        private readonly ActivityListener _activities;
        private readonly object _port;

        public Listeners(FakeCluster cluster, bool traces)
        {
            _port = cluster.Nodes[0].Port;
            _meters.InstrumentPublished = (instrument, listener) =>
            {
                if (instrument.Meter.Name == RecoverKvTelemetry.MeterName) listener.EnableMeasurementEvents(instrument);
            };
            _meters.SetMeasurementEventCallback<double>((instrument, _, tags, _) => Add(instrument, tags));
            _meters.SetMeasurementEventCallback<long>((instrument, _, tags, _) => Add(instrument, tags));
            _meters.Start();
            _activities = new ActivityListener
            {
                ShouldListenTo = source => traces && source.Name == RecoverKvTelemetry.ActivitySourceName,
                Sample = (ref _) => ActivitySamplingResult.AllDataAndRecorded,
                ActivityStopped = span =>
                {
                    if (_port.Equals(span.GetTagItem("server.port"))) Spans.Enqueue(span);
                },
            };
            ActivitySource.AddActivityListener(_activities);
        }

        public ConcurrentQueue<Activity> Spans { get; } = new();

        public IEnumerable<Dictionary<string, object?>> Of(string instrument) => _measurements
            .Where(m => m.Name == instrument && _port.Equals(m.Tags["server.port"])).Select(m => m.Tags);

        public void Dispose()
        {
            _meters.Dispose();
            _activities.Dispose();
        }

        private void Add(Instrument instrument, ReadOnlySpan<KeyValuePair<string, object?>> tags) =>
            _measurements.Enqueue((instrument.Name, tags.ToArray().ToDictionary()));
    }
}
