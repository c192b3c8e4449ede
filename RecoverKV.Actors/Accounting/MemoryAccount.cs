using RecoverKV.Actors.Collection;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Accounting;

/// <summary>
/// The one account of a node's memory. Each replica reports what it holds through a <see cref="MemoryClaim"/>, and the
/// buffers of clients draw on one pool. The account has no clock and does no I/O. Thread-safe.
/// </summary>
/// <remarks>
/// It has these terms:
/// <list type="table">
/// <item><term>use</term><description>What memory is for: see <see cref="Use"/>.</description></item>
/// <item><term>floor</term><description>What a use always gets.</description></item>
/// <item><term>cap</term><description>The most that it gets, if the others leave that much.</description></item>
/// <item><term>quota</term><description>The limit of data, in the bytes that users count.</description></item>
/// <item><term>held</term><description>What is in the heap now, with its garbage.</description></item>
/// <item><term>needed</term><description>What data takes while it is overwritten or deleted.</description></item>
/// <item><term>stored</term><description>What a restart loads again.</description></item>
/// <item><term>reserved</term><description>What is kept for a use, whether it is held yet or not.</description></item>
/// </list>
/// Its sum stays below <see cref="MemoryLimits.Total"/>, because the uses give way in this order:
/// <list type="number">
/// <item>The buffers of clients get what the replicas leave, above their floors.</item>
/// <item>Key histories are compacted, results for retries are dropped, and garbage is reclaimed. Writes wait.</item>
/// <item>Writes that add data are refused once the data could not be overwritten or deleted otherwise.</item>
/// <item>A replica that is not in-sync cannot refuse what its space has accepted, so it stops.</item>
/// </list>
/// </remarks>
/// <param name="node">The name of the node.</param>
/// <param name="limits">Its bounds.</param>
/// <param name="buffers">The pool of the buffers. The account sets its size.</param>
internal sealed class MemoryAccount(string node, MemoryLimits limits, BufferPool buffers)
{
    public const string Stopped = "it is stopped for lack of memory";

    private readonly HashSet<MemoryClaim> _claims = [];
    private readonly Lock _gate = new();

    // The sums over all claims, so that a report costs the same with thousands of them. The garbage is what a claim
    // holds beyond the data that it needs. The last two count only running replicas.
    private MemoryUse _sums;
    private long _garbage, _stored, _sharedData;
    private int _replicas;

    // To what the key histories must shrink, once, so that a stopped replica fits.
    private long? _historyToResume;

    /// <summary>The heap limit of the process, which may be above the node's. Stored data opens up to it.</summary>
    public long ProcessHeap { get; init; } = limits.Heap;

    /// <summary>Is checked while a replica loads its data.</summary>
    public GarbageCollector? Collector { get; init; }

    /// <summary>The configured quota of the default space, which it has to itself; null if it shares.</summary>
    public long? OwnQuota { get; init; }

    /// <summary>Whether a replica of an additional key space runs.</summary>
    public bool HasReplicas => _replicas > 0;

    /// <summary>What the quotas of the key spaces share.</summary>
    public long SharedLimit => Math.Max(0, limits.Quota - (OwnQuota ?? 0));

    /// <summary>Their keys and values, and <see cref="MemoryLimits.BusyReplica"/> for each additional one.</summary>
    public long SharedUsed
    {
        get
        {
            lock (_gate) return _sharedData + _replicas * limits.BusyReplica;
        }
    }

    /// <summary>By how much their keys and values may still grow.</summary>
    public long SharedFree
    {
        get
        {
            lock (_gate) return Math.Max(0, Math.Min(SharedLimit - SharedUsed, DataFree));
        }
    }

    /// <summary>What is in use now.</summary>
    public MemoryFigures Figures
    {
        get
        {
            lock (_gate)
            {
                return new MemoryFigures(
                    limits.Total, limits.Process + _replicas * limits.Replica, _sums.HeldData - _sums.Incoming,
                    _sums.History, _sums.Results, _sums.Log, _sums.Incoming,
                    _sums.Queues + _sums.Watches + buffers.Budget.Taken);
            }
        }
    }

    // Connections and watches do not give way, so data cannot grow into their memory.
    private long DataFree => MemoryLimits.DataIn(
        limits.DataCap - _sums.NeededData - _replicas * limits.BusyReplica - _sums.Watches
        - buffers.Lasting);

    // What the replicas hold apart from their key histories and queues, if their data grows to what it needs.
    private long Reserved =>
        _sums.NeededData + _garbage + _sums.Results + _sums.Watches + _replicas * limits.Replica;

    // What is left of the total for the key histories.
    private long HistoryCap =>
        limits.Total - limits.Process - Reserved - _sums.Log - _sums.Queues - buffers.Reserved;

    private long Stored => _stored + _claims.Count * limits.Replica;

    /// <summary>The claim of a replica that opens its files.</summary>
    /// <param name="evicted">Is called if it must stop for the default space. It must not block.</param>
    public MemoryClaim Open(Action? evicted = null) => Add(new MemoryClaim(this) { Evicted = evicted });

    /// <summary>The claim of the default space, without which the node cannot run. The others give way to it.</summary>
    public MemoryClaim OpenDefault() => Add(new MemoryClaim(this) { IsDefault = true, IsShared = OwnQuota is null });

    /// <summary>Reserves the memory for a replica that was stopped; null if it does not fit. The key histories of the
    /// others then shrink, if that is enough.</summary>
    public MemoryClaim? TryResume(long needed, Action? evicted = null)
    {
        lock (_gate)
        {
            var left = limits.ReplicasCap - Stored - limits.Replica - WithMargin(needed);
            if (left >= 0)
                return Add(new MemoryClaim(this) { Evicted = evicted, IsOpened = true, Reserved = WithMargin(needed) });
            left += _sums.Compactable;
            if (left >= _claims.Sum(claim => Math.Min(claim.Use.Compactable, MinHistory))) _historyToResume = left;
            return null;
        }
    }

    /// <summary>Why a replica of this size is left stopped.</summary>
    public string Describe(long needed)
    {
        lock (_gate)
        {
            return $"{Stopped}: it needs at least {ByteSize.Up(WithMargin(needed))}, and {node} has "
                + $"{ByteSize.Down(limits.ReplicasCap - Stored - limits.Replica)} left. Raise "
                + "recoverkv.memory-limit, or move or delete a space";
        }
    }

    /// <inheritdoc cref="MemoryClaim.Loaded"/>
    internal void Loaded(MemoryClaim claim, MemoryUse use)
    {
        lock (_gate) Report(claim, use with { IsInSync = false });
        Collector?.Check();
    }

    /// <inheritdoc cref="MemoryClaim.Hold"/>
    internal MemoryGrant Hold(MemoryClaim claim, MemoryUse use, long quota, bool hasServed)
    {
        lock (_gate)
        {
            Report(claim, use, isRunning: true, hasServed);
            var excess = _sums.History - HistoryCap;
            // Sessions are never refused. The last of the histories makes room for as many as all spaces can have.
            var drains = use.Compactable > MinHistory / 8 || use.Queues > limits.Unit / 4
                || buffers.Reserved - limits.BuffersFloor - buffers.Lasting - buffers.Snapshots >= excess;
            var (granted, allowed) = Allow(claim, quota, hasServed);
            return new MemoryGrant(granted, allowed)
            {
                IsShort = excess > 0,
                // Writes wait only as long as that frees something.
                HasExcessHistory = HasExcessHistory(use.Compactable) || excess > 0 && drains,
                FreeBuffers = buffers.Budget.Free,
            };
        }
    }

    internal void Close(MemoryClaim claim)
    {
        lock (_gate)
        {
            if (_claims.Remove(claim)) Count(claim, -1);
        }
    }

    private MemoryClaim Add(MemoryClaim claim)
    {
        lock (_gate)
        {
            _claims.Add(claim);
            Count(claim, 1);
            return claim;
        }
    }

    private void Count(MemoryClaim claim, int sign)
    {
        var use = claim.Use;
        _sums = _sums.Plus(use, sign);
        _garbage += sign * Math.Max(0, use.HeldData - use.NeededData);
        _stored += sign * claim.Stored;
        if (claim is { IsRunning: true, IsShared: true }) _sharedData += sign * use.Data;
        if (claim is { IsRunning: true, IsDefault: false }) _replicas += sign;
        if (sign < 0 && _claims.Contains(claim)) return;
        buffers.Budget.Resize(Math.Max(
            0,
            limits.ReplicasCap - Reserved - Math.Max(_sums.History, limits.HistoryFloor)
                - Math.Max(_sums.Log + _sums.Queues, limits.ReplicationFloor)));
    }

    private void Report(MemoryClaim claim, MemoryUse use, bool isRunning = false, bool hasServed = false)
    {
        if (claim.IsStopped || !_claims.Contains(claim)) throw Shortage(claim);
        Count(claim, -1);
        claim.Use = use;
        if (use.IsInSync || !claim.IsOpened) claim.StoredInSync = use.Stored - use.Incoming;
        claim.IsOpened |= isRunning;
        claim.IsRunning |= isRunning;
        if (hasServed) claim.Reserved = 0;
        Count(claim, 1);
        if (!use.IsInSync) StopWhatDoesNotFit(claim);
        if (claim.IsStopped) throw Shortage(claim);
    }

    // The quota of a replica, and how much of it the node has memory for. Once nothing is free, each space is held to
    // about its size at that moment.
    private (long Quota, long? Allowed) Allow(MemoryClaim claim, long quota, bool hasServed)
    {
        var isShared = claim.IsShared && _replicas > 0;
        var free = isShared ? SharedFree : Math.Max(0, DataFree);
        var baseline = claim.Baseline.Update(claim.Use.Data, isShort: free == 0, hasServed);
        if (isShared && claim.IsDefault) quota = claim.KeepWritable(quota, 16 * limits.Unit, hasServed);
        if (baseline + free >= quota) return (quota, isShared ? quota : null);
        // A put is admitted as if its key were new, so a space needs the slack to overwrite its values. The free memory
        // is rounded down, so that small writes of other spaces seldom change the status of an idle one.
        var slack = Math.Clamp(SharedLimit / 8 / (_replicas + 1), limits.Unit / 4, 2 * limits.Unit);
        return (quota, Math.Min(quota, baseline + free - free % (slack / 2) + slack));
    }

    private long MinHistory => 2 * limits.Unit;

    // The histories may use what the data leaves. If they exceed that, those above an equal share must shrink.
    private bool HasExcessHistory(long bytes)
    {
        var limit = Math.Min(
            limits.HistoryCap + Math.Max(0, limits.QuotaCap - _sums.Data), limits.ReplicasCap - _sums.Data);
        if (_sums.Compactable <= _historyToResume) _historyToResume = null;
        limit = Math.Min(limit, _historyToResume ?? limit);
        return _sums.Compactable > limit && bytes > Math.Max(MinHistory, limit / _claims.Count);
    }

    private void StopWhatDoesNotFit(MemoryClaim claim)
    {
        claim.IsStopped = Exceeds(claim, claim.IsDefault ? claim.Stored + limits.Replica : Stored);
        if (!claim.IsDefault || claim.IsStopped || !Exceeds(claim, Stored)) return;
        var others = _claims.Where(other => other != claim && !other.IsStopped)
            .OrderBy(other => other.Use.IsInSync).ThenByDescending(other => other.Stored).ToList();
        var left = others.Append(claim).Sum(one => one.Stored + limits.Replica);
        foreach (var other in others.TakeWhile(_ => Exceeds(claim, left)))
        {
            (other.IsStopped, left) = (true, left - other.Stored - limits.Replica);
            other.Evicted?.Invoke();
        }
    }

    // What a replica has stored opens as far as the process's heap goes. It may grow beyond that size only up to the
    // cap. The default space may go closer to the limit.
    private bool Exceeds(MemoryClaim claim, long total)
    {
        var heap = ProcessHeap - Math.Max(24 * limits.Unit, ProcessHeap / 32);
        var (cap, before) = claim.IsDefault
            ? (Math.Max(limits.ReplicasCap, heap / 8 * 7), Math.Max(claim.StoredInSync, 16 * limits.Unit))
            : (limits.ReplicasCap, claim.StoredInSync);
        return total > heap || total > cap && claim.Use.Stored > WithMargin(before);
    }

    // The margin keeps a replica that resumes from stopping again at once.
    private long WithMargin(long bytes) => bytes + bytes / 8 + limits.Unit;

    private MemoryShortageException Shortage(MemoryClaim claim) => new(
        $"{node} lacks the memory for data and key history of more than {ByteSize.Down(claim.Use.Stored)}. Raise "
        + $"recoverkv.memory-limit, which gives it a heap of {ByteSize.Down(limits.Heap)}.");
}
