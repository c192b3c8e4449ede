namespace RecoverKV.Actors.Protocol;

/// <summary>R7: finds orphans, the uncommitted entries that are not part of the log that a view or a donor defines. Not
/// thread-safe.</summary>
/// <param name="entries">The replica's entries.</param>
/// <param name="verified">The initial value of <see cref="Verified"/>.</param>
internal sealed class DivergentEntries(EntryLog entries, Uid verified)
{
    /// <summary>The entries up to this uid were checked against a view, or fetched afterwards. They are committed, so
    /// they stay correct when epoch histories no longer cover them.</summary>
    public Uid Verified { get; private set; } = verified;

    /// <summary>The log has been checked against this view.</summary>
    public void CheckedAgainst(View view) => Verified = Uid.Max(Verified, view.CommittedBefore);

    /// <summary>The orphans, in ascending order.</summary>
    /// <param name="view">The view whose epoch history defines the log.</param>
    /// <param name="last">The last uid of that log.</param>
    /// <param name="accepted">The epoch of the view that this replica has accepted.</param>
    /// <param name="committed">Entries up to this uid are known to be committed, and are not examined.</param>
    public UidRange[] Find(View view, Uid last, Epoch accepted, Uid committed)
    {
        var orphans = new UidSet();
        foreach (var held in entries.Held.Within(new UidRange(committed.Next, entries.Held.Highest)))
        {
            for (var uid = held.First; uid <= held.Last; uid = uid.Next)
                if (uid > last || !IsPartOf(view, uid, accepted)) orphans.Add(new UidRange(uid, uid));
        }

        return [.. orphans.Ranges];
    }

    // Below the start of the epoch history, an entry is correct if this replica accepted the view in which the history
    // was trimmed, or a later one. Otherwise nobody can tell, so it is dropped and fetched again.
    private bool IsPartOf(View view, Uid uid, Epoch accepted) =>
        view.EpochAt(uid) is var epoch && epoch > Epoch.Zero
            ? epoch == entries[uid].Epoch
            : uid <= Verified || accepted >= view.TrimmedAt;
}
