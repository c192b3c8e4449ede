using System.Diagnostics;
using System.Globalization;

namespace RecoverKV.Chaos.CrashPoints;

/// <summary>The point in an operation at which a fault is injected.</summary>
/// <param name="Share">The randomly drawn share of the operation's previous duration.</param>
/// <param name="After">The time since the operation began.</param>
/// <param name="InTime">Whether the operation was still running.</param>
internal sealed record CrashPoint(double Share, TimeSpan After, bool InTime)
{
    public override string ToString() => string.Create(CultureInfo.InvariantCulture,
        $"at {100 * Share:F0} %, {After.TotalMilliseconds:F0} ms{(InTime ? "" : ", when it had ended")}");
}

/// <summary>Measures how long each operation takes, and draws crash points uniformly from that time.</summary>
internal sealed class CrashPointClock(Random random)
{
    private readonly Dictionary<Operation, TimeSpan> _took = [];

    /// <summary>What each took when nothing came.</summary>
    public IReadOnlyDictionary<Operation, TimeSpan> Took => _took;

    /// <summary>Waits until a moment of an operation that begins now, or until its end, if it is not known how long it
    /// takes.</summary>
    /// <returns>The moment; null if the operation was measured.</returns>
    public async Task<CrashPoint?> ReachAsync(Operation operation, Task ended)
    {
        var clock = Stopwatch.StartNew();
        if (!_took.TryGetValue(operation, out var took))
        {
            await ended;
            _took.Add(operation, clock.Elapsed);
            return null;
        }

        var share = random.NextDouble();
        if (await Task.WhenAny(ended, Task.Delay(share * took)) == ended) _took[operation] = clock.Elapsed;
        return new CrashPoint(share, clock.Elapsed, !ended.IsCompleted);
    }
}
