using RecoverKV.Actors.Logs;
using RecoverKV.Actors.State;

namespace RecoverKV.Actors.Protocol.Repair;

/// <summary>R10: the peers that copy this replica's checkpoint, or fetch the entries after it. The journal grows until
/// they have caught up, so this also decides how fast clients may write meanwhile. Not thread-safe.</summary>
internal sealed class Receivers(ProtocolContext context, ReplicaLog log, Checkpoints checkpoints, Quota quota)
{
    /// <summary>The lowest <see cref="WriteRate"/>.</summary>
    public const long MinWriteRate = 32 * 1024;

    // The following times are in fetch timeouts. The checkpoint is kept this long for a silent peer, which may be
    // installing its copy.
    private const int KeepFor = 300;

    // Writers are slowed this long for a peer that makes no progress.
    private const int SlowFor = 10;

    // The time over which a peer's speed is averaged, and the time for which the rest of the journal should last.
    private const int AverageOver = 5, RestLastsFor = 60;

    // A peer may have to verify and load the complete copy. It gets one fetch timeout for so many bytes.
    private const long InstallBytes = 8 * 1024 * 1024;

    // From the limit L on, writers add a third of what a peer takes. With a checkpoint of at most L / 2, it has then
    // caught up before the journal reaches (L + L / 6) * 3 / 2, which is less than 2 L.
    private const double WritersShare = 1.0 / 3;

    private readonly Dictionary<NodeId, Receiver> _all = [];
    private TimeSpan _expectedUntil = Times.Never;

    private sealed class Receiver(MemberId member, Uid checkpoint)
    {
        public MemberId Member => member;
        public Uid Checkpoint => checkpoint;
        public TimeSpan AskedAt { get; set; }
        public TimeSpan QueriedAt { get; set; }
        public TimeSpan BusyUntil { get; set; }
        public bool IsDisconnected { get; set; }

        // Repeating a request is no progress. The time is in the future while the copy may be being installed.
        public StateCursor? After { get; set; }
        public bool Repeats { get; set; }
        public Uid Fetches { get; set; }
        public TimeSpan ProgressAt { get; set; } = Times.Never;

        // The bytes that it was sent, decaying with time.
        public (double Bytes, TimeSpan At) Sent { get; set; }
        public bool HasSlowedWriters { get; set; }
        public bool HasLastPart { get; set; }
        public bool MayBeInstalling => HasLastPart && Fetches == Uid.Zero;
    }

    /// <summary>From the host: the bytes of the journal after the checkpoint, their limit, and the checkpoint's
    /// size.</summary>
    public (long Journal, long Limit, long Checkpoint) Sizes { get; set; } = (0, long.MaxValue, 0);

    /// <summary>Whether transfers should run at full speed although there are clients.</summary>
    public bool AreUrgent => Sizes.Journal >= Sizes.Limit / 4 || quota.IsDiskFull;

    /// <summary>How many bytes per second clients may write; 0 for any number.</summary>
    public long WriteRate { get; private set; }

    private TimeSpan Patience => StateTransfer.PartTimeouts * context.Timing.FetchTimeout;

    /// <summary>Whether a peer depends on the checkpoint.</summary>
    public bool AnyDepends(TimeSpan now) => now < _expectedUntil || (_all.Count > 0 && Current(now).Any());

    /// <summary>Whether one has asked for something recently.</summary>
    public bool AnyIsBusy(TimeSpan now) => Current(now).Any(peer => now < peer.BusyUntil);

    /// <summary>Whether one has made progress recently.</summary>
    public bool AnyAdvances(TimeSpan now) => Current(now).Any(peer => now - peer.ProgressAt < Patience);

    /// <summary>A peer has asked for a replaced checkpoint. The new one waits for its next attempt, because under load
    /// it could miss every one.</summary>
    public void CameTooLate() => _expectedUntil = context.Now + 3 * context.Timing.FetchTimeout;

    public void AskedForPart(MemberId from, StateCursor? after)
    {
        _expectedUntil = Times.Never;
        if (Find(from) is not { } peer) peer = _all[from.Node] = new Receiver(from, checkpoints.SavedUid);
        peer.Repeats = after?.IsAt(peer.After) == true;
        if (after is not null && !peer.Repeats) peer.ProgressAt = context.Now;
        (peer.After, peer.Fetches, peer.QueriedAt) = (after, Uid.Zero, context.Now);
        (peer.AskedAt, peer.BusyUntil, peer.IsDisconnected) = (context.Now, context.Now + Patience, false);
    }

    public void AskedForEntries(MemberId from, Uid first)
    {
        if (Find(from) is not { } peer) return;
        if (first > Uid.Max(peer.Fetches, peer.Checkpoint)) (peer.Fetches, peer.ProgressAt) = (first, context.Now);
        if (first < log.Entries.MemoryFrom) KeepEntriesFor(peer);
        else peer.BusyUntil = context.Now;
    }

    /// <summary>Parts or entries have been sent to a node.</summary>
    public void Sent(NodeId to, long bytes, bool isLastPart = false)
    {
        if (!_all.TryGetValue(to, out var peer) || peer.IsDisconnected) return;
        if (!peer.Repeats || peer.Fetches > Uid.Zero) peer.Sent = (RecentBytes(peer) + bytes, context.Now);
        if (!isLastPart) return;
        peer.HasLastPart = true;
        peer.ProgressAt = context.Now + Sizes.Checkpoint / InstallBytes * context.Options.FetchTimeout;
        KeepEntriesFor(peer);
    }

    /// <summary>A node has reported that it needs nothing any more.</summary>
    public void Release(NodeId node) => _all.Remove(node);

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

            if (Sizes.Journal >= Sizes.Limit / 2) SlowWritersFor(peer);
            // The sender asks, because a peer does not remember its senders across a restart.
            if (context.Now - peer.QueriedAt < context.Timing.FetchTimeout) continue;
            peer.QueriedAt = context.Now;
            context.Send(node, new StatePage(log.Promised.Epoch, StateTransfer.EndId, null));
        }
    }

    private void SlowWritersFor(Receiver peer)
    {
        if (context.Now - peer.ProgressAt >= SlowFor * context.Timing.FetchTimeout) return;
        var bytes = Math.Max(
            WritersShare * RecentBytes(peer) / AverageOver, (double)(Sizes.Limit - Sizes.Journal) / RestLastsFor);
        var rate = Math.Max(MinWriteRate, (long)(bytes / context.Options.FetchTimeout.TotalSeconds));
        WriteRate = WriteRate == 0 ? rate : Math.Min(WriteRate, rate);
        if (peer.HasSlowedWriters) return;
        peer.HasSlowedWriters = true;
        context.Log(
            LogEvents.WritesSlowed,
            $"{context.Self} is slowing writes until {peer.Member.Node} has caught up or is stopped, because the "
            + $"journal has grown by {Sizes.Journal >> 20} MiB since the checkpoint that {peer.Member.Node} copies");
    }

    private double RecentBytes(Receiver peer) => peer.Sent.Bytes == 0
        ? 0
        : peer.Sent.Bytes * Math.Exp((peer.Sent.At - context.Now) / (AverageOver * context.Options.FetchTimeout));

    private void KeepEntriesFor(Receiver peer)
    {
        (peer.AskedAt, peer.IsDisconnected) = (context.Now, false);
        // A backup is more important than an observer, unless the clients have paid for its transfer.
        var yields = log.View.HasObserver(peer.Member.Node) && !peer.HasSlowedWriters;
        peer.BusyUntil = yields ? context.Now : context.Now + Patience;
    }

    private Receiver? Find(MemberId member) =>
        _all.TryGetValue(member.Node, out var peer) && peer.Member == member && !HasEnded(peer, context.Now, KeepFor)
            ? peer
            : null;

    // A new checkpoint frees space, so a full disk does not wait as long.
    private IEnumerable<Receiver> Current(TimeSpan now) =>
        _all.Values.Where(peer => !HasEnded(peer, now, quota.IsDiskFull ? StateTransfer.PartTimeouts : KeepFor));

    private bool HasEnded(Receiver peer, TimeSpan now, int timeouts) =>
        peer.Checkpoint != checkpoints.SavedUid || log.View.IsInSync(peer.Member)
        || (log.View.Roster is not null && !log.View.Lists(peer.Member.Node))
        // A peer gives its sender up after the same silence.
        || (!peer.MayBeInstalling && now - Times.Max(peer.AskedAt, peer.ProgressAt) >= Patience)
        || (now >= peer.ProgressAt && now - peer.AskedAt
            >= (peer.IsDisconnected ? StateTransfer.PartTimeouts : timeouts) * context.Options.FetchTimeout);
}
