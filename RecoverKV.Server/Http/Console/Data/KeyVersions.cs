using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Http.WebConsole;

/// <summary>Compares the values that a key had at two revisions. An absent key counts as an empty value.</summary>
internal static class KeyVersions
{
    /// <summary>The characters that are sent of a line.</summary>
    public const int MaxLineLength = 16 * 1024;

    /// <summary>The most lines that are sent.</summary>
    public const int MaxLines = 2000;

    /// <summary>The memory for each byte of the longest value: two values, as frames, bytes and text.</summary>
    public const int MemoryPerByte = 8;

    private const int MaxLength = 128 * 1024;

    public sealed record Compare(string Key, long From, long To);

    /// <summary>A side is null where the key was absent. The lines are null unless both values are text.</summary>
    public sealed record Difference(Side? From, Side? To, bool IsSame, IReadOnlyList<DiffLine>? Lines, bool IsCut);

    public sealed record Side(int Size, bool IsLeased);

    public static async Task<Difference> CompareAsync(
        RecoverKvClient client, Compare request, CancellationToken cancellation)
    {
        var range = KeyRange.Only(KeyText.Parse(request.Key));
        var ((from, before), (to, after)) = (await ReadAsync(request.From), await ReadAsync(request.To));
        var lines = TextDiff.Of(before.Span, after.Span);
        var length = 0;
        var shown = lines?.Take(MaxLines)
            .Select(line => line with { Text = Shortened(line.Text) })
            .TakeWhile(line => (length += line.Text.Length) <= MaxLength).ToList();
        return new Difference(
            from, to, before.Span.SequenceEqual(after.Span), shown, IsCut: shown?.SequenceEqual(lines!) == false);

        async Task<(Side?, ReadOnlyMemory<byte>)> ReadAsync(long revision)
        {
            var query = new RangeQuery { Range = range, Revision = KeyHistory.Checked(revision) };
            var read = await client.RangeAsync(query, cancellationToken: cancellation);
            return read.Items is [var item] && !ReservedKeys.Holds(item.Key)
                ? (new Side(item.Value.Length, item.Lease != 0), item.Value)
                : default;
        }
    }

    private static string Shortened(string line) => line.Length > MaxLineLength ? $"{line[..MaxLineLength]}…" : line;
}
