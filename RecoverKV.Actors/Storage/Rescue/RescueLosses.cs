using RecoverKV.Actors.Protocol;

namespace RecoverKV.Actors.Storage;

/// <summary>R11: determines from all source directories which writes a rescue may have lost.</summary>
internal static class RescueLosses
{
    /// <summary>The report lines: first the known losses, then those that cannot be ruled out.</summary>
    public static IEnumerable<string> Lines(IReadOnlyList<RescuedReplica> all, RescuedReplica best, View newest)
    {
        string[] known = [.. Known(all, best, newest)];
        string[] unknown = [.. Unknown(all, best, newest)];
        if (known.Length + unknown.Length == 0)
            return ["no acknowledged write is missing (unless a whole data directory was replaced by an older copy, "
                + "which cannot be detected)"];
        // A damaged directory may have lost its last entries, and a replica that was not in-sync may never have had
        // them.
        return known.Length > 0 || !best.IsWhole || !Whole(all, newest).Any(newest.IsInSync)
            ? [.. known, .. unknown]
            : ["no write is known to be missing", .. unknown];
    }

    private static IEnumerable<string> Known(IReadOnlyList<RescuedReplica> all, RescuedReplica best, View newest)
    {
        var had = best.Usable;
        var source = all.MaxBy(f => f.Committed)!;
        if (source.Committed > had)
        {
            yield return $"{source.Path} records that uids up to {source.Committed} were committed, but the best data "
                + $"directory has them only up to {had}: {source.Committed - had} writes are missing";
            had = source.Committed;
        }

        if (newest.FirstUid.Previous > had)
        {
            yield return $"view {newest.Epoch} began with uids up to {newest.FirstUid.Previous}, but the best data "
                + $"directory has them only up to {best.Usable}: the later writes are missing and may have been "
                + "acknowledged";
            had = newest.FirstUid.Previous;
        }

        // Only replicas that accepted the newest view count. The later entries of the others were not part of its log,
        // and were never acknowledged.
        var more = all.Where(f => f.View.Epoch == newest.Epoch).MaxBy(f => f.Highest);
        if (more?.Highest > had)
            yield return $"{more.Path} had uids up to {more.Highest}, but those after {had} are unusable: these writes "
                + "are missing and may have been acknowledged";
        var promised = all.MaxBy(f => f.Promised)!;
        if (promised.Promised > newest.Epoch)
            yield return $"{promised.Path} has promised epoch {promised.Promised}: if a view was formed in that epoch, "
                + "its writes are missing";
    }

    private static IEnumerable<string> Unknown(IReadOnlyList<RescuedReplica> all, RescuedReplica best, View newest)
    {
        var whole = Whole(all, newest);
        // Every acknowledged write is on each in-sync member's disk. A later view needs the promises of a majority.
        if (!whole.Any(newest.IsInSync))
            yield return $"no intact data directory of an in-sync member of view {newest.Epoch} "
                + $"({Names(newest.InSync)}) was given: any writes that were acknowledged after uid {best.Usable} are "
                + "missing";
        var lacking = newest.Members.Length - newest.Majority + 1 - whole.Length;
        var others = newest.Members.Except(whole).Select(m => m.Node);
        if (lacking > 0)
            yield return $"cannot determine whether there was a view after {newest.Epoch} whose writes are missing; "
                + $"that takes intact data directories from {lacking} more of {Names(others)}";
    }

    private static MemberId[] Whole(IReadOnlyList<RescuedReplica> all, View view) =>
        [.. view.Members.Where(m => all.Any(f => f.IsWhole && f.Member == m))];

    private static string Names(IEnumerable<NodeId> nodes) => string.Join(", ", nodes);
}
