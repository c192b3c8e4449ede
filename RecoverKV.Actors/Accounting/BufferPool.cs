using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Accounting;

/// <summary>The one budget on which all buffers of a node draw. Each use has a floor that it gets while the pool is
/// empty, so that none can stall another. Thread-safe once all uses are added.</summary>
/// <param name="bytes">Its size until a <see cref="MemoryAccount"/> sets one.</param>
internal sealed class BufferPool(long bytes)
{
    private readonly List<ByteBudget> _uses = [];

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

    public ByteBudget AddUse(long limit, long floor)
    {
        _uses.Add(new ByteBudget(limit, Budget) { Floor = floor });
        return _uses[^1];
    }
}
