using RecoverKV.Actors.State;

namespace RecoverKV.Actors.Accounting;

/// <summary>The sums over all claims of an account, so that a report costs the same with thousands of them. The
/// members are those of <see cref="MemoryUse"/>.</summary>
internal readonly record struct MemorySums(
    long Data, long HeldData, long NeededData, long History, long Compactable, long Results, long Log, long Queues,
    long Watches, long Incoming)
{
    /// <summary>The greater of the held and the needed data of each claim.</summary>
    public long LargestData { get; private init; }

    /// <summary><see cref="MemoryClaim.Counted"/>.</summary>
    public long Stored { get; private init; }

    /// <summary>The data of the running replicas that share the quota.</summary>
    public long Shared { get; private init; }

    /// <summary>The running replicas of additional key spaces.</summary>
    public int Replicas { get; private init; }

    /// <summary>Adds a claim, or subtracts it if the sign is -1.</summary>
    public MemorySums Plus(MemoryClaim claim, int sign)
    {
        var use = claim.Use;
        return new MemorySums(
            Data + sign * use.Data, HeldData + sign * use.HeldData, NeededData + sign * use.NeededData,
            History + sign * use.History, Compactable + sign * use.Compactable, Results + sign * use.Results,
            Log + sign * use.Log, Queues + sign * use.Queues, Watches + sign * use.Watches,
            Incoming + sign * use.Incoming)
        {
            LargestData = LargestData + sign * Math.Max(use.HeldData, use.NeededData),
            Stored = Stored + sign * claim.Counted,
            Shared = Shared + (claim is { IsRunning: true, IsShared: true } ? sign * claim.Data : 0),
            Replicas = Replicas + (claim is { IsRunning: true, IsDefault: false } ? sign : 0),
        };
    }
}
