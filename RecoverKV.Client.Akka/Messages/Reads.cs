using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Akka;

/// <summary>Reads a key. The reply is <see cref="ValueRead"/>, also if the key does not exist.</summary>
public sealed record Get : StoreRequest
{
    /// <summary>Creates a request to read a key.</summary>
    public Get(Key key) => Key = key.Detach();

    /// <summary>The key.</summary>
    public Key Key { get; }

    /// <summary>The consistency level. The default is linearizable.</summary>
    public ReadConsistency Consistency { get; init; }
}

/// <summary>The reply to <see cref="Get"/>.</summary>
/// <param name="Key">The key that was read.</param>
/// <param name="Value">Its value, or null if the key does not exist.</param>
public sealed record ValueRead(Key Key, StoredValue? Value) : StoreReply
{
    /// <summary>
    /// Zero for a linearizable read. For a stale read, an upper bound on the age of the data, or null if that is
    /// unknown.
    /// </summary>
    public TimeSpan? Age { get; init; } = TimeSpan.Zero;

    /// <summary>The value decoded as UTF-8, or null if the key does not exist.</summary>
    public string? Text => Value?.Text;
}

/// <summary>
/// Reads a range of keys with their metadata at one revision. The reply is <see cref="RangePage"/>. If the range does
/// not fit into one page, <see cref="After"/> creates the request for the next.
/// </summary>
public sealed record GetRange : StoreRequest
{
    /// <summary>Creates a request to read all keys of a range, in ascending order.</summary>
    public GetRange(KeyRange range) : this(new RangeQuery { Range = range }) { }

    /// <summary>Creates a request to read a range with filters, an order or a limit.</summary>
    public GetRange(RangeQuery query)
    {
        ArgumentNullException.ThrowIfNull(query);
        Query = query with { Range = query.Range.Detach() };
    }

    /// <summary>The keys to read, and the filters, order and limit. The limit applies to each page.</summary>
    public RangeQuery Query { get; private init; }

    /// <summary>The consistency level: linearizable, which is the default, or stale.</summary>
    public ReadConsistency Consistency { get; init; }

    /// <summary>Returns the request for the keys after <paramref name="page"/>, at the revision of that page.</summary>
    /// <param name="page">The reply to this request.</param>
    /// <returns>The next request, or null if no keys are left.</returns>
    /// <exception cref="InvalidOperationException">Keys are left, but the query is not sorted by key.</exception>
    public GetRange? After(RangePage page)
    {
        ArgumentNullException.ThrowIfNull(page);
        if (page is not { More: true, Items: [.., var last] }) return null;
        if (Query.SortBy != SortTarget.Key)
            throw new InvalidOperationException("Only a range that is sorted by key can be continued.");
        var rest = Query.Range.After(last.Key, Query.Descending).Detach();
        return this with { Query = Query with { Range = rest, Revision = page.Revision } };
    }
}

/// <summary>The reply to <see cref="GetRange"/>.</summary>
/// <param name="Revision">The revision that was read. To follow later changes, start a watch at the next
/// revision.</param>
/// <param name="Items">The keys in the requested order. The list is empty with
/// <see cref="RangeQuery.CountOnly"/>.</param>
/// <param name="Count">With <see cref="RangeQuery.CountOnly"/>, the number of keys in the range. Otherwise, the length
/// of <paramref name="Items"/>.</param>
/// <param name="More">Whether the limit or the size of a page left out further keys.</param>
public sealed record RangePage(long Revision, IReadOnlyList<KeyValue> Items, long Count, bool More) : StoreReply;
