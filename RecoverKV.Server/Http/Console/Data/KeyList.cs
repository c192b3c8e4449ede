using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Http.WebConsole;

/// <summary>
/// One page of the keys under a prefix, without their values. Keys that continue with the same text up to a slash can
/// be listed as one group, like a directory. The listing then skips to the end of the group, so a page costs at most
/// one read per row, however many keys there are. All reads of a page are at one revision.
/// </summary>
internal static class KeyList
{
    /// <summary>The most rows on a page.</summary>
    public const int Rows = 100;

    // Long keys make a page shorter.
    private const int MaxBytes = 256 * 1024;

    /// <param name="Prefix">What the keys start with.</param>
    /// <param name="From">The <see cref="Page.Next"/> of the previous page.</param>
    /// <param name="IsGrouped">Whether to list groups.</param>
    public sealed record Request(string Prefix = "", string From = "", bool IsGrouped = false);

    /// <param name="Entries">The rows, in key order.</param>
    /// <param name="Next">The first key of the next page; null on the last page.</param>
    /// <param name="MayWrite">Whether the user may write any key under the prefix.</param>
    public sealed record Page(IReadOnlyList<Entry> Entries, string? Next, bool MayWrite = false);

    /// <summary>A key, or the prefix of a group. Its name is the part after the listed prefix.</summary>
    public sealed record Entry(string Key, string Name, bool IsGroup, long Version = 0, long ModRevision = 0);

    /// <summary>Lists only the <paramref name="readable"/> keys, unless that is null.</summary>
    public static async Task<Page> ReadAsync(
        RecoverKvClient client, Request request, RangeSet? readable, CancellationToken cancellation)
    {
        var (prefix, from) = (KeyText.Parse(request.Prefix), KeyText.Parse(request.From));
        var rest = KeyRange.OfBounds((from > prefix ? from : prefix).Bytes, KeyRange.Prefix(prefix).To);
        // If nothing is readable, the cluster's refusal says so.
        var ranges = new Queue<KeyRange>(readable is not null && Overlaps(readable, rest) ? readable.Ranges : [rest]);
        var entries = new List<Entry>();
        var (bytes, revision) = (0, 0L);
        while (ranges.TryPeek(out var range))
        {
            var part = Common(range, rest);
            if (part.IsEmpty)
            {
                ranges.Dequeue();
                continue;
            }

            var limit = Rows + 1 - entries.Count;
            var query = new RangeQuery { Range = part, Limit = limit, KeysOnly = true, Revision = revision };
            var read = await client.RangePageAsync(query, ReadConsistency.Linearizable, MaxBytes, cancellation);
            if (revision == 0) revision = read.Revision;
            foreach (var item in read.Items)
            {
                if (!rest.Contains(item.Key)) continue;
                var isReserved = ReservedKeys.Holds(item.Key);
                if (!isReserved && (entries.Count == Rows || bytes > MaxBytes))
                    return new Page(entries, KeyText.Of(item.Key.Bytes.Span));

                var group = request.IsGrouped ? GroupOf(item.Key, prefix) : null;
                var covered = isReserved ? ReservedKeys.In(rest)!.Value
                    : group is null ? KeyRange.Only(item.Key)
                    : KeyRange.Prefix(group.Value);
                rest = KeyRange.OfBounds(covered.To!.Value, rest.To);
                if (isReserved) continue;
                entries.Add(EntryOf(item, group, prefix));
                bytes += item.Key.Length;
            }

            if (!read.More) ranges.Dequeue();
        }

        return new Page(entries, null);
    }

    public static bool Overlaps(RangeSet set, KeyRange range) => set.Ranges.Any(own => !Common(own, range).IsEmpty);

    private static KeyRange Common(KeyRange one, KeyRange other) => KeyRange.OfBounds(
        one.IsAtOrAboveFrom(other.From.Span) ? other.From : one.From,
        other.To is { } end && one.IsBelowTo(end.Span) ? other.To : one.To);

    private static Key? GroupOf(Key key, Key prefix)
    {
        for (var length = prefix.Length + 1; length <= key.Length; length++)
            if (IsGroup(key.Bytes.Span[..length])) return new Key(key.Bytes[..length]);
        return null;
    }

    private static bool IsGroup(ReadOnlySpan<byte> start) =>
        start is [.., (byte)'/'] and not [.., KeyText.Mark, _];

    private static Entry EntryOf(KeyValue item, Key? group, Key prefix)
    {
        var key = (group ?? item.Key).Bytes.Span;
        // A name starts after the prefix's last slash, so that it is never cut within a word or a character.
        var start = prefix.Length;
        while (start > 0 && !IsGroup(key[..start])) start--;
        var (text, name) = (KeyText.Of(key), KeyText.Of(start < key.Length ? key[start..] : key));
        return group is null ? new(text, name, false, item.Version, item.ModRevision) : new(text, name, true);
    }
}
