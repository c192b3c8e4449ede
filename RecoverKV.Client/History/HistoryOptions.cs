namespace RecoverKV.Client;

/// <summary>Options for reading the key history.</summary>
public sealed record HistoryOptions
{
    /// <summary>The keys whose revisions are listed. The default is all keys.</summary>
    public KeyRange Range { get; init; }

    /// <summary>
    /// Lists only revisions below this one. With 0, the default, the list starts at the newest. To continue a list,
    /// pass the revision of its last entry.
    /// </summary>
    public long Before { get; init; }

    /// <summary>The maximum number of entries, at least 1. The default is 100.</summary>
    public int Limit { get; init; } = 100;
}
