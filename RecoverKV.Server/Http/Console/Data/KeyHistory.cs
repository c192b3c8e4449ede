using RecoverKV.Client;

namespace RecoverKV.Server.Http.WebConsole;

/// <summary>Pages of the revisions that changed a key or a prefix, and of the keys that one revision changed.</summary>
internal static class KeyHistory
{
    /// <summary>The most rows on a page.</summary>
    public const int Rows = 50;

    /// <summary>More of a key than the page shows.</summary>
    public const int ShownKeyBytes = 1024;

    /// <summary>The memory that reading a page needs.</summary>
    public const int Memory = 4 * 1024 * 1024;

    // Long keys make a page shorter.
    private const int MaxBytes = 256 * 1024;

    /// <param name="Prefix">What the keys start with.</param>
    /// <param name="Key">The only key, in place of a prefix.</param>
    /// <param name="Before">The <see cref="Revisions.Next"/> of the previous page.</param>
    public sealed record ListRevisions(string Prefix = "", string? Key = null, long Before = 0);

    public sealed record Revisions(
        IReadOnlyList<RevisionRow> Entries, long? Next, long Revision, long OldestRevision, DateTimeOffset? OldestTime,
        bool MayWrite = false);

    public sealed record RevisionRow(
        long Revision, DateTimeOffset? Time, string? User, ChangeAuthor Author, ChangeCause Cause, long Created,
        long Changed, long Deleted, string FirstKey);

    public sealed record ListChanges(long Revision, string Prefix = "", string From = "");

    public sealed record Changes(IReadOnlyList<ChangedKey> Keys, string? Next);

    public sealed record ChangedKey(string Key, string Kind);

    public static KeyRange RangeOf(string prefix, string? key) =>
        key is null ? KeyRange.Prefix(KeyText.Parse(prefix)) : KeyRange.Only(KeyText.Parse(key));

    /// <exception cref="InvalidRequestException">It is below <paramref name="least"/>.</exception>
    public static long Checked(long revision, long least = 1) => revision >= least
        ? revision
        : throw new InvalidRequestException($"Expected a revision of at least {least}, got {revision}.");

    public static async Task<Revisions> RevisionsAsync(
        RecoverKvClient client, ListRevisions request, CancellationToken cancellation)
    {
        var (range, before) = (RangeOf(request.Prefix, request.Key), Checked(request.Before, least: 0));
        var page = await client.GetHistoryAsync(new() { Range = range, Before = before, Limit = Rows }, cancellation);
        return new Revisions(
            [.. page.Entries.Select(RowOf)], page.More ? page.Entries[^1].Revision : null, page.Revision,
            page.OldestRevision, page.OldestTime);
    }

    public static async Task<Changes> ChangesAsync(
        RecoverKvClient client, ListChanges request, CancellationToken cancellation)
    {
        var (prefix, from) = (KeyText.Parse(request.Prefix), KeyText.Parse(request.From));
        var rest = KeyRange.OfBounds((from > prefix ? from : prefix).Bytes, KeyRange.Prefix(prefix).To);
        var revision = Checked(request.Revision, least: 2);
        var (keys, bytes) = (new List<ChangedKey>(), 0);
        await foreach (var change in
            client.History.ChangesAsync(rest, revision - 1, revision, keysOnly: true, cancellation))
        {
            var key = KeyText.Of(change.Key.Bytes.Span);
            if (keys.Count == Rows || bytes > MaxBytes) return new Changes(keys, key);
            keys.Add(new(key, change.After is null ? "deleted" : change.Before is null ? "created" : "changed"));
            bytes += change.Key.Length;
        }

        return new Changes(keys, null);
    }

    private static RevisionRow RowOf(HistoryEntry entry) => new(
        entry.Revision, entry.Time, entry.User is { } user ? KeyText.Of(new Key(user).Bytes.Span) : null, entry.Author,
        entry.Cause, entry.Created, entry.Changed, entry.Deleted,
        KeyText.StartOf(entry.FirstKey.Bytes.Span, ShownKeyBytes));
}
