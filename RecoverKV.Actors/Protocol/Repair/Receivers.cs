using RecoverKV.Actors.Logs;
using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol.Repair;

/// <summary>R10: the peers that copy a checkpoint of this replica, or fetch the entries after it. Checkpoints go on
/// meanwhile, but the journal keeps the entries that those peers lack, which are their <i>backlog</i>. Not thread-safe.
/// </summary>
/// <remarks>
/// While a link that carries the writes copies a checkpoint, the backlog grows by less than the checkpoint's size, and
/// then it shrinks. It therefore stays below the limit of twice that size plus four times <c>checkpoint.bytes</c>.
/// From a quarter of the limit, the transfer runs at full speed although there are clients. Above the limit, or when
/// the disk needs the space, the peer is given up for a while.
/// </remarks>
internal sealed class Receivers(ProtocolContext context, ReplicaLog log, Checkpoints checkpoints, Quota quota)
{
    // The following times are in fetch timeouts. The entries are kept this long for a silent peer, which may be
    // installing its copy.
    private const int KeepFor = 300;

    // The time over which rates are measured. It covers a value of 1 MiB at 1 Mbit/s.
    private const int Period = 10;

    // The first pause of a peer that was given up, and the longest. Each doubles the last, unless that is forgotten.
    private const int FirstPause = 60, MaxPause = 600, Forgotten = 3600;

    // A peer may have to verify and load the complete copy. It gets one fetch timeout for so many bytes.
    private const long InstallBytes = 8 * 1024 * 1024;

    // A backlog may be this many times as large as the space that is left.
    private const int SpareFactor = 3;

    private readonly Dictionary<NodeId, Receiver> _all = [];

    // The last pause of each node that was given up, and its end.
    private readonly Dictionary<NodeId, (TimeSpan Length, TimeSpan End)> _pauses = [];

    /// <summary>From the host: the limit of a backlog, the checkpoint's size, and the bytes left until the disk counts
    /// as full.</summary>
    public (long Limit, long Checkpoint, long Spare) Sizes { get; set; } = (long.MaxValue, 0, long.MaxValue);

    /// <summary>Whether transfers should run at full speed although there are clients.</summary>
    public bool AreUrgent => quota.IsDiskFull || Current.Any(IsUrgent);

    /// <summary>The peers that cannot catch up.</summary>
    public SlowMember[] TooSlow => [.. _all.Values.Where(peer => peer.IsTooSlow).Select(peer => peer.Figures)];

    /// <summary>The entries above this uid are kept for peers; null if none are.</summary>
    public Uid? KeptAfter => _all.Count == 0 ? null : Current.MinBy(peer => peer.Has)?.Has;

    private IEnumerable<Receiver> Current => _all.Values.Where(peer => peer.RetryAt is null);

    private TimeSpan Timeout => context.Options.FetchTimeout;

    private long Written => quota.Report.Usage.Applied;

    /// <summary>Whether a peer is copying the latest checkpoint.</summary>
    public bool AnyCopiesLatest =>
        _all.Count > 0 && Current.Any(peer => IsCopying(peer) && peer.Checkpoint == checkpoints.SavedUid);

    /// <summary>The checkpoint that a peer should copy: the one that it has begun, or else the latest.</summary>
    public Uid CheckpointFor(MemberId member) =>
        Find(member) is { RetryAt: null } peer && IsCopying(peer) ? peer.Checkpoint : checkpoints.SavedUid;

    /// <summary>The host no longer has a checkpoint that a node has asked for.</summary>
    public void Lost(NodeId node, Uid at)
    {
        if (_all.TryGetValue(node, out var peer) && peer.Checkpoint == at && peer.RetryAt is null) _all.Remove(node);
    }

    /// <summary>A peer asks for a part. Returns whether it may have it.</summary>
    public bool AskedForPart(MemberId from, Uid at, StateCursor? after)
    {
        if (Find(from) is not { RetryAt: null } peer || peer.Checkpoint != at)
        {
            if (at != checkpoints.SavedUid) return false;
            peer = _all[from.Node] = new Receiver(from, at, context.Now, Written);
            checkpoints.KeepAfter(KeptAfter);
        }

        peer.Asked(after);
        (peer.AskedAt, peer.IsDisconnected) = (context.Now, false);
        return true;
    }

    public void AskedForEntries(MemberId from, Uid first)
    {
        if (Find(from) is not { } peer) return;
        peer.Asked(null);
        peer.MayBeInstalling &= first <= peer.Checkpoint;
        if (first < log.Entries.MemoryFrom) (peer.AskedAt, peer.IsDisconnected) = (context.Now, false);
    }

    /// <summary>Parts or entries have been sent to a node.</summary>
    public void Sent(NodeId to, long bytes, bool isLastPart = false)
    {
        if (!_all.TryGetValue(to, out var peer) || peer.IsDisconnected) return;
        peer.Sent(context.Now, bytes);
        if (!isLastPart) return;
        (peer.MayBeInstalling, peer.ProgressAt) = (true, context.Now + Sizes.Checkpoint / InstallBytes * Timeout);
        peer.AskedAt = context.Now;
    }

    /// <summary>A node reports the bytes that it has taken, or with null that it needs nothing any more.</summary>
    public void Reported(MemberId from, long? taken, Uid has)
    {
        if (taken is null) _all.Remove(from.Node);
        else if (Find(from) is { } peer)
        {
            peer.Reported(context.Now, taken.Value);
            peer.Has = Uid.Max(peer.Has, has);
            if (peer.RetryAt is not null) peer.AskedAt = context.Now;
        }
    }

    /// <summary>A node's process has probably ended.</summary>
    public void Disconnected(NodeId node)
    {
        if (_all.TryGetValue(node, out var peer)) (peer.IsDisconnected, peer.ProgressAt) = (true, Times.Never);
    }

    /// <summary>The journal is about to lose its entries, so all transfers start again.</summary>
    public void Clear()
    {
        _all.Clear();
        checkpoints.KeepAfter(null);
    }

    public void Tick()
    {
        foreach (var (node, peer) in _all)
        {
            if (HasEnded(peer))
            {
                _all.Remove(node);
                continue;
            }

            Review(peer);
            // The sender asks, because a peer does not remember its senders across a restart.
            if (context.Now - peer.QueriedAt < context.Timing.FetchTimeout) continue;
            (peer.QueriedAt, peer.Backlog) = (context.Now, log.Entries.BytesAfter(peer.Has));
            var query = new StatePage(log.Promised.Epoch, StateTransfer.EndId, null) { WantsReport = true };
            context.Send(node, query with { Pauses = context.Now < peer.RetryAt });
        }

        checkpoints.KeepAfter(KeptAfter);
    }

    private static bool IsCopying(Receiver peer) => peer.Has == peer.Checkpoint && !peer.MayBeInstalling;

    private bool IsUrgent(Receiver peer) => peer.Backlog >= Math.Min(Sizes.Limit / 4, Sizes.Spare);

    private void Review(Receiver peer)
    {
        if (context.Now - peer.MeasuredAt >= Period * Timeout) Measure(peer);
        // Until a checkpoint has made its entries obsolete, a peer takes no space.
        if (peer.RetryAt is not null || peer.Has >= checkpoints.Obsolete) return;
        var needsSpace = quota.IsDiskFull || peer.Backlog / SpareFactor > Sizes.Spare;
        if (needsSpace || peer.Backlog > Sizes.Limit) GiveUp(peer, needsSpace);
    }

    private void Measure(Receiver peer)
    {
        var known = peer.Rates.Link;
        peer.Measure(context.Now, Written);
        var (link, writes) = peer.Rates;
        if (peer.RetryAt is null)
        {
            peer.IsTooSlow = IsUrgent(peer) && link > 0 && link < writes;
            return;
        }

        // Its link is idle, and may carry the writes by now.
        peer.Rates = (known, writes);
        if (known > writes) (peer.RetryAt, peer.IsTooSlow) = (context.Now, false);
    }

    private void GiveUp(Receiver peer, bool needsSpace)
    {
        if (peer.Rates == default) peer.Measure(context.Now, Written);
        var node = peer.Member.Node;
        var pause = _pauses.TryGetValue(node, out var last) && context.Now - last.End < Forgotten * Timeout
            // A peer that restarts from a copy forgets its pause, and has not failed anew.
            ? Times.Min((context.Now < last.End ? 1 : 2) * last.Length, MaxPause * Timeout)
            : FirstPause * Timeout;
        _pauses[node] = (pause, context.Now + pause);
        (peer.RetryAt, peer.QueriedAt) = (context.Now + pause, Times.Never);
        peer.IsTooSlow = !needsSpace || peer.Rates.Link < peer.Rates.Writes;
        context.Log(
            LogEvents.StateTransferGivenUp,
            $"{context.Self} gives up a state transfer, and tries again within {pause.TotalSeconds:0} s: "
            + (needsSpace ? $"the disk has no space for the writes that {node} lacks" : peer.Figures));
    }

    private Receiver? Find(MemberId member) =>
        _all.TryGetValue(member.Node, out var peer) && peer.Member == member && !HasEnded(peer) ? peer : null;

    private bool HasEnded(Receiver peer) =>
        log.View.IsInSync(peer.Member) || (log.View.Roster is not null && !log.View.Lists(peer.Member.Node))
        // A peer gives its sender up after the same silence.
        || (!peer.MayBeInstalling && context.Now - Times.Max(peer.AskedAt, peer.ProgressAt)
            >= StateTransfer.PartTimeouts * context.Timing.FetchTimeout)
        || (context.Now >= peer.ProgressAt && context.Now - peer.AskedAt
            >= (peer.IsDisconnected ? StateTransfer.PartTimeouts : KeepFor) * Timeout);
}
