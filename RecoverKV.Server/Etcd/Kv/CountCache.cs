using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Etcd;

/// <summary>How many keys the lists that clients are paging through had left at their latest page. A list is identified
/// by its reader, its revision and the end of its range. Thread-safe.</summary>
internal sealed class CountCache
{
    private const int MaxLists = 1024, MaxRangeBytes = 16 * 1024;

    // A shorter rest is counted as quickly as the keys between two pages.
    private const long MinCount = 1024;

    private readonly Lock _gate = new();
    private readonly Dictionary<(Principal Reader, long Revision, Key? End), Entry> _lists = [];

    /// <summary>The number of keys from a key to the end of the list.</summary>
    public sealed record Entry(ReadOnlyMemory<byte> From, long Count);

    /// <summary>The count of the same list from this range's start or an earlier key; null if none is known.</summary>
    public Entry? Find(Principal reader, KeyRange range, long revision)
    {
        lock (_gate)
        {
            return _lists.TryGetValue(ListOf(reader, range, revision), out var entry)
                && entry.From.Span.SequenceCompareTo(range.From.Span) <= 0
                ? entry
                : null;
        }
    }

    /// <summary>Remembers the number of keys in a range.</summary>
    public void Remember(Principal reader, KeyRange range, long revision, long count)
    {
        if (count < MinCount || range.Bytes > MaxRangeBytes) return;
        range = range.Detach();
        lock (_gate)
        {
            if (_lists.Count >= MaxLists) _lists.Clear();
            _lists[ListOf(reader, range, revision)] = new Entry(range.From, count);
        }
    }

    private static (Principal, long, Key?) ListOf(Principal reader, KeyRange range, long revision) =>
        (reader, revision, range.To is { } end ? new Key(end) : (Key?)null);
}
