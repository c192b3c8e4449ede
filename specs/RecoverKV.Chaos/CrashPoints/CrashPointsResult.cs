namespace RecoverKV.Chaos.CrashPoints;

/// <summary>One round.</summary>
/// <param name="Kind">The fault.</param>
/// <param name="CrashPoint">When it was injected.</param>
/// <param name="Well">The time from then until all nodes were ALIVE.</param>
internal sealed record CrashPointsRound(CrashPointKind Kind, CrashPoint CrashPoint, TimeSpan Well);

/// <summary>The result of a run.</summary>
internal sealed record CrashPointsResult
{
    public required DateTime Began { get; init; }

    public required TimeSpan Took { get; init; }

    public required IReadOnlyList<CrashPointsRound> Rounds { get; init; }

    /// <summary>What was seen that must not be, and in which round; null if nothing was.</summary>
    public required string? Violation { get; init; }

    public required IReadOnlyDictionary<Operation, TimeSpan> Durations { get; init; }

    public required long Acknowledged { get; init; }

    public required long Unknown { get; init; }

    /// <summary>Keys that were read back.</summary>
    public required long Read { get; init; }

    /// <summary>How often two replicas were compared at the same uid.</summary>
    public required long Compared { get; init; }

    /// <summary>Nodes that were started from a backup.</summary>
    public required int Started { get; init; }

    /// <summary>Bytes of the largest data folder.</summary>
    public required long Largest { get; init; }
}
