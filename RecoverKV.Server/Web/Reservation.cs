using RecoverKV.Client.Network;

namespace RecoverKV.Server.Web;

/// <summary>One holder's share of a budget. Its first <see cref="Free"/> bytes do not count, so that the smallest
/// requests never wait. Not thread-safe.</summary>
internal sealed class Reservation(ByteBudget budget) : IDisposable
{
    /// <summary>The bytes that need no budget.</summary>
    public const int Free = 4 * 1024;

    private long _taken;

    /// <summary>The same bytes in the share of the holder's client, which are given back with these.</summary>
    public Reservation? OfShare { get; set; }

    /// <summary>Reserves at least this many bytes in total. Returns false if they are not available.</summary>
    public bool TryGrowTo(long bytes) => TryGrowTo(bytes, budget.CeilingFor(bytes - Free));

    /// <summary>The same, while the budget's total stays within a ceiling.</summary>
    public bool TryGrowTo(long bytes, long ceiling)
    {
        var more = bytes - Free - _taken;
        if (more <= 0) return true;
        if (!budget.TryTake(more, ceiling)) return false;
        _taken += more;
        return true;
    }

    /// <summary>Counts this many bytes in total, even beyond the budget.</summary>
    public void GrowTo(long bytes)
    {
        var more = Math.Max(0, bytes - Free - _taken);
        budget.Add(more);
        _taken += more;
    }

    /// <summary>Gives back what it has, and waits for this many bytes, or for all that one holder can have.</summary>
    /// <returns>False if the time has run out.</returns>
    public async ValueTask<bool> WaitForAsync(long bytes, TimeSpan timeout, CancellationToken cancellation)
    {
        Keep(0);
        var wanted = Math.Min(bytes - Free, budget.MaxLarge);
        if (wanted <= 0) return true;
        if (!await budget.TakeAsync(wanted, timeout, cancellation)) return false;
        _taken = wanted;
        return true;
    }

    /// <summary>Keeps at most this many bytes.</summary>
    public void ShrinkTo(long bytes)
    {
        Keep(bytes);
        OfShare?.ShrinkTo(bytes);
    }

    /// <inheritdoc/>
    public void Dispose() => ShrinkTo(0);

    private void Keep(long bytes)
    {
        var less = _taken - Math.Max(0, bytes - Free);
        if (less <= 0) return;
        budget.Return(less);
        _taken -= less;
    }
}
