using RecoverKV.Client;

namespace RecoverKV.Server.Http.WebConsole;

/// <summary>Compares the values that a key had at two revisions. An absent key and a null setting count as an
/// empty value.</summary>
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

    /// <summary>A side is null where the key was absent. The lines are null unless both values are text. For
    /// two JSON values, they are those of <see cref="JsonFields"/>.</summary>
    public sealed record Difference(
        Side? From, Side? To, bool IsSame, IReadOnlyList<DiffLine>? Lines, bool IsCut, bool IsByField);

    public sealed record Side(int Size, bool IsLeased, bool IsNull);

    public static async Task<Difference> CompareAsync(
        RecoverKvClient client, Compare request, CancellationToken cancellation)
    {
        var range = KeyRange.Only(KeyText.Parse(request.Key));
        var ((from, before), (to, after)) = (await ReadAsync(request.From), await ReadAsync(request.To));
        var fields = JsonFields.Of(before) is { } a && JsonFields.Of(after) is { } b ? TextDiff.Of(a, b) : null;
        // Values with equal fields can still differ in their layout.
        var isByField = fields is [_, ..];
        var lines = (isByField ? fields : TextDiff.Of(before.Span, after.Span)) is { } all ? DiffExcerpt.Of(all) : null;
        var length = 0;
        var shown = lines?.Take(MaxLines)
            .Select(line => line with { Text = Shortened(line.Text) })
            .TakeWhile(line => (length += line.Text.Length) <= MaxLength).ToList();
        var isSame = before.Span.SequenceEqual(after.Span) && from is { IsNull: true } == to is { IsNull: true };
        return new Difference(from, to, isSame, shown, IsCut: shown?.SequenceEqual(lines!) == false, isByField);

        async Task<(Side?, ReadOnlyMemory<byte>)> ReadAsync(long revision)
        {
            if (await SingleKey.VersionAsync(client, range, KeyHistory.Checked(revision), cancellation) is not { } item)
                return default;
            var isNull = item.Value.Span is [KeyText.Mark];
            return (new Side(item.Value.Length, item.Lease != 0, isNull), isNull ? default : item.Value);
        }
    }

    private static string Shortened(string line) => line.Length > MaxLineLength ? $"{line[..MaxLineLength]}…" : line;
}
