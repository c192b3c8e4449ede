using RecoverKV.Actors.Protocol.Sequencing;
using RecoverKV.Actors.State;

namespace RecoverKV.Actors.Protocol;

/// <summary>R3, R4: assigns uids to queued requests, broadcasts them in batches, keeps each batch for resending until
/// it is committed, and owns the commit point. Not thread-safe.</summary>
/// <param name="context">The sequencer's context.</param>
/// <param name="view">The view whose uids are assigned.</param>
/// <param name="queue">The requests that wait for a uid.</param>
/// <param name="followers">The receivers.</param>
/// <param name="committed">The committed uid that is known at the activation of the view.</param>
internal sealed class BatchPipeline(
    ProtocolContext context, View view, WriteQueue queue, FollowerSet followers, Uid committed)
{
    // The slowest link that is assumed at first, in bytes per millisecond, for a small window and for a large one. Each
    // resend halves the assumption.
    private const int MinLinkRate = 125, FastLinkRate = 1024;

    // A replica that lags by this many heartbeat rounds, beside its distance, still follows the log.
    private const int RecentRounds = 4;

    // A commit within this time is worth waiting for.
    private static readonly TimeSpan QuickCommit = TimeSpan.FromMilliseconds(10);

    // So many requests cost about as much to apply as one more batch does.
    private const int WorthABatch = 64;

    private readonly ProtocolOptions _options = context.Options;

    // Invariant: these are consecutive, end at Last, and cover every uid of this view above Committed.
    private readonly Queue<(Batch Batch, long Bytes, TimeSpan SentAt)> _inFlight = new();
    private bool _commitsQuickly;

    // The commit point at the latest heartbeat rounds, indexed by their numbers.
    private readonly Uid[] _committedAt = new Uid[64];
    private long _round;

    /// <summary>The last uid that has been assigned, in this view or before it.</summary>
    public Uid Last { get; private set; } = view.FirstUid.Previous;

    /// <summary>The size of the batches that are not committed yet.</summary>
    public long BytesInFlight { get; private set; }

    /// <summary>How long the last commit took.</summary>
    public TimeSpan CommitTime { get; private set; }

    /// <summary>R15: the commit point of a few heartbeat rounds ago.</summary>
    public Uid RecentlyCommitted => CommittedBefore(RecentRounds);

    /// <summary>R10: the last uid that this node's journal no longer has.</summary>
    public Uid Truncated { get; set; }

    /// <summary>The commit point.</summary>
    public Uid Committed { get; private set; } = committed;

    /// <summary>R18: whether all is committed, except for a recent entry of the lease clock in a view that may
    /// rest.</summary>
    public bool IsQuiet => Committed == Last
        || (followers.Own.MayRest && Committed.Next == Last && _inFlight.TryPeek(out var only)
            && LeaseClock.IsEntry(only.Batch.Requests[^1])
            && context.Now - only.SentAt < context.Timing.ResendInterval);

    // The slowest in-sync member sets the size, because every commit waits for it. The batches in flight must be
    // able to fill its window, which otherwise never grows behind a slow disk.
    private long BatchBytes
    {
        get
        {
            long bytes = _options.BatchBytes;
            foreach (var member in followers.InSync)
            {
                if (member != followers.Own && member.Window.Flow is var flow)
                    bytes = Math.Min(bytes, Math.Max(flow.MessageBytes, flow.Bytes / _options.BatchesInFlight));
            }

            return bytes;
        }
    }

    public void BeginRound(long round) => _committedAt[(_round = round) % _committedAt.Length] = Committed;

    /// <summary>Whether a replica follows the log closely. One that fetches its entries lags by up to three round
    /// trips, and a few entries are no lag.</summary>
    public bool IsNear(FollowerProgress follower) =>
        follower.Contiguous + _options.BatchesInFlight >= CommittedBefore(RecentRounds + 3 * (_round - follower.Round));

    /// <summary>Whether a member reports that a batch is still arriving. What arrives may be another space's, so that
    /// counts only for the time that the batches need at an eighth of the slowest link.</summary>
    public bool IsReceiving(FollowerProgress follower) => follower.IsReceiving
        && context.Now - follower.ProgressAt < TimeSpan.FromMilliseconds(8 * BytesInFlight / MinLinkRate);

    /// <summary>Sends as many batches as may be sent now.</summary>
    public void Send()
    {
        while (MaySend())
        {
            var (requests, bytes) = queue.DequeueBatch(BatchBytes);
            if (_options.WallClock?.Invoke() is { } time)
                for (var i = 0; i < requests.Count; i++) requests[i] = requests[i].At(time);
            var batch = new Batch(view.Epoch, Last.Next, requests);
            var append = new Append(view.Epoch, batch, Committed);
            _inFlight.Enqueue((batch, bytes, context.Now));
            BytesInFlight += bytes;
            // This node's disk is given the batch first, because it has no network to hide its latency behind.
            context.Replicate(followers.Own.Member.Node, append);
            foreach (var follower in followers.All)
            {
                follower.SendingAfter(context.Now, Last);
                if (!follower.IsInSync && !(follower.Contiguous >= Truncated && Follows(follower, bytes))) continue;
                follower.Window.Sent(context.Now, batch.Last, bytes);
                if (follower != followers.Own) context.Send(follower.Member.Node, append);
            }

            Last = batch.Last;
        }
    }

    // A replica outside the in-sync set fetches what it is not sent. One that is far behind gets only heartbeats, so
    // that its link is free for that.
    private bool Follows(FollowerProgress follower, long bytes) =>
        !follower.HasLeft && IsNear(follower) && follower.Window.HasRoom(bytes);

    private Uid CommittedBefore(long rounds) =>
        _committedAt[Math.Max(1, _round - Math.Clamp(rounds, 0, _committedAt.Length - 1)) % _committedAt.Length];

    private bool HasRoom(long bytes)
    {
        if (_inFlight.Count == 0) return true;
        foreach (var member in followers.InSync)
            if (member != followers.Own && !member.Window.HasRoom(bytes)) return false;
        return BytesInFlight + bytes <= (long)_options.BatchBytes * _options.BatchesInFlight;
    }

    // Each batch costs every replica an fsync and its messages, so batches grow with the load, and nothing waits
    // without load. Beside others in flight, a batch needs at least half as many requests as they have. While commits
    // are quick, a small one waits for the next commit.
    private bool MaySend()
    {
        if (!queue.TryPeek(out var first) || _inFlight.Count >= _options.BatchesInFlight) return false;
        if (_inFlight.Count == 0) return true;
        var most = BatchBytes;
        if (!HasRoom(Math.Max(first.Encoded.Length, Math.Min(queue.Bytes, most)))) return false;
        return (2L * queue.Count >= Last - Committed && (!_commitsQuickly || queue.Count >= WorthABatch))
            || queue.Count >= _options.BatchRequests || queue.Bytes >= most;
    }

    /// <summary>R4: moves the commit point to a uid that every in-sync member has on disk.</summary>
    public void Commit(Uid heldByAll)
    {
        var committed = Uid.Min(heldByAll, Last);
        if (committed <= Committed) return;
        Committed = committed;
        while (_inFlight.TryPeek(out var oldest) && oldest.Batch.Last <= committed)
        {
            BytesInFlight -= _inFlight.Dequeue().Bytes;
            CommitTime = context.Now - oldest.SentAt;
            _commitsQuickly = CommitTime < QuickCommit;
        }

        // This node's replica produces the responses, so it is always notified at once. The others learn the commit
        // point from the next batch if one follows now.
        var commit = new Commit(view.Epoch, committed);
        context.Replicate(followers.Own.Member.Node, commit);
        if (MaySend())
        {
            Send();
            return;
        }

        foreach (var follower in followers.All)
        {
            if (follower != followers.Own && (follower.IsInSync ? !follower.HasLeft : Follows(follower, 0)))
                context.Send(follower.Member.Node, commit);
        }
    }

    /// <summary>Sends again what an in-sync member on another node has not acknowledged in time. It cannot fetch
    /// uncommitted entries from anyone else (R6).</summary>
    public void Resend()
    {
        foreach (var follower in followers.InSync)
        {
            if (follower == followers.Own || !IsOverdue(follower)) continue;
            follower.Resending(context.Now);
            var missing = new UidRange(follower.Contiguous.Next, Last);
            var bytes = Math.Min(_options.FetchBytes, follower.Window.Flow.Bytes);
            foreach (var batch in EntryRun.Select(missing, EntryAt, _options.FetchEntries, bytes))
                context.Send(follower.Member.Node, new Append(view.Epoch, batch, Committed));
        }
    }

    // Entries that may still be crossing a slow link are not sent again, because that would delay them further. The
    // member reports a message that takes long, unless the heartbeats wait behind it too.
    private bool IsOverdue(FollowerProgress follower)
    {
        if (follower.Contiguous >= Last || IsReceiving(follower)) return false;
        var rate = Math.Clamp(follower.Window.Flow.Bytes / 1000, MinLinkRate, FastLinkRate);
        var inTransit = TimeSpan.FromMilliseconds(BytesInFlight / rate);
        if (inTransit > context.Timing.ResendInterval && context.Now - follower.HeardAt > context.Timing.ResendInterval)
            return false;
        inTransit = Times.Min(inTransit, _options.FetchTimeout) * (1 << follower.Resends);
        var timeout = context.Timing.ResendInterval + inTransit;
        var hasGap = follower.Highest > follower.Contiguous;
        return context.Now - follower.ResentAt >= timeout
            && context.Now - follower.ProgressAt >= (hasGap ? inTransit : timeout);
    }

    private LogEntry? EntryAt(Uid uid)
    {
        foreach (var (batch, _, _) in _inFlight)
            if (uid >= batch.First && uid <= batch.Last) return batch.EntryAt((int)(uid - batch.First));
        return null;
    }
}
