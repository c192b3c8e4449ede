using RecoverKV.Actors;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Protocol;

namespace RecoverKV.Server.Spaces.Hosting;

/// <summary>Bounds what refused writes cannot: the key histories, which other nodes compact, and the replicas that load
/// or catch up, by the <see cref="MemoryRules"/>. Thread-safe, like <see cref="NodeMemory"/>.</summary>
/// <param name="node">The name of the node.</param>
/// <param name="budget">Its memory.</param>
/// <param name="heap">The heap limit of its process.</param>
internal sealed class NodeHeap(string node, MemoryBudget budget, long heap)
{
    public const string Stopped = "it is stopped for lack of memory";

    private const long MiB = 1024 * 1024, ActorSystemBytes = MiB, MinHistory = 2 * MiB;

    private readonly MemoryRules _rules = MemoryRules.For(budget, heap);
    private readonly HashSet<Claim> _claims = [];
    private readonly Lock _gate = new();
    private long _total, _data, _history;

    // To what the key histories must shrink, once, so that a stopped replica fits.
    private long? _historyToResume;

    /// <summary>The claim of a replica that opens its files.</summary>
    /// <param name="evicted">Is called if it must stop for the vital one. It must not block.</param>
    public Claim Open(Action? evicted = null) => Add(new Claim(this) { Evicted = evicted });

    /// <summary>The claim of the replica without which the node cannot run. The others give way to it.</summary>
    public Claim OpenVital() => Add(new Claim(this) { IsVital = true });

    /// <summary>Reserves the memory for a replica that was stopped; null if it does not fit. The key histories of the
    /// others then shrink, if that is enough.</summary>
    public Claim? TryResume(long needed, Action? evicted = null)
    {
        lock (_gate)
        {
            var left = _rules.Ceiling - (_total - _history) - ActorSystemBytes - MemoryRules.WithMargin(needed);
            if (left >= _claims.Sum(claim => Math.Min(claim.Use.Compactable, MinHistory))) _historyToResume = left;
            return _rules.MayResume(needed, _total + ActorSystemBytes)
                ? Add(new Claim(this) { Evicted = evicted, IsOpened = true, Reserved = MemoryRules.WithMargin(needed) })
                : null;
        }
    }

    /// <summary>Why a replica of this size is left stopped.</summary>
    public string Describe(long needed) =>
        $"{Stopped}: it needs at least {MemoryRules.WithMargin(needed) / MiB + 1} MiB, and "
        + $"{node} has {Math.Max(0, _rules.Ceiling - Volatile.Read(ref _total) - ActorSystemBytes) / MiB} MiB left. "
        + "Raise recoverkv.memory-limit, or move or delete a space";

    private Claim Add(Claim claim)
    {
        lock (_gate)
        {
            _claims.Add(claim);
            Count(claim, 1);
            return claim;
        }
    }

    private void Count(Claim claim, int sign)
    {
        _total += sign * claim.Counted;
        _data += sign * claim.Use.Data;
        _history += sign * claim.Use.Compactable;
    }

    private bool Update(Claim claim, MemoryUse use, bool isRunning)
    {
        lock (_gate)
        {
            if (claim.IsStopped || !_claims.Contains(claim)) throw Shortage(claim);
            Count(claim, -1);
            claim.Use = use;
            if (use.IsInSync || !claim.IsOpened) claim.Settled = use.Stored;
            claim.IsOpened |= isRunning;
            Count(claim, 1);
            if (!use.IsInSync) Enforce(claim);
            return claim.IsStopped ? throw Shortage(claim) : HasExcessHistory(use.Compactable);
        }
    }

    private void Enforce(Claim claim)
    {
        bool Exceeds(long total) => _rules.MustStopVital(claim.Bytes, claim.Settled, total);
        claim.IsStopped = claim.IsVital ? Exceeds(claim.Counted) : _rules.MustStop(claim.Bytes, claim.Settled, _total);
        if (!claim.IsVital || claim.IsStopped || !Exceeds(_total)) return;
        var others = _claims.Where(other => other != claim && !other.IsStopped)
            .OrderBy(other => other.Use.IsInSync).ThenByDescending(other => other.Counted).ToList();
        var left = claim.Counted + others.Sum(other => other.Counted);
        foreach (var other in others.TakeWhile(_ => Exceeds(left)))
        {
            (other.IsStopped, left) = (true, left - other.Counted);
            other.Evicted?.Invoke();
        }
    }

    // The histories may use what the data leaves. If they exceed that, those above an equal share must shrink.
    private bool HasExcessHistory(long bytes)
    {
        var limit = Math.Min(budget.AllHistory + Math.Max(0, budget.Quota - _data), _rules.Ceiling - _data);
        if (_history <= _historyToResume) _historyToResume = null;
        limit = Math.Min(limit, _historyToResume ?? limit);
        return _history > limit && bytes > Math.Max(MinHistory, limit / _claims.Count);
    }

    private MemoryShortageException Shortage(Claim claim) => new(
        $"{node} lacks the memory for data and key history of more than {claim.Bytes / MiB} MiB. Raise "
        + $"recoverkv.memory-limit, which is {budget.Limit / MiB} MiB.");

    /// <summary>The part of one replica. Only the <see cref="NodeHeap"/> sets its properties.</summary>
    public sealed class Claim(NodeHeap owner) : IDisposable
    {
        public bool IsVital { get; init; }

        public Action? Evicted { get; init; }

        public MemoryUse Use { get; set; }

        public long Reserved { get; set; }

        /// <summary>See <see cref="MemoryRules.MustStop"/>.</summary>
        public long Settled { get; set; }

        /// <summary>Whether what it loads from now on counts as growth.</summary>
        public bool IsOpened { get; set; }

        public bool IsStopped { get; set; }

        public long Bytes => Use.Stored + Use.Incoming;

        public long Counted => Math.Max(Bytes, Reserved) + ActorSystemBytes;

        /// <inheritdoc cref="Actors.Gateway.ISpaceHost.Loaded"/>
        public void Loaded(MemoryUse use) => owner.Update(this, use with { IsInSync = false }, isRunning: false);

        /// <inheritdoc cref="Actors.Gateway.ISpaceHost.Hold"/>
        public bool Hold(MemoryUse use) => owner.Update(this, use, isRunning: true);

        /// <summary>The replica has caught up, so only its real size counts.</summary>
        public void EndReservation()
        {
            lock (owner._gate)
            {
                if (!owner._claims.Contains(this)) return;
                owner.Count(this, -1);
                Reserved = 0;
                owner.Count(this, 1);
            }
        }

        public void Dispose()
        {
            lock (owner._gate)
            {
                if (owner._claims.Remove(this)) owner.Count(this, -1);
            }
        }
    }
}
