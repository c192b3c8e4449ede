namespace RecoverKV.Client.Contracts;

/// <summary>The field by which the results of a range query are sorted.</summary>
public enum SortTarget
{
    /// <summary>The bytes of the key.</summary>
    Key = 0,

    /// <summary>The number of puts since the key was created.</summary>
    Version = 1,

    /// <summary>The revision at which the key was created.</summary>
    CreateRevision = 2,

    /// <summary>The revision at which the key was last put.</summary>
    ModRevision = 3,

    /// <summary>The bytes of the value.</summary>
    Value = 4,
}

/// <summary>A query for a range of keys. By default, it reads all keys at the current revision.</summary>
public sealed record RangeQuery
{
    private static readonly Comparer<ReadOnlyMemory<byte>> s_byBytes =
        Comparer<ReadOnlyMemory<byte>>.Create(static (a, b) => a.Span.SequenceCompareTo(b.Span));

    /// <summary>The keys to read. Use <see cref="KeyRange.Only"/> for a single key.</summary>
    public KeyRange Range { get; init; }

    /// <summary>The maximum number of keys to return, or 0 for no limit.</summary>
    public long Limit { get; init; }

    /// <summary>The revision to read at, or 0 for the current one. It must not have been compacted.</summary>
    public long Revision { get; init; }

    /// <summary>The field to sort by. Ties are returned in ascending key order.</summary>
    public SortTarget SortBy { get; init; }

    /// <summary>Whether to sort in descending order.</summary>
    public bool Descending { get; init; }

    /// <summary>Whether to return the keys without their values.</summary>
    public bool KeysOnly { get; init; }

    /// <summary>Whether to return only the number of keys.</summary>
    public bool CountOnly { get; init; }

    /// <summary>Returns only keys that were last put at or after this revision. 0 means no bound.</summary>
    public long MinModRevision { get; init; }

    /// <summary>Returns only keys that were last put at or before this revision. 0 means no bound.</summary>
    public long MaxModRevision { get; init; }

    /// <summary>Returns only keys that were created at or after this revision. 0 means no bound.</summary>
    public long MinCreateRevision { get; init; }

    /// <summary>Returns only keys that were created at or before this revision. 0 means no bound.</summary>
    public long MaxCreateRevision { get; init; }

    /// <summary>How many changes of the revision after <see cref="Revision"/> it also sees, as a read in the middle of
    /// a transaction does. It is not encoded, so only a scan within a node's process can use it.</summary>
    internal long Changes { get; init; }

    /// <summary>Whether it has a bound of revisions.</summary>
    internal bool HasFilters =>
        this is not { MinModRevision: 0, MaxModRevision: 0, MinCreateRevision: 0, MaxCreateRevision: 0 };

    /// <summary>Whether a key is within the bounds of revisions.</summary>
    internal bool Admits(long created, long modified) =>
        (MinModRevision == 0 || modified >= MinModRevision) && (MaxModRevision == 0 || modified <= MaxModRevision)
        && (MinCreateRevision == 0 || created >= MinCreateRevision)
        && (MaxCreateRevision == 0 || created <= MaxCreateRevision);

    /// <summary>What was found, sorted by something else than its keys; equal ones stay in their order.</summary>
    internal IEnumerable<T> Sorted<T>(
        IEnumerable<T> found, Func<T, ReadOnlyMemory<byte>> valueOf, Func<T, KeyNumbers> numbersOf)
    {
        if (SortBy == SortTarget.Value)
            return Descending ? found.OrderByDescending(valueOf, s_byBytes) : found.OrderBy(valueOf, s_byBytes);
        Func<T, long> number = SortBy switch
        {
            SortTarget.Version => item => numbersOf(item).Version,
            SortTarget.CreateRevision => item => numbersOf(item).CreateRevision,
            _ => item => numbersOf(item).ModRevision,
        };
        return Descending ? found.OrderByDescending(number) : found.OrderBy(number);
    }
}
