namespace RecoverKV.Actors.State;

/// <summary>
/// R9: the limits on stored responses. They are constants of the state machine: eviction depends on the log and on
/// these limits, so replicas with different limits would diverge. Only the simulator and specs change them.
/// </summary>
internal sealed record SessionLimits
{
    /// <summary>The limits that every node uses.</summary>
    public static readonly SessionLimits Standard = new();

    /// <summary>The least recently used session is evicted beyond this many.</summary>
    public int Sessions { get; init; } = 10_000;

    /// <summary>Above this many responses, a session drops those with the lowest numbers.</summary>
    public int AnswersPerSession { get; init; } = 4_096;

    /// <summary>The least recently used sessions are evicted while all responses together exceed this size.</summary>
    public long Bytes { get; init; } = 256L * 1024 * 1024;

    /// <summary>
    /// The versions that a write replaced are stored with its response only if they fit in this size. A full session
    /// therefore uses at most 17 MiB, and a write cannot evict other sessions by replacing large values.
    /// </summary>
    public int PreviousBytes { get; init; } = 4 * 1024;

    /// <summary>
    /// Responses may take this much heap whatever the <see cref="SessionTable.MemoryLimit"/>: about the last thousand
    /// writes, which clients may still retry. Replicas may differ in this limit alone.
    /// </summary>
    public long MinHeldBytes { get; init; } = 256 * 1024;
}
