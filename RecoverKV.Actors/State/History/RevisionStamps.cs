using System.Runtime.InteropServices;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.State;

/// <summary>R13: the stamps of the revisions in the key history. They come from the log entries alone. They are not in
/// the digest, because a replica lacks those of a state that an older release wrote. Not thread-safe.</summary>
internal sealed class RevisionStamps
{
    private const int MaxNames = 4096;

    private readonly List<StampRun> _runs = [];

    // Lets the runs of one user share a string.
    private readonly HashSet<string> _names = [];

    /// <summary>The approximate memory used.</summary>
    public long Bytes => (long)_runs.Count * StampRun.Bytes;

    /// <summary>The same with the unused part of the list.</summary>
    public long HeldBytes => (long)_runs.Capacity * StampRun.Bytes;

    public ReadOnlySpan<StampRun> Runs => CollectionsMarshal.AsSpan(_runs);

    public RevisionStamp this[long revision] =>
        StampRun.IndexOf(Runs, revision) is >= 0 and var index ? _runs[index].Stamp : default;

    /// <summary>Stamps the next revision.</summary>
    public void Add(long revision, WriteRequest request)
    {
        var author = request switch
        {
            { Session: OwnRequests.Session } or { Principal.Kind: PrincipalKind.Node } => StampAuthor.Node,
            { Principal.Name.Length: > 0 } => StampAuthor.User,
            _ => StampAuthor.NoLogin,
        };
        var cause = request.Command switch
        {
            EndLeases => StampCause.Expiry,
            RevokeLease => StampCause.Revocation,
            _ => StampCause.Write,
        };
        var user = author == StampAuthor.User ? request.Principal!.Name : null;
        Add(new StampRun(revision, new(request.Time, author, user, cause)));
    }

    /// <summary>R10: adds the stamps of a checkpoint's row, which has the changes of these revisions.</summary>
    public void Restore(StampRun[] runs, long first, long last)
    {
        // The run before must not extend over a row without stamps.
        if (runs.Length == 0 || runs[0].First > first) Add(new StampRun(first, default));
        foreach (var run in StampRun.Covering(runs, first, last))
            Add(run.First < first ? new StampRun(first, run.Stamp) : run);
    }

    /// <summary>Drops the runs below this revision.</summary>
    public void Compact(long revision)
    {
        _runs.RemoveRange(0, Math.Max(0, StampRun.IndexOf(Runs, revision)));
        if (_runs.Count < _runs.Capacity / 4) _runs.TrimExcess();
    }

    /// <summary>The bounds of the revision at the end of a second. They differ where times are unknown, or a clock has
    /// stepped back. The lower one is 0 if that revision may be compacted.</summary>
    /// <remarks>With the times 10, 30, 20 and 40 for the revisions 2 to 5, second 15 gives (2, 2), and second 25 gives
    /// (2, 4).</remarks>
    public (long Low, long High) RevisionAt(long time, long compacted, long current) =>
        RevisionAt(_runs, time, compacted, current);

    /// <summary>The same for any runs in ascending order.</summary>
    public static (long Low, long High) RevisionAt(IEnumerable<StampRun> runs, long time, long compacted, long current)
    {
        // Revision 1 is the empty state, which is older than any time.
        var (low, high, hasPassed, isOpen) = (compacted <= 1 ? 1L : 0, current, false, false);
        foreach (var run in runs)
        {
            if (isOpen) (low, isOpen) = (run.First - 1, false);
            if (run.Stamp.Time > time) (high, hasPassed) = (Math.Min(high, run.First - 1), true);
            else if (run.Stamp.Time != 0) (high, isOpen) = (current, !hasPassed);
        }

        return (isOpen ? current : low, high);
    }

    private void Add(StampRun run)
    {
        if (_runs is [.., var last] && (run.First <= last.First || run.Stamp == last.Stamp)) return;
        if (run.Stamp.User is { } name)
        {
            if (_names.Count == MaxNames) _names.Clear();
            if (_names.TryGetValue(name, out var known)) run = run with { Stamp = run.Stamp with { User = known } };
            else _names.Add(name);
        }

        _runs.Add(run);
    }
}
