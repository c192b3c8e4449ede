namespace RecoverKV.Chaos.Spaces;

/// <summary>What happened to one key space, from its creation to its deletion or the end of the run.</summary>
/// <param name="Name">Its name, which later spaces use again.</param>
/// <param name="History">The file with its history.</param>
internal sealed record SpaceLife(string Name, string History)
{
    /// <summary>How many moves were completed.</summary>
    public int Moves { get; init; }

    /// <summary>The nodes of its replicas; empty if it was deleted.</summary>
    public string[] Nodes { get; init; } = [];

    /// <summary>Why its tenant gave up; null if it did not.</summary>
    public string? Failure { get; init; }
}
