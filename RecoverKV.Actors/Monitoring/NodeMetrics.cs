using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using Akka.Actor;
using Akka.Actor.Setup;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Monitoring;

/// <summary>What a node's process counts and times. It outlives restarts of the node within the process, and reaches
/// the actors through the setup of their system. What can be read from the replica's state is not kept here.
/// Thread-safe.</summary>
internal sealed class NodeMetrics : Setup
{
    private static readonly Front[] Fronts = Enum.GetValues<Front>();
    private static readonly RequestKind[] Kinds = Enum.GetValues<RequestKind>();
    private static readonly AuthEvent[] AuthEvents = Enum.GetValues<AuthEvent>();
    private static readonly NodeMetrics Unobserved = new();

    private readonly RequestMetrics[] _requests;
    private readonly long[] _connections = new long[Fronts.Length];
    private readonly long[] _authEvents = new long[AuthEvents.Length];
    private readonly Histogram<double>? _journalSyncs;
    private readonly Histogram<int>? _batchSizes;
    private readonly ConcurrentDictionary<string, PeerMetrics> _peers = [];
    private long _elections;
    private long _sequencerChanges;
    private long _scannedAt = Stopwatch.GetTimestamp();

    /// <param name="meter">Gets the instruments. Without one, only the node's status shows the counts.</param>
    public NodeMetrics(Meter? meter = null)
    {
        var seconds = new InstrumentAdvice<double> { HistogramBucketBoundaries = RequestTotals.Bounds };
        var durations = meter?.CreateHistogram(
            "recoverkv.request.duration", "s", "Time from the arrival of a request to its response.", null, seconds);
        _requests = [.. Fronts.SelectMany(front => Kinds.Select(kind => new RequestMetrics(front, kind, durations)))];
        if (meter is null) return;
        _journalSyncs = meter.CreateHistogram(
            "recoverkv.journal.sync.duration", "s", "Time to write a journal transaction, with its fsync.", null,
            seconds);
        _batchSizes = meter.CreateHistogram(
            "recoverkv.batch.requests", null, "Writes in each batch that this node sent as the sequencer.", null,
            new InstrumentAdvice<int> { HistogramBucketBoundaries = [1, 2, 4, 8, 16, 32, 64, 128, 256, 512] });
        meter.CreateObservableCounter(
            "recoverkv.requests", () => _requests.SelectMany(requests => requests.Observe()), null,
            "Requests that this node answered.");
        meter.CreateObservableGauge(
            "recoverkv.connections",
            () => Fronts.Select(front => new Measurement<long>(ConnectionsOf(front), Label("front", front))), null,
            "Open connections of clients.");
        meter.CreateObservableCounter(
            "recoverkv.elections", () => Volatile.Read(ref _elections), null,
            "Elections in which this node was the candidate.");
        meter.CreateObservableCounter(
            "recoverkv.sequencer.changes", () => Volatile.Read(ref _sequencerChanges), null,
            "Times that this node accepted another node as the sequencer.");
        meter.CreateObservableCounter(
            "recoverkv.auth.events",
            () => AuthEvents.Select(
                kind => new Measurement<long>(Volatile.Read(ref _authEvents[(int)kind]), Label("event", kind))),
            null, "Logins, refusals and administrative actions.");
        meter.CreateObservableGauge(
            "recoverkv.auth.enabled", () => IsAuthEnabled ? 1 : 0, null, "Whether authentication is enabled.");
    }

    /// <summary>Whether authentication is enabled, as far as this node has applied the log.</summary>
    public bool IsAuthEnabled { get; set; }

    /// <summary>The open connections of all fronts.</summary>
    public long Connections => Fronts.Sum(ConnectionsOf);

    public long SequencerChanges => Volatile.Read(ref _sequencerChanges);

    /// <summary>The time since a scan last found the replica's files intact, or else since the start.</summary>
    public TimeSpan ScanAge => Stopwatch.GetElapsedTime(Volatile.Read(ref _scannedAt));

    public DurationCounts JournalSyncs { get; } = new();

    /// <summary>The metrics of the node that an actor system belongs to.</summary>
    public static NodeMetrics Of(ActorSystem system) => system.Settings.Setup.Get<NodeMetrics>().GetOrElse(Unobserved);

    /// <summary>A label whose value is the name of an enum member.</summary>
    public static KeyValuePair<string, object?> Label<T>(string name, T value) where T : struct, Enum =>
        new(name, value.ToString().ToLowerInvariant());

    /// <summary>The requests of one kind on one front.</summary>
    public RequestMetrics Requests(Front front, RequestKind kind) => _requests[(int)front * Kinds.Length + (int)kind];

    /// <summary>The requests of these kinds on all fronts.</summary>
    public RequestTotals Totals(params RequestKind[] kinds) => Fronts
        .SelectMany(front => kinds.Select(kind => Requests(front, kind)))
        .Aggregate(RequestTotals.None, (sum, requests) => requests.AddTo(sum));

    public PeerMetrics Peer(string node) => _peers.GetOrAdd(node, static _ => new PeerMetrics());

    /// <summary>A client has connected.</summary>
    public void Connected(Front front) => Interlocked.Increment(ref _connections[(int)front]);

    /// <summary>A client's connection has ended.</summary>
    public void Disconnected(Front front) => Interlocked.Decrement(ref _connections[(int)front]);

    /// <summary>Counts a connection for as long as it is served.</summary>
    public async Task WhileConnectedAsync(Front front, Func<Task> serve)
    {
        Connected(front);
        try
        {
            await serve().ConfigureAwait(false);
        }
        finally
        {
            Disconnected(front);
        }
    }

    /// <summary>A journal transaction that began at this <see cref="Stopwatch"/> timestamp is durable.</summary>
    public void JournalSynced(long begun)
    {
        var duration = Stopwatch.GetElapsedTime(begun);
        JournalSyncs.Record(duration);
        _journalSyncs?.Record(duration.TotalSeconds);
    }

    /// <summary>A scan has found the replica's files intact.</summary>
    public void Scanned() => Volatile.Write(ref _scannedAt, Stopwatch.GetTimestamp());

    /// <summary>The sequencer has sent a batch of this many writes.</summary>
    public void BatchSent(int requests) => _batchSizes?.Record(requests);

    /// <summary>Counts an event of the audit log.</summary>
    public void Count(AuthEvent kind) => Interlocked.Increment(ref _authEvents[(int)kind]);

    /// <summary>This node is the candidate of an election.</summary>
    public void ElectionBegun() => Interlocked.Increment(ref _elections);

    /// <summary>This node has accepted a view with another sequencer.</summary>
    public void SequencerChanged() => Interlocked.Increment(ref _sequencerChanges);

    private long ConnectionsOf(Front front) => Volatile.Read(ref _connections[(int)front]);
}
