namespace RecoverKV.Actors.Protocol;

/// <summary>
/// R6: the fetches that a replica has sent, and its experience with each peer. It decides when to ask, whom, and which
/// responses count. Safety does not depend on it, because each fetched entry is checked. Not thread-safe.
/// </summary>
/// <param name="options">The replica's.</param>
internal sealed class FetchTracker(ProtocolOptions options)
{
    // Ids of different runs differ: a late answer to an earlier run is none to this one.
    private const long IdsOfARun = 0x3FFF_FFFF_FF00_0000;
    private const int MaxLate = 32;

    private readonly Dictionary<long, (NodeId Peer, UidRange Range, TimeSpan SentAt)> _underWay = [];

    // Those that were given up: what comes too late is as good.
    private readonly Queue<(long Id, NodeId Peer, UidRange Range)> _late = new();
    private readonly Dictionary<NodeId, TimeSpan> _failedAt = [];

    // Who sent something that was lacking, and when last.
    private readonly Dictionary<NodeId, TimeSpan> _gaveAt = [];

    // R10: who has said that its log lacks what this replica lacks, with the uid of its checkpoint.
    private readonly Dictionary<NodeId, (Uid Checkpoint, TimeSpan At)> _compacted = [];
    private long _id = options.Run & IdsOfARun;
    private int _nextPeer;

    // How many fetches may be under way: over a thin link, where they come too late, one at a time.
    private int _atOnce = options.FetchesInFlight;

    // How many uids a fetch asks for: about eight responses' worth at most. The next fetch in flight begins after them,
    // and its entries stay in memory until the gap is closed.
    private long _span = options.FetchEntries;

    // Where answers come sooner than this, one at a time: more would only delay new writes. A long link is filled all
    // the same.
    private TimeSpan Soon => options.FetchTimeout / 40;

    // For so long it counts what a peer has failed in, or said.
    private TimeSpan Lately => 2 * Timeout;

    /// <summary>After this time a fetch is given up.</summary>
    public TimeSpan Timeout { get; set; } = options.FetchTimeout;

    /// <summary>An id for a question to a peer that no other one has.</summary>
    public long NextId() => ++_id;

    /// <summary>Gives up what has taken too long.</summary>
    public void Expire(TimeSpan now)
    {
        foreach (var (id, fetch) in _underWay)
        {
            if (now - fetch.SentAt <= Timeout) continue;
            _underWay.Remove(id);
            Failed(now, fetch.Peer);
            _atOnce = 1;
            _late.Enqueue((id, fetch.Peer, fetch.Range));
            if (_late.Count > MaxLate) _late.Dequeue();
        }
    }

    /// <summary>Whether there is room for another fetch.</summary>
    public bool MayAsk(TimeSpan now)
    {
        foreach (var fetch in _underWay.Values)
            if (now - fetch.SentAt < Soon) return false;
        return _underWay.Count < _atOnce;
    }

    /// <summary>The next fetch, which is under way from now on; null if all that is missing was asked for.</summary>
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
                var (peer, id) = (Pick(now, peers, held.Contiguous), NextId());
                var range = new UidRange(first, Uid.Min(last, first + (_span - 1)));
                _underWay.Add(id, (peer, range, now));
                return (peer, id, range);
            }
        }

        return null;
    }

    // The peers in turn; one that failed lately only if all did, and one that said that it has forgotten what is
    // lacking last of all.
    private NodeId Pick(TimeSpan now, NodeId[] peers, Uid held)
    {
        var among = new[]
        {
            peers.Where(p => !HasFailed(now, p)), peers.Where(p => CheckpointOf(now, p, held) is null), peers,
        }.Select(some => some.ToArray()).First(some => some.Length > 0);
        return among[_nextPeer++ % among.Length];
    }

    /// <summary>A peer has answered with entries: the range that it was asked for; null if the answer does not count.
    /// </summary>
    public UidRange? Answered(NodeId peer, Entries answer)
    {
        if (End(peer, answer.Id) is not { } range) return answer.Batches.Length == 0 ? null : Late(peer, answer.Id);
        if (_atOnce < options.FetchesInFlight) _atOnce++;
        if (answer.CountBytes() is > 0 and var bytes)
        {
            var count = answer.Batches.Sum(batch => (long)batch.Requests.Count);
            _span = Math.Min(8 * count * Math.Max(options.FetchBytes, bytes) / bytes, options.FetchEntries);
        }

        return range;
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

    private UidRange? End(NodeId peer, long id) =>
        _underWay.TryGetValue(id, out var fetch) && fetch.Peer == peer && _underWay.Remove(id) ? fetch.Range : null;

    private UidRange? Late(NodeId peer, long id) =>
        _late.Where(l => l.Id == id && l.Peer == peer).Select(l => (UidRange?)l.Range).FirstOrDefault();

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
