using RecoverKV.Actors.Logs;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Hosting;

/// <summary>The directories that this node keeps of deleted and replaced spaces. It deletes them by itself, without a
/// change of the catalogue. Thread-safe, and the methods block on the disk.</summary>
/// <param name="catalogue">Gives the node's catalogue.</param>
/// <param name="runs">Whether the replica of a space still uses its files.</param>
/// <param name="time">The wall clock.</param>
/// <param name="log">The node's log.</param>
internal sealed class KeptReplicas(
    Func<LocalCatalogue> catalogue, Func<Guid, bool> runs, TimeProvider time, Action<LoggedEvent> log)
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private List<Entry> _entries = [];
    private LocalCatalogue.Copy? _listed;

    private sealed record Entry(SpaceRecord Space, string Data)
    {
        /// <summary>Null until its replica has stopped.</summary>
        public long? Bytes { get; set; }

        /// <summary>Whether its deletion has begun, so that the rest is of no use.</summary>
        public bool IsPartial { get; set; }

        public DateTimeOffset RetryAt { get; set; }
    }

    /// <summary>The size of those that can give way, as of the last call.</summary>
    public long Bytes { get; private set; }

    /// <summary>Deletes those whose time has passed. Returns whether any are left.</summary>
    public bool Expire()
    {
        lock (_gate)
        {
            while (Stopped().Find(e => e.IsPartial || e.Space.Kept!.Until <= time.GetUtcNow()) is { } entry)
            {
                var reason = entry.IsPartial ? "its deletion was interrupted" : "the time for an undo has passed";
                Delete(entry, new LoggedEvent(LogEvents.SpaceDataDeleted, $"Deleted {entry.Data}, because {reason}"));
            }

            return _entries.Count > 0;
        }
    }

    /// <summary>Deletes the oldest until the missing bytes are freed. They are measured in turn, so that two callers do
    /// not both delete for one shortage.</summary>
    public void GiveWay(Func<long> missing)
    {
        lock (_gate)
        {
            if (!Expire()) return;
            // The copy of a failed undo is about to be erased, and must not displace its own source.
            var local = catalogue();
            var erased = local.Current.ById.Values
                .Where(space => space is { Phase: SpacePhase.Deleted, Kept: null } && runs(space.Id))
                .Sum(space => SpaceFiles.SizeOf(local.DirectoryOf(space)));
            for (var left = missing() - erased; left > 0 && Stopped() is [var entry, ..];)
            {
                left -= Delete(entry, new LoggedEvent(
                    LogEvents.KeptDataEvicted,
                    $"Deleted {entry.Data} ({entry.Bytes >> 20} MiB) early, because the disk is running short. This "
                    + $"node can no longer undo the deletion or replacement of the key space {entry.Space.Name}."));
            }
        }
    }

    // Reads the catalogue before each deletion, because an undo may have begun.
    private List<Entry> Stopped()
    {
        var local = catalogue();
        if (local.Own is var copy && copy != _listed)
        {
            var known = _entries.ToLookup(entry => entry.Space);
            _entries =
            [
                .. local.Dispensable(OnDisk(local))
                    .Select(space => known[space].FirstOrDefault() ?? new Entry(space, local.DirectoryOf(space))),
            ];
            _listed = copy;
        }

        var now = time.GetUtcNow();
        var stopped = _entries.FindAll(entry => entry.RetryAt <= now && !runs(entry.Space.Id));
        foreach (var entry in stopped.Where(entry => entry.Bytes is null))
        {
            entry.IsPartial = !Directory.Exists(entry.Data);
            entry.Bytes = entry.IsPartial ? 0 : SpaceFiles.SizeOf(entry.Data);
        }

        Bytes = stopped.Sum(entry => entry.Bytes ?? 0);
        return stopped;
    }

    // Unlike SpaceFiles.List, this finds what an interrupted deletion has left.
    private static IEnumerable<SpaceRecord> OnDisk(LocalCatalogue local) => local.Former.Prepend(local.Current)
        .SelectMany(one => one.ById.Values).Where(space => space.Kept is not null).DistinctBy(space => space.Id)
        .Where(space => SpaceFiles.Exist(local.DirectoryOf(space)));

    private long Delete(Entry entry, LoggedEvent done)
    {
        Bytes -= entry.Bytes ?? 0;
        try
        {
            SpaceFiles.Delete(entry.Data);
            _entries.Remove(entry);
            log(done);
            return entry.Bytes ?? 0;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            (entry.Bytes, entry.RetryAt) = (null, time.GetUtcNow() + RetryInterval);
            log(new LoggedEvent(LogEvents.SpaceFailed, $"Cannot delete {entry.Data} (will retry): {e.Message}"));
            return 0;
        }
    }
}
