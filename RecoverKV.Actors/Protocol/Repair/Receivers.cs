using RecoverKV.Actors.Logs;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol.Repair;

/// <summary>R10: the peers that copy this replica's checkpoint, or fetch the entries after it. The journal grows until
/// they have caught up, so this also decides when to slow the writers, and when to give a peer up. Not
/// thread-safe.</summary>
/// <remarks>
/// The journal's limit is four times <c>checkpoint.bytes</c> plus twice the checkpoint's size.
/// <list type="bullet">
/// <item>Below a quarter of it, parts are smaller while there are clients, and each waits for the peer's disk.</item>
/// <item>From a quarter, the transfer runs at full speed.</item>
/// <item>From half, the writers are slowed for one period, and for longer only while that lets the peer gain.</item>
/// <item>From the limit, a peer that makes no progress is given up.</item>
/// <item>From twice the limit, so is one that has not gained on the writers since it began.</item>
/// <item>From eight times the limit, or when writes have filled the disk, any peer is given up.</item>
/// </list>
/// </remarks>
internal sealed class Receivers(ProtocolContext context, ReplicaLog log, Checkpoints checkpoints, Quota quota)
{
    // The following times are in fetch timeouts. The checkpoint is kept this long for a silent peer, which may be
    // installing its copy.
    private const int KeepFor = 300;

    // The time over which rates are measured. It covers a value of 1 MiB at 1 Mbit/s.
    private const int Period = 10;

    // The first pause of a peer that was given up, and the longest. Each doubles the last, unless that is forgotten.
    private const int FirstPause = 60, MaxPause = 600, Forgotten = 3600;

    // A peer may have to verify and load the complete copy. It gets one fetch timeout for so many bytes.
    private const long InstallBytes = 8 * 1024 * 1024;

    // The share of their speed that the WriteBrake leaves the writers.
    private const double Braked = 0.6;

    private const long MinWriteRate = 32 * 1024;

    private readonly Dictionary<NodeId, Receiver> _all = [];

    // The last pause of each node that was given up, and its end.
    private readonly Dictionary<NodeId, (TimeSpan Length, TimeSpan End)> _pauses = [];
    private TimeSpan _expectedUntil = Times.Never;

    /// <summary>From the host: the bytes of the journal after the checkpoint, their limit, and the checkpoint's
    /// size.</summary>
    public (long Journal, long Limit, long Checkpoint) Sizes { get; set; } = (0, long.MaxValue, 0);

    /// <summary>Whether transfers should run at full speed although there are clients.</summary>
    public bool AreUrgent => Sizes.Journal >= Sizes.Limit / 4 || quota.IsDiskFull;

    /// <summary>How many bytes per second clients should write; 0 for any number.</summary>
    public long WriteRate { get; private set; }

    /// <summary>The peers that cannot catch up, even if the writers are slowed.</summary>
    public SlowMember[] TooSlow => [.. _all.Values.Where(peer => peer.IsTooSlow).Select(peer => peer.Figures)];

    private TimeSpan Timeout => context.Options.FetchTimeout;

    private TimeSpan Patience => StateTransfer.PartTimeouts * context.Timing.FetchTimeout;

    private long Written => quota.Report.Usage.Applied;

    /// <summary>Whether a peer depends on the checkpoint.</summary>
    public bool AnyDepends(TimeSpan now) => now < _expectedUntil || (_all.Count > 0 && Current(now).Any());

    /// <summary>Whether one has asked for something recently.</summary>
    public bool AnyIsBusy(TimeSpan now) => Current(now).Any(peer => now < peer.BusyUntil);

    /// <summary>Whether one has made progress recently, so that the journal may grow beyond its limit.</summary>
    public bool AnyAdvances(TimeSpan now) => Current(now).Any(peer => now - peer.ProgressAt < Patience);

    /// <summary>A peer has asked for a replaced checkpoint. The new one waits for its next attempt, because under load
    /// it could miss every one.</summary>
    public void CameTooLate() => _expectedUntil = context.Now + 3 * context.Timing.FetchTimeout;

    public void AskedForPart(MemberId from, StateCursor? after)
    {
        _expectedUntil = Times.Never;
        if (Find(from) is not { } peer || (peer.RetryAt is not null && peer.Checkpoint != checkpoints.SavedUid))
            peer = _all[from.Node] = new Receiver(from, checkpoints.SavedUid, context.Now, Written);
        peer.Asked(after);
        (peer.AskedAt, peer.BusyUntil, peer.IsDisconnected) = (context.Now, context.Now + Patience, false);
    }

    public void AskedForEntries(MemberId from, Uid first)
    {
        if (Find(from) is not { } peer) return;
        peer.Asked(null);
        peer.MayBeInstalling &= first <= peer.Checkpoint;
        if (first < log.Entries.MemoryFrom) KeepEntriesFor(peer);
        else peer.BusyUntil = context.Now;
    }

    /// <summary>Parts or entries have been sent to a node.</summary>
    public void Sent(NodeId to, long bytes, bool isLastPart = false)
    {
        if (!_all.TryGetValue(to, out var peer) || peer.IsDisconnected) return;
        peer.Sent(context.Now, bytes);
        if (!isLastPart) return;
        (peer.MayBeInstalling, peer.ProgressAt) = (true, context.Now + Sizes.Checkpoint / InstallBytes * Timeout);
        KeepEntriesFor(peer);
    }

    /// <summary>A node reports the bytes that it has taken, or with null that it needs nothing any more.</summary>
    public void Reported(MemberId from, long? taken)
    {
        if (taken is null) _all.Remove(from.Node);
        else if (Find(from) is { } peer)
        {
            peer.Reported(context.Now, taken.Value);
            if (peer.RetryAt is not null) peer.AskedAt = context.Now;
        }
    }

    /// <summary>A node's process has probably ended. Only routine checkpoints wait for its restart.</summary>
    public void Disconnected(NodeId node)
    {
        if (_all.TryGetValue(node, out var peer))
            (peer.IsDisconnected, peer.BusyUntil, peer.ProgressAt) = (true, Times.Never, Times.Never);
    }

    public void Tick()
    {
        WriteRate = 0;
        foreach (var (node, peer) in _all)
        {
            if (HasEnded(peer, context.Now, KeepFor))
            {
                _all.Remove(node);
                continue;
            }

            Review(peer);
            if (peer.Brake is > 0 and var rate) WriteRate = WriteRate == 0 ? rate : Math.Min(WriteRate, rate);
            // The sender asks, because a peer does not remember its senders across a restart.
            if (context.Now - peer.QueriedAt < context.Timing.FetchTimeout) continue;
            peer.QueriedAt = context.Now;
            var query = new StatePage(log.Promised.Epoch, StateTransfer.EndId, null) { WantsReport = true };
            context.Send(node, query with { Pauses = context.Now < peer.RetryAt });
        }
    }

    // From half the limit L on, writers are slowed. With a checkpoint of at most L / 2, a link that carries the writes
    // then catches up before the journal reaches 2 L.
    private void Review(Receiver peer)
    {
        var age = context.Now - peer.MeasuredAt;
        var mayBrake = Sizes.Journal >= Sizes.Limit / 2 && peer.RetryAt is null
            && context.Now - peer.ProgressAt < Period * context.Timing.FetchTimeout;
        if (peer.Brake > 0 && !mayBrake) peer.Brake = 0;
        if (age >= Period * Timeout || (mayBrake && peer.Brake is null && age >= Timeout)) Measure(peer, mayBrake);
        if (peer.RetryAt is not null || context.Now - peer.ProgressAt >= Patience) return;
        // Writers that cannot be slowed leave a longer journal, which is worth keeping for a peer that gains on them.
        var isSpent = context.Now - peer.BegunAt >= Period * Timeout
            && Sizes.Journal / (peer.Gains(Written) ? 8 : 2) >= Sizes.Limit;
        // A disk that is full of data would stay so after a checkpoint.
        if (isSpent || (quota.IsDiskFull && Written - peer.WrittenBefore >= Sizes.Limit / 16)) GiveUp(peer);
    }

    private void Measure(Receiver peer, bool mayBrake)
    {
        var known = peer.Rates.Link;
        peer.Measure(context.Now, Written);
        var (link, writes) = peer.Rates;
        if (peer.RetryAt is not null)
        {
            // Its link is idle, and may carry the writes by now.
            peer.Rates = (known, writes);
            if (known > writes) (peer.RetryAt, peer.IsTooSlow) = (context.Now, false);
            return;
        }

        peer.IsTooSlow = AreUrgent && link > 0 && link < (peer.Brake > 0 ? 1 : Braked) * writes;
        // The first period shows how far the writers can be slowed. They stay so only while that lets the peer gain,
        // and while it needs that.
        var helps = peer.Brake is null || link > (peer.Brake > 0 ? 1 : Braked) * writes;
        if (!mayBrake || !helps || writes <= Braked * link)
        {
            if (peer.Brake > 0) peer.Brake = 0;
            return;
        }

        if (peer.Brake is null)
        {
            context.Log(
                LogEvents.WritesSlowed,
                $"{context.Self} is slowing writes by up to half so that {peer.Member.Node} can catch up, because the "
                + $"journal has grown by {ByteSize.Down(Sizes.Journal)} since the checkpoint that it copies");
        }

        if (peer.Brake is null or 0) peer.Brake = Math.Max(MinWriteRate, Math.Max(link, writes) / 2);
    }

    private void GiveUp(Receiver peer)
    {
        if (peer.Rates == default) peer.Measure(context.Now, Written);
        var node = peer.Member.Node;
        var pause = _pauses.TryGetValue(node, out var last) && context.Now - last.End < Forgotten * Timeout
            ? Times.Min(2 * last.Length, MaxPause * Timeout)
            : FirstPause * Timeout;
        _pauses[node] = (pause, context.Now + pause);
        (peer.RetryAt, peer.Brake, peer.QueriedAt) = (context.Now + pause, 0, Times.Never);
        peer.IsTooSlow = !quota.IsDiskFull || peer.Rates.Link < peer.Rates.Writes;
        context.Log(
            LogEvents.StateTransferGivenUp,
            $"{context.Self} gives up a state transfer, and tries again within {pause.TotalSeconds:0} s: "
            + (quota.IsDiskFull ? $"the writes that {node} lacks have filled the disk" : peer.Figures));
    }

    private void KeepEntriesFor(Receiver peer)
    {
        (peer.AskedAt, peer.IsDisconnected) = (context.Now, false);
        // A backup is more important than an observer, unless the clients have paid for its transfer.
        var yields = log.View.HasObserver(peer.Member.Node) && peer.Brake is null;
        peer.BusyUntil = yields ? context.Now : context.Now + Patience;
    }

    private Receiver? Find(MemberId member) =>
        _all.TryGetValue(member.Node, out var peer) && peer.Member == member && !HasEnded(peer, context.Now, KeepFor)
            ? peer
            : null;

    // A new checkpoint frees space, so a full disk does not wait as long.
    private IEnumerable<Receiver> Current(TimeSpan now) => _all.Values.Where(
        peer => peer.RetryAt is null && !HasEnded(peer, now, quota.IsDiskFull ? StateTransfer.PartTimeouts : KeepFor));

    private bool HasEnded(Receiver peer, TimeSpan now, int timeouts) =>
        (peer.Checkpoint != checkpoints.SavedUid && peer.RetryAt is null) || log.View.IsInSync(peer.Member)
        || (log.View.Roster is not null && !log.View.Lists(peer.Member.Node))
        // A peer gives its sender up after the same silence.
        || (!peer.MayBeInstalling && now - Times.Max(peer.AskedAt, peer.ProgressAt) >= Patience)
        || (now >= peer.ProgressAt && now - peer.AskedAt
            >= (peer.IsDisconnected ? StateTransfer.PartTimeouts : timeouts) * Timeout);
}
