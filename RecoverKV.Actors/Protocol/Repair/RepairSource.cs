namespace RecoverKV.Actors.Protocol;

/// <summary>R6, R10: serves entries to peers that fill their gaps, and the checkpoint to peers and backups that copy
/// it. Not thread-safe.</summary>
internal sealed class RepairSource(ProtocolContext context, ReplicaLog log, Checkpoints checkpoints, Quota quota)
{
    // For how many fetch timeouts the checkpoint is kept for a silent peer. Installing a large one takes long, and it
    // is useless if the entries after it have been truncated by then.
    private const int KeepForTimeouts = 300;

    private readonly ProtocolOptions _options = context.Options;

    // The replica of each node that copies the checkpoint, when it last asked for something, and until when it
    // counts as at work.
    private readonly Dictionary<NodeId, (MemberId Member, TimeSpan At, TimeSpan BusyUntil)> _receivers = [];
    private TimeSpan _backupAt = Times.Never;

    /// <summary>For how long a client that takes a backup may be silent.</summary>
    public TimeSpan BackupTimeout => StateTransfer.PartTimeouts * _options.FetchTimeout;

    /// <summary>Whether a peer or a backup depends on the current checkpoint, which a new one would replace. A peer
    /// does until it is in-sync, or has been silent for long.</summary>
    public bool IsCheckpointInUse(TimeSpan now)
    {
        // A new checkpoint frees space, so a full disk does not wait as long.
        var timeout = (quota.IsDiskFull ? StateTransfer.PartTimeouts : KeepForTimeouts) * _options.FetchTimeout;
        return _receivers.Values.Any(receiver => now - receiver.At < timeout && !log.View.IsInSync(receiver.Member))
            || now - _backupAt < BackupTimeout;
    }

    /// <summary>Whether a peer or a backup is at work on the current checkpoint. An observer or a distant member never
    /// becomes in-sync, so <see cref="IsCheckpointInUse"/> also holds for minutes after it has caught up.</summary>
    public bool IsCheckpointBusy(TimeSpan now) => now - _backupAt < BackupTimeout
        || _receivers.Values.Any(peer => now < peer.BusyUntil && !log.View.IsInSync(peer.Member));

    /// <summary>A peer has got the last part of the checkpoint.</summary>
    public void TransferEnded(NodeId node)
    {
        if (_receivers.TryGetValue(node, out var peer)) KeepCheckpointFor(peer.Member, isBehind: true);
    }

    /// <summary>A client has fetched a part of the checkpoint for a backup.</summary>
    public void BackupProgressed(TimeSpan now, bool hasMore) => _backupAt = hasMore ? now : Times.Never;

    /// <summary>Serves entries, from memory or from the journal. Committed entries are the same for everyone.
    /// Uncommitted ones only go to a peer that has promised the same epoch, and so synchronizes with this
    /// donor.</summary>
    public void OnFetch(MemberId from, Fetch message)
    {
        var entries = log.Entries;
        KeepCheckpointFor(from, isBehind: message.Range.First < entries.MemoryFrom);
        if (message.Range.First <= entries.Compacted)
        {
            context.Send(from.Node, new Compacted(message.Epoch, message.Id, checkpoints.SavedUid));
            return;
        }

        var limit = message.Epoch == log.Promised.Epoch || context.HasBug(InjectedBugs.HealBeyondCommitted)
            ? log.Contiguous
            : log.Applicable;
        var range = message.Range with { Last = Uid.Min(message.Range.Last, limit) };
        if (range.Count > 0 && range.First < entries.MemoryFrom
            && entries.FactsFrom(range.First, range.Last, _options.FetchBytes) is { } facts)
        {
            var request = message with { Range = range with { Last = facts.To } };
            context.Emit(new Effect.ServeFromJournal(from.Node, request, facts.First, facts.Last));
            return;
        }

        var batches = range.Count > 0 ? entries.Read(range, _options.FetchEntries, _options.FetchBytes) : [];
        context.Send(from.Node, new Entries(message.Epoch, message.Id, batches));
    }

    /// <summary>The host has read the journal events that a peer's entries are in.</summary>
    public void JournalRead(Effect.ServeFromJournal asked, IReadOnlyList<Fact> facts) => context.Send(
        asked.To,
        new Entries(
            asked.Request.Epoch, asked.Request.Id,
            EntryRun.Select(asked, facts, _options.FetchEntries, _options.FetchBytes)));

    /// <summary>Serves a part of the checkpoint, if it is still the one that the peer asks for.</summary>
    public void OnFetchState(MemberId from, FetchState message)
    {
        if (message.At != checkpoints.SavedUid)
        {
            context.Send(from.Node, new StatePage(message.Epoch, message.Id, null));
            return;
        }

        _receivers[from.Node] = (from, context.Now, context.Now + StateTransfer.PartTimeouts * context.FetchTimeout);
        context.Emit(new Effect.ServeState(from.Node, message));
    }

    // A peer that has copied the checkpoint still needs the entries after it, until it has reached those in memory.
    private void KeepCheckpointFor(MemberId peer, bool isBehind)
    {
        if (!_receivers.TryGetValue(peer.Node, out var receiver) || receiver.Member != peer) return;
        // A backup is more important than an observer.
        var busy = log.View.HasObserver(peer.Node) ? default : StateTransfer.PartTimeouts * context.FetchTimeout;
        if (log.View.IsInSync(peer)) _receivers.Remove(peer.Node);
        else if (!isBehind) _receivers[peer.Node] = receiver with { BusyUntil = context.Now };
        else if (context.Now - receiver.At < KeepForTimeouts * _options.FetchTimeout)
            _receivers[peer.Node] = (peer, context.Now, context.Now + busy);
    }
}
