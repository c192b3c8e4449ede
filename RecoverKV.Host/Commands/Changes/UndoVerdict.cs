using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Reverts;

namespace RecoverKV.Host.Commands.Changes;

/// <summary>Whether and until when <c>revert</c> can take a change of keys back.</summary>
/// <param name="Obstacle">Why it cannot; null if it can.</param>
/// <param name="Until">When the change leaves the history for its age; null if it never does.</param>
/// <param name="SkipsLeased">Whether it may leave some of the keys alone because of their leases.</param>
internal sealed record UndoVerdict(string? Obstacle, DateTimeOffset? Until = null, bool SkipsLeased = false)
{
    private const int PageKeys = 4096;

    /// <summary>How long further pages of a large change are searched for leases.</summary>
    private static readonly TimeSpan SearchTime = TimeSpan.FromSeconds(0.5);

    public static readonly UndoVerdict Leased = new("`revert` skips keys with a lease or TTL");

    /// <summary>The conditions of the promise.</summary>
    public string Terms => (Until is { } time ? $"until {ChangeSummary.Show(time)}, " : "")
        + "while the history has space" + (SkipsLeased ? ", except any keys with a lease or TTL" : "");

    /// <summary>The verdict on a plan, or on the revisions of a command. It uses no uid.</summary>
    public static async Task<UndoVerdict> OfAsync(RecoverKvClient client, KeyEdit edit, CancellationToken cancellation)
    {
        var (range, isPlan) = (edit.Range, edit.First == 0);
        var denied = new UndoVerdict($"`revert` needs the permission to read and write {KeyText.Of(range)}");
        if (edit.IsUnreadable) return denied;
        try
        {
            // A plan asks for no changes, which still checks the permissions of a revert.
            var last = isPlan ? await client.History.PresentAsync(range, cancellation) : edit.Last;
            var from = isPlan ? last : edit.First - 1;
            var query = new HistoryQuery(HistoryQuestion.Changes, from, last, PageKeys, KeysOnly: true);
            var (page, _) = await client.History.AskAsync(range, query with { AsWriter = true }, cancellation);
            var room = page.Room;
            if (isPlan ? edit.Size.HistoryBytes > room.Bytes : room.IsOutgrown || from < page.OldestRevision)
                return new("the key history has no space for this change, so `revert` would need an archive");
            var isNamed = !edit.IsPrefix;
            var (keys, leased) = isPlan
                ? (edit.Size.Keys, isNamed && edit.LeasesPermanentKey ? 0 : edit.Size.Leased)
                : (page.Changes.Count, page.Changes.Count(c => RevertCase.IsLeased(c.Before, c.After, isNamed)));
            var isPartial = !isPlan && page.More;
            if (leased > 0 && leased == keys && !isPartial) return Leased;
            var rest = page.Changes is [.., var seen] ? range.After(seen.Key, reverse: false) : range;
            var skips = leased > 0 || isPartial && await MayHaveLeasedAsync(client, rest, edit, cancellation);
            var start = edit.Started ?? DateTimeOffset.UtcNow;
            return new(
                null, room.KeepSeconds is > 0 and < int.MaxValue ? start.AddSeconds(room.KeepSeconds) : null, skips);
        }
        catch (PermissionDeniedException)
        {
            return denied;
        }
    }

    private static async Task<bool> MayHaveLeasedAsync(
        RecoverKvClient client, KeyRange range, KeyEdit edit, CancellationToken cancellation)
    {
        var (start, isLate) = (TimeProvider.System.GetTimestamp(), false);
        var pages = client.History.ChangePagesAsync(range, edit.First - 1, edit.Last, keysOnly: true, cancellation);
        await foreach (var page in pages)
        {
            if (isLate || page.Any(change => RevertCase.IsLeased(change.Before, change.After, false))) return true;
            isLate = TimeProvider.System.GetElapsedTime(start) > SearchTime;
        }

        return false;
    }

    /// <summary>Shows the verdict in the summary of a plan.</summary>
    public ChangeSummary AddTo(ChangeSummary summary) => summary with
    {
        KeptUntil = Until,
        Undo = Obstacle is null ? $"with `revert` {Terms}" : "not possible",
        Warnings = (SkipsLeased ? Leased : this).Obstacle is { } text ? [.. summary.Warnings, text] : summary.Warnings,
        WriteDetails = summary.WriteDetails + (json => json.WriteBoolean("revertible", Obstacle is null)),
    };
}
