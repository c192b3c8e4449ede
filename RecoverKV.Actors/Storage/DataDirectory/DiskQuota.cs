using RecoverKV.Actors.Common;
using RecoverKV.Actors.Storage.Checkpoints;
using RecoverKV.Actors.Storage.DataDirectory;
using RecoverKV.Actors.Storage.Disk;
using RecoverKV.Actors.Storage.HistoryFiles;
using RecoverKV.Client;

namespace RecoverKV.Actors.Storage;

/// <summary>
/// Decides whether a node's disk has space for more data. Space for the next checkpoint is kept free, because only a
/// checkpoint allows the journal to be truncated. A reserve file is released if the volume fills up anyway, so that
/// promises, views and deletions can still be written. Not thread-safe.
/// </summary>
/// <param name="directory">The data directory.</param>
/// <param name="quota">Its maximum size, or null for the whole volume.</param>
/// <param name="sharers">The number of nodes that probably write to the volume.</param>
internal sealed class DiskQuota(string directory, long? quota, int sharers)
{
    /// <summary>The name of the reserve file.</summary>
    internal const string ReserveName = "reserve";

    private const long MinReserve = 1024 * 1024, MaxReserve = 64 * 1024 * 1024, ForCatalogue = 4 * 1024 * 1024;

    private readonly string _reserve = Path.Combine(directory, ReserveName);
    private string? _full;
    private long _preallocatedAt = -1;

    /// <summary>Null on a node that cannot have key spaces.</summary>
    public ISharedVolume? Shared { get; init; }

    /// <summary>The node's history files, which count as free space.</summary>
    public HistoryDisk? History { get; init; }

    /// <summary>The replaced checkpoints that are still being read count as free space too.</summary>
    public OpenCheckpoints? Checkpoints { get; init; }

    /// <summary>What the quota left for this replica's history files at the last check.</summary>
    public long MaxHistoryBytes { get; private set; } = quota / 2 ?? long.MaxValue;

    /// <summary>The <see cref="VolumeShare.Spare"/> of the last check, if the volume is shared.</summary>
    public long? Spare { get; private set; }

    /// <summary>Whether this is a key space whose volume had space at the last check.</summary>
    public bool IsLimitedByShare { get; private set; }

    /// <summary>The largest checkpoint file that the space allowed at the last check.</summary>
    public long MaxBytes { get; private set; } = long.MaxValue;

    /// <summary>The directory's size at the last check, and the size at which it would have been full.</summary>
    public (long Used, long Limit) Size { get; private set; }

    private int Sharers => field > 0 ? field : field = Shared?.Sharers ?? SharersOf(directory, sharers);

    /// <summary>
    /// The limit for journal data that can later be truncated: an eighth of the quota or the volume, whichever is
    /// smaller.
    /// </summary>
    public static long ShareOf(string directory, long? quota) =>
        Math.Min(quota ?? long.MaxValue, new Volume(directory).TotalSize) / 8;

    /// <summary>What stays free of a volume or quota of this size.</summary>
    public static long ReserveOf(long size) => Math.Clamp(size / 64, MinReserve, MaxReserve);

    /// <summary>Checks the space. Returns a short reason if it is insufficient, otherwise null.</summary>
    /// <param name="most">The estimated maximum size of the checkpoint file.</param>
    /// <param name="share">For a key space, its present share of the disk, in place of the quota. Quarantined files do
    /// not count against it, because its tenant cannot remove them. Only a replica without a share keeps the reserve
    /// file.</param>
    /// <exception cref="IOException">The volume cannot be queried.</exception>
    public string? Look(long most, long? share = null)
    {
        var (volume, limit) = (new Volume(directory), share ?? quota ?? long.MaxValue);
        var reserve = ReserveOf(Math.Min(limit, volume.TotalSize));
        var ((used, quarantined), before) = (Used(), ForCheckpoint(most));
        // Replaced checkpoints get what the quota leaves, and half of what the volume does.
        Checkpoints?.GiveWay(Math.Min(
            limit - used - before - 2 * reserve,
            (volume.AvailableFreeSpace + Checkpoints.ReplacedBytes - Sharers * (3 * reserve + before)) / 2));
        if (Shared is null) History?.GiveWay(Sharers * (3 * reserve + before));
        var shared = Shared?.Claim(used, () => ForCheckpoint(most) + ForJournal(), most);
        if (volume.AvailableFreeSpace < shared?.Floor) Checkpoints?.GiveWay(0);
        var free = share is null ? KeepReserve(reserve, volume.AvailableFreeSpace) : volume.AvailableFreeSpace;
        // What a checkpoint writes or releases between the measurements must not count twice.
        var needed = reserve + Math.Min(before, ForCheckpoint(most));
        // Hysteresis: a full disk counts as full until it is well above the threshold, so the status does not flap.
        if (_full is not null) needed += reserve;
        var (left, name) = share is null
            ? (limit - used, "recoverkv.quota.disk")
            : (limit - used + quarantined, "the key space's share");
        // New data is stored three times: in two checkpoints and the journal.
        var reclaimable = (shared?.Kept ?? 0) + (History?.Bytes ?? 0) + (Checkpoints?.ReplacedBytes ?? 0);
        var available = Math.Min(left, (free + reclaimable) / Sharers) - needed;
        if (share is null) MaxHistoryBytes = Math.Max(0, left - needed) / 2;
        (MaxBytes, Size) = (most + available / 3, (used, used + Math.Max(0, available)));
        var floor = Math.Max(Sharers * needed, shared?.Floor ?? 0);
        (IsLimitedByShare, Spare) = (share is not null && free >= floor, shared?.Spare);
        var full = left < needed ? Words(left, name, needed)
            : free < floor ? Words(free, "the volume", floor)
            : null;
        if (share is null && free > 2 * ForCatalogue) KeepForCatalogue();
        return _full = full;
    }

    /// <summary>How many of a machine's nodes write to a directory's volume. If it is a mount point, the others are
    /// assumed to use other volumes.</summary>
    public static int SharersOf(string directory, int nodes) => nodes > 1 && IsVolume(directory) ? 1 : nodes;

    private static bool IsVolume(string directory)
    {
        var path = new DirectoryInfo(directory).ResolveLinkTarget(returnFinalTarget: true)?.FullName ?? directory;
        return DriveInfo.GetDrives().Any(d => d.Name == path);
    }

    /// <summary>Deletes the history files and the reserve file if the volume is full. Call it before the first
    /// write.</summary>
    internal static void GiveBack(string directory)
    {
        if (new Volume(directory).AvailableFreeSpace < MinReserve) HistoryDirectory.Delete(directory);
        var reserve = new FileInfo(Path.Combine(directory, ReserveName));
        if (reserve.Exists && new Volume(directory).AvailableFreeSpace < reserve.Length / 2) reserve.Delete();
    }

    private long KeepReserve(long size, long free)
    {
        var file = new FileInfo(_reserve);
        if (file.Exists && (free < file.Length / 2 || file.Length != size))
        {
            free += file.Length;
            file.Delete();
        }
        else if (!file.Exists && free > 4 * size)
        {
            try
            {
                using var made = new FileStream(
                    _reserve,
                    new FileStreamOptions
                    {
                        Mode = FileMode.CreateNew,
                        Access = FileAccess.Write,
                        PreallocationSize = size
                    });
                made.SetLength(size);
                free -= size;
            }
            catch (IOException)
            {
                // Another writer took the space first.
                File.Delete(_reserve);
            }
        }

        return free;
    }

    // Whoever fills the volume can also take the released reserve, but not blocks that the journal already has. With
    // them, the deletion of a key space can still be committed.
    private void KeepForCatalogue()
    {
        if (Directory.Exists(Path.Combine(directory, DirectoryContents.Spaces))
            && new FileInfo(Path.Combine(directory, JournalFile.Name + "-wal")) is { Exists: true } log
            && log.Length != _preallocatedAt && Preallocation.TryAhead(log.FullName, ForCatalogue))
            _preallocatedAt = log.Length;
    }

    // The next checkpoint is written beside the current one. If it is larger, so is the space for the one after it.
    private long ForCheckpoint(long most)
    {
        var path = Path.Combine(directory, CheckpointFile.Name);
        return Lacks(path + CheckpointFile.Anew) + Lacks(path);

        long Lacks(string name) => Math.Max(0, most - (new FileInfo(name) is { Exists: true } file ? file.Length : 0));
    }

    // The smallest write can make SQLite copy the whole write-ahead log into the journal, and the log keeps its length.
    private long ForJournal() => ReadOnlyDatabase.LogLength(Path.Combine(directory, JournalFile.Name));

    // Includes retired and quarantined files.
    private (long All, long Quarantined) Used()
    {
        long all = 0, quarantined = 0;
        foreach (var file in DirectoryContents.AllFiles(directory))
        {
            if (file.FullName == _reserve) continue;
            // A file may be deleted during the scan.
            var length = file.Exists ? file.Length : 0;
            all += length;
            if (file.DirectoryName != directory || file.Name.Contains(".damaged", StringComparison.Ordinal))
                quarantined += length;
        }

        return (all, quarantined);
    }

    private static string Words(long left, string of, long needed) =>
        $"{ByteSize.Down(left)} of {of} are left, and checkpoints may need {ByteSize.Down(needed)}";
}
