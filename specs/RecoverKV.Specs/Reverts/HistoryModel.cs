using RecoverKV.Client;

namespace RecoverKV.Specs.Reverts;

/// <summary>One change of a key, and when a watch received it. The value of a delete is null.</summary>
internal sealed record SeenChange(long Revision, string Key, string? Value, long Lease, DateTimeOffset At);

/// <summary>A revert as its caller saw it, with the revisions that it wrote.</summary>
internal sealed record SeenRevert(
    string Prefix, bool IsUndo, long Revision, long Read, RevertStep[] Steps, long[] Written, RevertResult Result);

/// <summary>What history and reverts must be, worked out from a list of all changes that is never compacted.</summary>
internal sealed class HistoryModel(SeenChange[] log)
{
    public const string Overwritten = "overwrote a racing write";

    private readonly ILookup<string, SeenChange> _byKey = log.ToLookup(change => change.Key);

    /// <summary>A put's value begins with its user, unless the revision is in <paramref name="authors"/>.</summary>
    public void Check(
        string prefix, HistoryResult history, IReadOnlyDictionary<long, string> authors, DateTimeOffset start)
    {
        var expected = log.Where(c => c.Key.StartsWith(prefix, StringComparison.Ordinal))
            .Where(c => c.Revision > history.OldestRevision && c.Revision <= history.Revision)
            .GroupBy(c => c.Revision).Reverse().ToList();
        Assert.Equal(expected.Select(each => each.Key), history.Entries.Select(entry => entry.Revision));
        foreach (var (changes, entry) in expected.Zip(history.Entries))
        {
            var deleted = changes.LongCount(c => c.Value is null);
            var created = changes.LongCount(c => At(c.Key, c.Revision - 1).Value is null);
            var user = authors.GetValueOrDefault(entry.Revision) ?? changes.First().Value?.Split(':')[0];
            Assert.Equal(
                (created, changes.Count() - created - deleted, deleted, user, user is null),
                (entry.Created, entry.Changed, entry.Deleted, entry.User, entry.Cause == ChangeCause.LeaseExpired));
            Assert.InRange(entry.Time!.Value, start.AddSeconds(-1), changes.First().At);
        }
    }

    public void Check(SeenRevert revert)
    {
        Assert.Equal(Plan(revert), revert.Steps.Select(step => ($"{step.Key}", step.Action, ValueOf(step))));
        var writes = revert.Steps.Where(step => step.IsWrite).ToDictionary(step => $"{step.Key}");
        Assert.All(log.Where(IsOwn), change => Assert.Contains(change.Key, writes.Keys));
        var (revisions, done) = (new HashSet<long>(), 0);
        foreach (var (key, step) in writes)
        {
            var later = _byKey[key].Where(change => change.Revision > revert.Read).ToList();
            Assert.True(later.Count > 0, $"{key} was not reverted, although nobody wrote it");
            var own = later.FindIndex(IsOwn);
            if (own < 0)
            {
                if (!revert.Result.Raced.Contains(key)) Assert.Contains(later, c => c.Value == ValueOf(step));
                continue;
            }

            Assert.Equal((ValueOf(step), 0), (later[own].Value, later[own].Lease));
            revisions.Add(later[own].Revision);
            if (own == 0) done++;
            var isDeletedAgain = own > 0 && At(key, revert.Read).Value is null && later[own - 1].Value is null
                && later.Count > own + 1 && revert.Result.Raced.Contains(key);
            Assert.True(own == 0 || isDeletedAgain, $"Revision {later[own].Revision} {Overwritten} of {key}");
            Assert.DoesNotContain(later.Skip(isDeletedAgain ? own + 2 : 1), IsOwn);
        }

        Assert.InRange(revisions.Count, 0, 1);
        Assert.Equal(done, revert.Result.Counts.Restored + revert.Result.Counts.Deleted);

        bool IsOwn(SeenChange change) => revert.Written.Contains(change.Revision);
    }

    private static string? ValueOf(RevertStep step) =>
        step.Action == RevertAction.Restore ? System.Text.Encoding.UTF8.GetString(step.Value.Span) : null;

    private IEnumerable<(string, RevertAction, string?)> Plan(SeenRevert revert) =>
        from changes in _byKey.OrderBy(each => each.Key, StringComparer.Ordinal)
        where changes.Key.StartsWith(revert.Prefix, StringComparison.Ordinal)
        where !revert.IsUndo || changes.Any(c => c.Revision == revert.Revision)
        let old = At(changes.Key, revert.IsUndo ? revert.Revision - 1 : revert.Revision)
        let now = At(changes.Key, revert.Read)
        where old != now
        let hasChanged = revert.IsUndo && changes.Any(c => c.Revision > revert.Revision && c.Revision <= revert.Read)
            && (now.Value is null || now != At(changes.Key, revert.Revision))
        select old.Lease != 0 || now.Lease != 0 ? (changes.Key, RevertAction.SkipLeased, null)
            : hasChanged ? (changes.Key, RevertAction.SkipChanged, null)
            : (changes.Key, old.Value is null ? RevertAction.Delete : RevertAction.Restore, old.Value);

    private (string? Value, long Lease) At(string key, long revision) =>
        _byKey[key].LastOrDefault(c => c.Revision <= revision) is { Value: not null } last
            ? (last.Value, last.Lease)
            : default;
}
