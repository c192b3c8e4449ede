using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Storage.HistoryFiles;
using RecoverKV.Client;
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
    private volatile Dictionary<Guid, long> _sizes = [];
    private List<string>? _erased;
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

    /// <summary>The size of one that has been measured. It does not wait for a deletion.</summary>
    public long? SizeOf(Guid space) => _sizes.TryGetValue(space, out var bytes) ? bytes : null;

    /// <summary>Deletes what <see cref="Eviction.Choose"/> says.</summary>
    /// <param name="shortfalls">Is called in turn, so that two callers do not both delete for one shortage.</param>
    /// <param name="isStuck">Whether the node cannot start, so that no undo or erasure can end.</param>
    public void GiveWay(Func<IEnumerable<long>> shortfalls, bool isStuck = false)
    {
        lock (_gate)
        {
            if (!Expire()) return;
            var (stopped, local) = (Stopped(), catalogue());
            if (!isStuck && local.IsUndoing(runs, space => SpaceFiles.Exist(local.DirectoryOf(space)))) return;
            // These files are about to go, such as the source of an undo, or the copy of a failed one.
            var erased = isStuck ? 0 : (_erased ??= Erased(local)).Sum(SpaceFiles.SizeOf);
            foreach (var entry in Eviction.Choose(stopped, e => e.Bytes ?? 0, shortfalls().Select(n => n - erased)))
            {
                // An undo may have begun.
                if (local.Own != _listed) return;
                Delete(entry, new LoggedEvent(
                    LogEvents.KeptDataEvicted,
                    $"Deleted {entry.Data} ({ByteSize.Down(entry.Bytes ?? 0)}) early, because the disk is running "
                    + "short. This node can no longer undo the deletion or replacement of the key space "
                    + $"{entry.Space.Name}."));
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
            (_listed, _erased) = (copy, null);
        }

        var now = time.GetUtcNow();
        var stopped = _entries.FindAll(entry => entry.RetryAt <= now && !runs(entry.Space.Id));
        var unmeasured = stopped.FindAll(entry => entry.Bytes is null);
        foreach (var entry in unmeasured)
        {
            entry.IsPartial = !Directory.Exists(entry.Data);
            DeleteHistory(entry);
            entry.Bytes = entry.IsPartial ? 0 : SpaceFiles.SizeOf(entry.Data);
        }

        if (unmeasured.Count > 0) _sizes = stopped.ToDictionary(entry => entry.Space.Id, entry => entry.Bytes ?? 0);
        Bytes = stopped.Sum(entry => entry.Bytes ?? 0);
        return stopped;
    }

    // An undo makes a new cluster, which cannot use these files.
    private void DeleteHistory(Entry entry)
    {
        try
        {
            HistoryDirectory.Delete(entry.Data);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            log(new LoggedEvent(LogEvents.SpaceFailed, $"Cannot delete the history in {entry.Data}: {e.Message}"));
        }
    }

    // Unlike SpaceFiles.List, this finds what an interrupted deletion has left.
    private static IEnumerable<SpaceRecord> OnDisk(LocalCatalogue local) => local.Former.Prepend(local.Current)
        .SelectMany(one => one.ById.Values).Where(space => space.Kept is not null).DistinctBy(space => space.Id)
        .Where(space => SpaceFiles.Exist(local.DirectoryOf(space)));

    private List<string> Erased(LocalCatalogue local) =>
    [
        .. local.Current.Erased.Where(space => runs(space.Id) || SpaceFiles.Exist(local.DirectoryOf(space)))
            .Select(local.DirectoryOf),
    ];

    private void Delete(Entry entry, LoggedEvent done)
    {
        Bytes -= entry.Bytes ?? 0;
        try
        {
            SpaceFiles.Delete(entry.Data);
            _entries.Remove(entry);
            log(done);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            (entry.Bytes, entry.RetryAt) = (null, time.GetUtcNow() + RetryInterval);
            log(new LoggedEvent(LogEvents.SpaceFailed, $"Cannot delete {entry.Data} (will retry): {e.Message}"));
        }
    }
}
