using RecoverKV.Actors.Collection;
using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Accounting;

/// <summary>The one budget on which the buffers of all key spaces of a node draw. Each use gets its floor while the
/// pool is empty, so that none can stall another. Thread-safe once all uses are added.</summary>
/// <param name="bytes">Its size until a <see cref="MemoryAccount"/> sets one.</param>
/// <param name="collector">Is checked before a large buffer is taken, because its copies become garbage.</param>
internal sealed class BufferPool(long bytes, GarbageCollector? collector = null)
{
    private readonly Dictionary<Use, ByteBudget> _uses = [];

    /// <summary>The whole. The connections to peers, which are never refused, count only here.</summary>
    public ByteBudget Budget { get; } = new(bytes) { BeforeLarge = collector is null ? null : collector.Check };

    /// <summary>What is taken, and what the floors may still take.</summary>
    public long Reserved
    {
        get
        {
            var reserved = Budget.Taken;
            foreach (var use in _uses.Values) reserved += Math.Max(0, use.Floor!.Value - use.Taken);
            return reserved;
        }
    }

    /// <summary>What the uses that may never return it have taken above their floors.</summary>
    public long Lasting
    {
        get
        {
            var lasting = 0L;
            foreach (var (use, budget) in _uses)
                if (use >= Use.Watches) lasting += Math.Max(0, budget.Taken - budget.Floor!.Value);
            return lasting;
        }
    }

    /// <summary>What etcd's snapshots hold. However slow their readers are, no write waits or is refused for
    /// it.</summary>
    public long Snapshots => _uses.GetValueOrDefault(Use.Snapshots)?.Taken ?? 0;

    public ByteBudget this[Use use] => _uses[use];

    /// <summary>One key space may have the whole cap, and must leave something for the others.</summary>
    public void Add(Use use, long floor, long cap) => _uses[use] = new(cap + cap / 2, Budget) { Floor = floor };
}
