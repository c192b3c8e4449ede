namespace RecoverKV.Client;

/// <summary>A key space that would have no quorum without some nodes, or may lose key history.</summary>
/// <param name="Space">Its name.</param>
/// <param name="Replicas">The number of its members.</param>
/// <param name="Remaining">How many others serve, or have data if it has no quorum.</param>
/// <param name="HasQuorum">Whether it has one now.</param>
internal sealed record SpaceRisk(string Space, int Replicas, int Remaining, bool HasQuorum)
{
    /// <summary>A node that is copying its history files, if that is the only risk.</summary>
    public string? CopiesHistory { get; init; }

    internal bool LosesLastCopy => Remaining == 0;

    internal string Text => CopiesHistory is { } node ? $"{Space} is still copying its key history to {node}"
        : LosesLastCopy ? $"{Space} would lose its last copy"
        : $"{Space} {(HasQuorum ? "would lose its" : "has no")} quorum, with {Remaining} of {Replicas} replicas left";
}
