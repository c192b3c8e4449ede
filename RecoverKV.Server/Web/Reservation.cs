using RecoverKV.Client.Network;

namespace RecoverKV.Server.Web;

/// <summary>One holder's share of a budget. Its first <see cref="Small"/> bytes are free. Not thread-safe.</summary>
internal sealed class Reservation(ByteBudget budget) : IDisposable
{
    /// <summary>The size up to which a message is small.</summary>
    public const int Small = 16 * 1024;

    private long _taken;

    /// <summary>Reserves at least this many bytes in total. Returns false if they are not available.</summary>
    public bool TryGrowTo(long bytes)
    {
        var more = bytes - Small - _taken;
        if (more <= 0) return true;
        if (!budget.TryTake(more)) return false;
        _taken += more;
        return true;
    }

    /// <summary>Keeps at most this many bytes.</summary>
    public void ShrinkTo(long bytes)
    {
        var less = _taken - Math.Max(0, bytes - Small);
        if (less <= 0) return;
        budget.Return(less);
        _taken -= less;
    }

    /// <inheritdoc/>
    public void Dispose() => ShrinkTo(0);
}
