using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.MultiNode.Specs.Harness;

/// <summary>A session (R9) that writes through given nodes, with retries until there is a final answer.
/// Thread-safe.</summary>
internal sealed class TestSession
{
    private static long s_nonce = 1L << 40;
    private readonly TestCluster _cluster;
    private long _lastNumber, _lowWater = 1;
    private volatile string? _answered;

    private TestSession(TestCluster cluster) => _cluster = cluster;

    public long Id { get; private init; }

    /// <summary>Opens a session.</summary>
    public static async Task<TestSession> OpenAsync(TestCluster cluster, IReadOnlyList<TestNode>? via = null)
    {
        var request = WriteRequestCodec.Create(0, Interlocked.Increment(ref s_nonce), 0, []);
        var opened = await new TestSession(cluster).SendAsync(request, via);
        Assert.Equal(WriteStatus.Done, opened.Status);
        return new TestSession(cluster) { Id = opened.Uid };
    }

    /// <summary>The next request of this session.</summary>
    public WriteRequest Next(params WriteOperation[] operations) =>
        WriteRequestCodec.Create(
            Id, Interlocked.Increment(ref _lastNumber), _lowWater, operations, returnPrevious: true);

    /// <summary>The next request of this session: a command.</summary>
    public WriteRequest Next(Command command) =>
        WriteRequestCodec.Create(Id, Interlocked.Increment(ref _lastNumber), _lowWater, [], command: command);

    /// <summary>Lets the nodes drop the responses so far, as a client does that has received them. No request may be in
    /// flight.</summary>
    public void Release() => _lowWater = _lastNumber + 1;

    /// <summary>Writes to a key of its own and keeps the ledger.</summary>
    public async Task<long> PutAsync(Key key, byte[] value, IReadOnlyList<TestNode>? via = null)
    {
        _cluster.Ledger.Attempt(key, value);
        var answer = await SendAsync(Next(new WriteOperation(OperationKind.Put, key, value)), via);
        Assert.Equal(WriteStatus.Done, answer.Status);
        _cluster.Ledger.Acknowledge(key, answer.Uid);
        return answer.Uid;
    }

    public Task<WriteAnswer> WriteAsync(params WriteOperation[] operations) => SendAsync(Next(operations));

    /// <summary>Sends a request to one of the nodes after the other (null: all), where hints point first, until one of
    /// them has an answer that is final.</summary>
    public async Task<WriteAnswer> SendAsync(WriteRequest request, IReadOnlyList<TestNode>? via = null)
    {
        var nodes = via ?? _cluster.Nodes;
        // Who had the last answer; a node that is down would be waited for.
        var hint = _answered;
        WriteAnswer? last = null;
        var attempts = 0;
        var isFinal = await Poll.TryUntilAsync(async () =>
        {
            var turn = attempts++ % nodes.Count;
            var node = nodes.FirstOrDefault(n => n.Name == hint) ?? nodes[turn];
            var reply = node.IsRunning ? await _cluster.Client.WriteAsync(node, request) : null;
            // Without an answer the hint may be the reason.
            hint = reply?.View?.Sequencer;
            last = reply?.Answer ?? last;
            if (last?.Status is null or WriteStatus.NotSequencer or WriteStatus.Busy) return false;
            _answered = node.Name;
            return true;
        });
        if (isFinal) return last!;

        throw await _cluster.FailureAsync(
            $"the write {request.Session}/{request.Number} through "
            + $"{string.Join(' ', nodes.Select(n => n.Name))} has no "
            + $"final answer (the last was {last?.Status.ToString() ?? "none"})");
    }
}
