namespace RecoverKV.Simulation.Cluster;

/// <summary>Whose link is slow in a <see cref="LinkDrill"/>.</summary>
internal enum SlowLink
{
    /// <summary>That of a member which returns, and needs a state transfer.</summary>
    Returning,

    /// <summary>That of an in-sync follower.</summary>
    Follower,

    /// <summary>What the sequencer sends.</summary>
    Sequencer,
}

/// <summary>What a seed decides about its <see cref="LinkDrill"/>. Sizes and rates are those of real nodes, in bytes
/// and bytes per second, except that the journal is short.</summary>
/// <param name="Whose">The slow node.</param>
/// <param name="Rate">The bandwidth of its slow direction.</param>
/// <param name="Load">What clients offer, as a multiple of that.</param>
/// <param name="ValueBytes">The size of their values.</param>
/// <param name="Callers">How many writes they have open at most.</param>
/// <param name="StateBytes">The data that is there before.</param>
internal sealed record LinkPlan(SlowLink Whose, long Rate, double Load, int ValueBytes, int Callers, long StateBytes)
{
    /// <summary>The setting <c>checkpoint.bytes</c>.</summary>
    public long CheckpointBytes => 4 * Rate;

    /// <summary>Whether the link carries the writes, with their overhead.</summary>
    public bool CarriesWrites => Load < 1;

    public static LinkPlan Draw(Prng random)
    {
        var whose = random.OneOf(SlowLink.Returning, SlowLink.Returning, SlowLink.Follower, SlowLink.Sequencer);
        var rate = random.OneOf(1, 1, 2, 4, 8) * 125_000L;
        var load = whose == SlowLink.Returning ? random.OneOf(0, 0.5, 0.8, 1.5, 5) : random.OneOf(2, 5);
        // At most 50 writes per second and Mbit/s keep the run short. Some values take seconds on the link.
        var value = (int)Math.Min(1_000_000, rate * random.OneOf(0.1, 0.1, 0.4, 0.8, 2));
        return new LinkPlan(whose, rate, load, value, random.OneOf(4, 16, 128), rate * random.OneOf(5, 12, 40));
    }
}
