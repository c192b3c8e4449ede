using System.Runtime.CompilerServices;
using RecoverKV.Client;

namespace RecoverKV.Host.Commands.KeyHistory;

/// <summary>One line of a history: a revision with its changes, or a run of revisions.</summary>
/// <param name="Entry">The revision. For a run it is the oldest, with the counts and the lowest key of all.</param>
/// <param name="Changes">The changes to print.</param>
/// <param name="Run">The rest of a run.</param>
internal sealed record HistoryLine(HistoryEntry Entry, IAsyncEnumerable<KeyChange> Changes, HistoryRun? Run = null);

/// <summary>Revisions that one author wrote without a pause, such as those of a load. No other revision of the listed
/// keys lies between them, so a revert of the run takes back nothing else.</summary>
internal sealed record HistoryRun(long Last, int Revisions, TimeSpan Duration, bool HasOtherKeys)
{
    /// <summary>The length of the shortest run that is folded.</summary>
    public const int MinRevisions = 20;

    /// <summary>A longer run takes several lines, so that the first appears soon.</summary>
    public const int MaxRevisions = 100_000;

    /// <summary>Replaces each long run in a list of revisions, newest first, with one line.</summary>
    public static async IAsyncEnumerable<HistoryLine> FoldAsync(
        IAsyncEnumerable<HistoryLine> lines, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        // The keys since one last came twice. They outlast a line that ends only for its length.
        var (run, keys) = (new List<HistoryLine>(), new HashSet<Key>());
        await foreach (var line in lines.WithCancellation(cancellation))
        {
            // A load writes each key once, so a key that comes again belongs to an earlier load.
            var repeats = keys.Contains(line.Entry.FirstKey);
            var isLoad = keys.Count >= Math.Max(MinRevisions, run.Count / 2);
            var ends = repeats && isLoad || run is [.., var next] && !Continues(line.Entry, next.Entry);
            if (ends || run.Count == MaxRevisions)
            {
                foreach (var folded in Fold(run)) yield return folded;
                run = [];
            }

            if (ends || repeats) keys = [];
            run.Add(line);
            if (keys.Count < MaxRevisions) keys.Add(line.Entry.FirstKey);
        }

        foreach (var folded in Fold(run)) yield return folded;
    }

    // Times are whole seconds. A delete is never hidden among puts.
    private static bool Continues(HistoryEntry entry, HistoryEntry next) =>
        (entry.Author, entry.User, entry.Cause, entry.Deleted > 0)
            == (next.Author, next.User, next.Cause, next.Deleted > 0)
        && (next.Time - entry.Time)?.Duration() <= TimeSpan.FromSeconds(1);

    private static List<HistoryLine> Fold(List<HistoryLine> run)
    {
        if (run.Count < MinRevisions) return run;
        var (first, last) = (run[^1].Entry, run[0].Entry);
        var sum = first with
        {
            Created = run.Sum(line => line.Entry.Created),
            Changed = run.Sum(line => line.Entry.Changed),
            Deleted = run.Sum(line => line.Entry.Deleted),
            FirstKey = run.Min(line => line.Entry.FirstKey),
        };
        var hasOtherKeys = sum.Created + sum.Changed + sum.Deleted > run.Count
            || run.Exists(line => line.Entry.FirstKey != sum.FirstKey);
        var rest = new HistoryRun(last.Revision, run.Count, (last.Time - first.Time)!.Value.Duration(), hasOtherKeys);
        return [new(sum, AsyncEnumerable.Empty<KeyChange>(), rest)];
    }
}
