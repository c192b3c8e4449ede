using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Accounting;

/// <summary>The one budget on which all buffers of a node draw. Each use has a floor that it gets while the pool is
/// empty, so that none can stall another. Thread-safe once all uses are added.</summary>
/// <param name="bytes">Its size until a <see cref="MemoryAccount"/> sets one.</param>
internal sealed class BufferPool(long bytes)
{
    private readonly List<ByteBudget> _uses = [], _lasting = [];

    public ByteBudget Budget { get; } = new(bytes);

    /// <summary>What is taken, and what the floors may still take.</summary>
    public long Committed
    {
        get
        {
            var committed = Budget.Taken;
            foreach (var use in _uses) committed += Math.Max(0, use.Floor!.Value - use.Taken);
            return committed;
        }
    }

    /// <summary>What the uses that may never return it have taken above their floors.</summary>
    public long Lasting
    {
        get
        {
            var lasting = 0L;
            foreach (var use in _lasting) lasting += Math.Max(0, use.Taken - use.Floor!.Value);
            return lasting;
        }
    }

    public ByteBudget AddUse(long limit, long floor, bool isLasting)
    {
        _uses.Add(new ByteBudget(limit, Budget) { Floor = floor });
        if (isLasting) _lasting.Add(_uses[^1]);
        return _uses[^1];
    }
}
