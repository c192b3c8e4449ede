using RecoverKV.Actors.Common;

namespace RecoverKV.Actors.Storage.HistoryFiles;

/// <summary>Keeps the history files of all key spaces of a node within half of the space that no data needs. They are
/// therefore gone before the volume counts as full. The largest history loses its oldest file first, so a busy space
/// shortens only its own. A replica finds out by itself that a file is gone, and need not be running. Thread-safe, and
/// the methods block on the disk.</summary>
/// <param name="data">The node's data directory.</param>
/// <param name="nodes">The number of nodes on its machine.</param>
internal sealed class HistoryDisk(string data, int nodes)
{
    // A directory can be deleted with its replica.
    private const long MeasureEveryMilliseconds = 10_000;

    private readonly Lock _gate = new();
    private readonly Dictionary<string, long> _sizes = [];
    private long _bytes, _limit, _measuredAt;
    private int _sharers, _count;

    /// <summary>The size of all files.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>Bounds the memory and the disk reads of queries.</summary>
    public SemaphoreSlim Readers { get; } = new(2);

    /// <summary>The size that a history of this size can count on, as the others are now. It does not block.</summary>
    public long LimitFor(long own)
    {
        var (limit, histories) = (Volatile.Read(ref _limit), Volatile.Read(ref _count) + (own > 0 ? 0 : 1));
        return Math.Max(limit - Math.Max(0, Bytes - own), limit / Math.Max(1, histories));
    }

    /// <summary>A history has changed its size. This may delete its own oldest files.</summary>
    public void Report(string directory, long bytes)
    {
        lock (_gate)
        {
            Set(directory, bytes);
            if (_sharers == 0) GiveWay(0);
            else Evict();
        }
    }

    /// <summary>Sets the limit for the bytes that the volume must have free, and deletes what exceeds it.</summary>
    public void GiveWay(long needed)
    {
        lock (_gate)
        {
            if (_sharers == 0)
            {
                var spaces = DirectoryContents.Of(Path.Combine(data, DirectoryContents.Spaces)).Select(e => e.FullName);
                foreach (var replica in spaces.Append(data)) Measure(HistoryDirectory.Of(replica));
                _sharers = DiskQuota.SharersOf(data, nodes);
            }
            else if (Environment.TickCount64 - _measuredAt > MeasureEveryMilliseconds)
            {
                foreach (var gone in _sizes.Keys.Where(path => !Directory.Exists(path)).ToList()) Set(gone, 0);
                _measuredAt = Environment.TickCount64;
            }

            var spare = Math.Max(0, new Volume(data).AvailableFreeSpace + _bytes - needed);
            Volatile.Write(ref _limit, spare / (2 * _sharers));
            Evict();
        }
    }

    private void Evict()
    {
        while (_bytes > _limit)
        {
            var directory = _sizes.MaxBy(size => size.Value).Key;
            try
            {
                if (Measure(directory).MinBy(file => file.Name, StringComparer.Ordinal) is not { } oldest) continue;
                if (_bytes <= _limit) return;
                Set(directory, _sizes.GetValueOrDefault(directory) - oldest.Length);
                oldest.Delete();
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // Files that cannot be deleted are not free space.
                Set(directory, 0);
            }
        }
    }

    private FileInfo[] Measure(string directory)
    {
        var files = Directory.Exists(directory)
            ? new DirectoryInfo(directory).GetFiles(HistoryFile.Pattern, new EnumerationOptions())
            : [];
        Set(directory, files.Sum(file => file.Exists ? file.Length : 0));
        return files;
    }

    private void Set(string directory, long bytes)
    {
        Volatile.Write(ref _bytes, _bytes + bytes - _sizes.GetValueOrDefault(directory));
        if (bytes > 0) _sizes[directory] = bytes;
        else _sizes.Remove(directory);
        Volatile.Write(ref _count, _sizes.Count);
    }
}
