using System.Runtime.InteropServices;
using RecoverKV.Actors.Protocol.Pace;

namespace RecoverKV.Actors.Protocol;

/// <summary>
/// R6: the fetches that a replica has sent, and its experience with each peer. It decides when to ask, whom, and which
/// responses count. Safety does not depend on it, because each fetched entry is checked. Not thread-safe.
/// </summary>
/// <param name="context">The replica's.</param>
internal sealed class FetchTracker(ProtocolContext context)
{
    // Ids of different runs differ: a late answer to an earlier run is none to this one.
    private const long IdsOfARun = 0x3FFF_FFFF_FF00_0000;
    private const int MaxLate = 32;

    // In fetch timeouts: the longest wait for a response, because what a peer delivers may be another space's.
    private const int MaxWait = 60;

    private readonly ProtocolOptions _options = context.Options;
    private readonly Dictionary<long, OpenFetch> _underWay = [];

    // Those that were given up: what comes too late is as good.
    private readonly Queue<(long Id, OpenFetch Fetch)> _late = new();
    private readonly Dictionary<NodeId, FlowWindow> _flows = [];
    private readonly Dictionary<NodeId, TimeSpan> _failedAt = [];

    // Who sent something that was lacking, and when last.
    private readonly Dictionary<NodeId, TimeSpan> _gaveAt = [];

    // R10: who has said that its log lacks what this replica lacks, with the uid of its checkpoint.
    private readonly Dictionary<NodeId, (Uid Checkpoint, TimeSpan At)> _compacted = [];
    private long _id = context.Options.Run & IdsOfARun;
    private int _nextPeer;

    // The mean size of the last entries; 0 before the first. It falls only by half at a time. A few small entries would
    // otherwise make one fetch span the whole gap, and the next ones take the link for entries far above it.
    private long _entryBytes;

    private sealed record OpenFetch(NodeId Peer, UidRange Range, FlowMark Mark)
    {
        public TimeSpan SilentSince { get; set; } = Mark.At;
    }

    /// <summary>The bytes of parts and missing entries that have arrived since the start.</summary>
    public long Taken { get; set; }

    // Where answers come sooner than this, one at a time: more would only delay new writes. A long link is filled all
    // the same.
    private TimeSpan Soon => _options.FetchTimeout / 40;

    // For so long it counts what a peer has failed in, or said.
    private TimeSpan Lately => 2 * context.Timing.FetchTimeout;

    /// <summary>An id for a question to a peer that no other one has.</summary>
    public long NextId() => ++_id;

    /// <summary>The window for the entries and parts that a peer sends.</summary>
    public FlowWindow FlowFrom(NodeId peer) =>
        CollectionsMarshal.GetValueRefOrAddDefault(_flows, peer, out _) ??= new FlowWindow(_options);

    /// <summary>Whether the response to a request may be what is arriving from a peer.</summary>
    public bool IsArriving(NodeId peer, FlowMark asked) =>
        context.IsDelivering(peer) && context.Now - asked.At < MaxWait * context.Timing.FetchTimeout;

    /// <summary>Gives up the fetches whose peers have been silent for too long.</summary>
    public void Expire(TimeSpan now)
    {
        foreach (var (id, fetch) in _underWay)
        {
            if (IsArriving(fetch.Peer, fetch.Mark)) fetch.SilentSince = now;
            if (now - fetch.SilentSince <= context.Timing.FetchTimeout) continue;
            _underWay.Remove(id);
            Failed(now, fetch.Peer);
            _late.Enqueue((id, fetch));
            if (_late.Count > MaxLate) _late.Dequeue();
        }
    }

    /// <summary>Whether there may be room for another fetch.</summary>
    /// <param name="now">The local clock.</param>
    /// <param name="mayRunAhead">Whether there is memory for more entries above a gap.</param>
    public bool MayAsk(TimeSpan now, bool mayRunAhead)
    {
        foreach (var fetch in _underWay.Values)
            if (now - fetch.Mark.At < Soon) return false;
        return _underWay.Count < (mayRunAhead ? _options.FetchesInFlight : 1);
    }

    /// <summary>The next fetch, which is in flight from now on; null if all that is missing was asked for, or the
    /// window is full.</summary>
    /// <param name="now">The local clock.</param>
    /// <param name="held">What the log has.</param>
    /// <param name="target">Up to where it is to be whole.</param>
    /// <param name="peers">Who may be asked; at least one.</param>
    public (NodeId Peer, long Id, UidRange Range)? Ask(TimeSpan now, UidSet held, Uid target, NodeId[] peers)
    {
        var asked = new UidSet();
        foreach (var fetch in _underWay.Values) asked.Add(fetch.Range);
        foreach (var gap in held.Missing(new UidRange(held.Contiguous.Next, target)))
        {
            foreach (var (first, last) in asked.Missing(gap))
            {
                var peer = Pick(now, peers, held.Contiguous);
                var flow = FlowFrom(peer);
                // All peers share this node's link, so the fetches to the others count too.
                if (_underWay.Count >= flow.Responses) return null;
                var (id, range) = (NextId(), new UidRange(first, Uid.Min(last, first + (SpanOf(flow) - 1))));
                _underWay.Add(id, new OpenFetch(peer, range, flow.Mark(now)));
                _nextPeer++;
                return (peer, id, range);
            }
        }

        return null;
    }

    // How many uids a fetch asks for: about eight responses' worth at most. The next fetch in flight begins after them,
    // and its entries stay in memory until the gap is closed.
    private long SpanOf(FlowWindow flow) => _entryBytes == 0
        ? _options.FetchEntries
        : Math.Min(
            8 * Math.Max(Math.Min(flow.MessageBytes, _options.FetchBytes), _entryBytes) / _entryBytes,
            _options.FetchEntries);

    // The peers in turn; one that failed lately only if all did, and one that said that it has forgotten what is
    // lacking last of all. One whose link is much slower than another's would hold up the rest.
    private NodeId Pick(TimeSpan now, NodeId[] peers, Uid held)
    {
        var among = new[]
        {
            peers.Where(p => !HasFailed(now, p)), peers.Where(p => CheckpointOf(now, p, held) is null), peers,
        }.Select(some => some.ToArray()).First(some => some.Length > 0);
        var widest = among.Max(peer => FlowFrom(peer).Bytes);
        among = Array.FindAll(among, peer => 4 * FlowFrom(peer).Bytes >= widest);
        return among[_nextPeer % among.Length];
    }

    /// <summary>A peer has answered with entries: the range that it was asked for; null if the answer does not count.
    /// </summary>
    public UidRange? Answered(NodeId peer, Entries answer)
    {
        if ((End(peer, answer.Id) ?? (answer.Batches.Length == 0 ? null : Late(peer, answer.Id))) is not { } fetch)
            return null;
        if (answer.CountBytes() is > 0 and var bytes)
        {
            var mean = Math.Max(1, bytes / answer.Batches.Sum(batch => batch.Requests.Count));
            _entryBytes = Math.Max(mean, _entryBytes / 2);
            FlowFrom(peer).Delivered(fetch.Mark, context.Now, bytes);
        }

        return fetch.Range;
    }

    /// <summary>R10: a peer has answered that only its checkpoint has them; false if the answer does not count.
    /// </summary>
    public bool Answered(TimeSpan now, NodeId peer, Compacted answer)
    {
        if ((End(peer, answer.Id) ?? Late(peer, answer.Id)) is null) return false;
        _compacted[peer] = (answer.Checkpoint, now);
        Failed(now, peer);
        return true;
    }

    private OpenFetch? End(NodeId peer, long id)
    {
        if (!_underWay.TryGetValue(id, out var fetch) || fetch.Peer != peer) return null;
        _underWay.Remove(id);
        // The responses to later fetches have waited behind this one.
        foreach (var (otherId, other) in _underWay)
            if (otherId > id && other.Peer == peer) other.SilentSince = context.Now;
        return fetch;
    }

    private OpenFetch? Late(NodeId peer, long id) =>
        _late.FirstOrDefault(l => l.Id == id && l.Fetch.Peer == peer).Fetch;

    /// <summary>R10: the uid of the peer's checkpoint, if it has said lately that nothing else has what comes behind
    /// <paramref name="held"/>. What is behind its checkpoint is in its log.</summary>
    public Uid? CheckpointOf(TimeSpan now, NodeId peer, Uid held) =>
        _compacted.TryGetValue(peer, out var said) && now - said.At <= Lately && said.Checkpoint > held
            ? said.Checkpoint
            : null;

    /// <summary>The peer has sent something that was lacking.</summary>
    public void Gave(TimeSpan now, NodeId peer) => _gaveAt[peer] = now;

    /// <summary>When it did so last; null if never.</summary>
    public TimeSpan? GaveAt(NodeId peer) => _gaveAt.TryGetValue(peer, out var at) ? at : null;

    /// <summary>The peer was of no use: others are asked first for a while.</summary>
    public void Failed(TimeSpan now, NodeId peer) => _failedAt[peer] = now;

    /// <summary>Whether it was so lately.</summary>
    public bool HasFailed(TimeSpan now, NodeId peer) => _failedAt.TryGetValue(peer, out var at) && now - at <= Lately;

    /// <summary>What was asked for, in the name of another log, is not taken any more.</summary>
    public void ForgetFetches()
    {
        _underWay.Clear();
        _late.Clear();
    }

    /// <summary>All peers are tried anew.</summary>
    public void ForgetFailures() => _failedAt.Clear();

    /// <summary>R10: what peers have said of their checkpoints counts no more.</summary>
    public void ForgetCheckpoints() => _compacted.Clear();
}
