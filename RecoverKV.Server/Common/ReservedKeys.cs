using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server;

/// <summary>
/// Keys that the program keeps for itself among those of its users. They begin with a NUL, which no key of the
/// original's clients has, and are in the store because they need all that the store gives: every endpoint sees them,
/// and they survive whatever the data survives. They are no user's data: dumps leave them out, and the gRPC endpoint
/// and the client library refuse to write them for anybody else.
/// </summary>
internal static class ReservedKeys
{
    private static readonly KeyRange All = ReservedPrefix.Range;

    /// <summary>Never written: a read of it shows whether reads are served.</summary>
    public static Key Probe { get; } = new("\0grpc-probe");

    /// <summary>The record of a client of the gRPC endpoint.</summary>
    public static Key OfClient(string id) => new($"\0grpc-client/{id}");

    /// <summary>Whether a key is one of them.</summary>
    public static bool Holds(Key key) => ReservedPrefix.Begins(key);

    /// <summary>The part of a range that is theirs; null if none of it is.</summary>
    public static KeyRange? In(KeyRange range)
    {
        var from = range.IsAtOrAboveFrom(All.From.Span) ? All.From : range.From;
        var to = range.IsBelowTo(All.To!.Value.Span) ? All.To : range.To;
        return KeyRange.OfBounds(from, to) is { IsEmpty: false } part ? part : null;
    }

    /// <summary>The items of users, no more than <paramref name="limit"/>.</summary>
    public static async IAsyncEnumerable<ScanItem> LeaveOut(
        IAsyncEnumerable<ScanItem> items, long limit = long.MaxValue)
    {
        if (limit <= 0) yield break;
        await foreach (var item in items)
        {
            if (Holds(item.Key)) continue;
            yield return item;
            if (--limit == 0) yield break;
        }
    }
}
