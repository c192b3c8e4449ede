namespace RecoverKV.Simulation;

/// <summary>What the clients of another make do besides plain reads and writes. By default nothing, as in a part of the
/// seeds.</summary>
public sealed record Coordination
{
    /// <summary>Share of their operations that are transactions, counters, compactions, or questions about old
    /// revisions.</summary>
    public double Commands { get; init; }

    /// <summary>Whether each holds a lease, and tries to own something with it.</summary>
    public bool Leases { get; init; }

    /// <summary>Whether all use the same id for their leases again and again.</summary>
    public bool SameLeaseIds { get; init; }

    /// <summary>The times to live of leases, in milliseconds.</summary>
    public int ShortestLease { get; init; }

    /// <summary>The times to live of leases, in milliseconds.</summary>
    public int LongestLease { get; init; }

    /// <summary>Most watches of one client.</summary>
    public int Watches { get; init; }

    /// <summary>How often who watches does not take more changes.</summary>
    public double Deaf { get; init; }

    /// <summary>See <see cref="Actors.Protocol.ProtocolOptions.HistoryBytes"/>.</summary>
    public long HistoryBytes { get; init; } = 64 * 1024 * 1024;

    /// <summary>See <see cref="Actors.Protocol.ProtocolOptions.HistoryTime"/>.</summary>
    public TimeSpan HistoryTime { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>See <see cref="Actors.Protocol.ProtocolOptions.AnswerBytes"/>.</summary>
    public int AnswerBytes { get; init; } = int.MaxValue;

    /// <summary>Draws all of it with a generator of its own: all else of a seed stays as it is.</summary>
    internal static Coordination Draw(Prng random) => random.Chance(0.25)
        ? new Coordination()
        : new Coordination
        {
            Commands = random.OneOf(0, 0.1, 0.3, 0.6),
            Leases = random.Chance(0.6),
            SameLeaseIds = random.Chance(0.7),
            ShortestLease = random.OneOf(100, 400),
            LongestLease = random.OneOf(400, 1500, 3000, 8000),
            Watches = random.OneOf(0, 1, 3),
            Deaf = random.OneOf(0, 0, 0.2, 0.9),
            HistoryBytes = random.OneOf(0L, 1000L, 10_000L, 64L * 1024 * 1024, 64L * 1024 * 1024),
            HistoryTime = TimeSpan.FromMilliseconds(random.OneOf(100, 2000, 300_000, 300_000)),
            AnswerBytes = random.OneOf(100, 400, int.MaxValue, int.MaxValue),
        };
}
