using RecoverKV.Actors.Protocol;

namespace RecoverKV.Actors.Storage.Checkpoints;

/// <summary>
/// R10: the checkpoints of a replica that backups, peers and the archive are reading. A reader keeps its file open when
/// a newer one replaces it, so checkpoints go on meanwhile. A replaced file has no name, but still takes space on
/// the disk. It is closed as soon as that space is needed, and its readers then start again or fail. Thread-safe.
/// </summary>
/// <param name="path">The current checkpoint.</param>
/// <param name="time">Ends the holds of readers that have gone silent.</param>
internal sealed class OpenCheckpoints(string path, TimeProvider time) : IDisposable
{
    /// <summary>For how long a file waits for a reader's next request, and for a repetition of its last one.</summary>
    public static readonly TimeSpan Silence = TimeSpan.FromMinutes(2), Repetition = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan SweepInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();

    // The oldest comes first.
    private readonly List<Entry> _entries = [];
    private ITimer? _sweep;

    // Until the new checkpoint has its name, nobody may open the path.
    private readonly Lock _naming = new();

    private sealed record Entry(PartFile File)
    {
        public Dictionary<object, (long Since, TimeSpan Length)> Holds { get; } = [];

        public bool IsReplaced { get; set; }
    }

    /// <summary>The disk space that the replaced files take.</summary>
    public long ReplacedBytes
    {
        get
        {
            lock (_gate) return _entries.Where(entry => entry.IsReplaced).Sum(entry => entry.File.Length);
        }
    }

    /// <summary>Whether the current checkpoint has lost its name, other than while it is being replaced.</summary>
    public bool IsDeleted
    {
        get
        {
            lock (_naming) return DataFolder.IsDeleted(path);
        }
    }

    /// <summary>Runs a function on a checkpoint, which is then held for the reader. Returns null if it is gone.
    /// </summary>
    /// <param name="at">Its uid; null for the newest one.</param>
    /// <param name="reader">Identifies the reader.</param>
    /// <param name="read">The function.</param>
    /// <param name="isLast">Whether the reader needs nothing after this result.</param>
    public T? Read<T>(Uid? at, object reader, Func<CheckpointFile, T> read, Func<T, bool>? isLast = null)
        where T : class
    {
        if (Open(at, reader, Silence) is not { } file) return null;
        // A file of an earlier format is not held, because SQLite would keep Windows from replacing it.
        using var unheld = file is PartFile ? null : file;
        try
        {
            var result = read(file);
            if (isLast?.Invoke(result) == true) Find(file.Head.Base.Applied, reader, Repetition);
            return result;
        }
        catch (ObjectDisposedException)
        {
            return null;
        }
    }

    /// <summary>Holds the newest checkpoint until <see cref="Release"/>, or until its space is needed. Returns null if
    /// there is none of the current format.</summary>
    public PartFile? Hold(object reader)
    {
        var file = Open(null, reader, TimeSpan.MaxValue);
        if (file is not PartFile) file?.Dispose();
        return file as PartFile;
    }

    public void Release(object reader)
    {
        lock (_gate) _entries.ForEach(entry => entry.Holds.Remove(reader));
    }

    /// <summary>Makes a checkpoint the newest one before it is durable. It must be at a committed uid.</summary>
    public PartFile Offer(string draft)
    {
        var file = (PartFile)CheckpointFile.Open(draft);
        lock (_naming) Add(file, this, Repetition);
        return file;
    }

    /// <summary>An offered checkpoint was deleted.</summary>
    public void Withdraw(PartFile offered)
    {
        lock (_gate) _entries.ForEach(entry => entry.IsReplaced |= entry.File == offered);
    }

    /// <summary>Gives a new checkpoint its name.</summary>
    /// <param name="rename">Does that on disk.</param>
    /// <param name="offered">The new checkpoint, if it was offered.</param>
    public void Replace(Action rename, PartFile? offered = null)
    {
        lock (_naming)
        {
            rename();
            lock (_gate) _entries.ForEach(entry => entry.IsReplaced = entry.File != offered);
        }
    }

    /// <summary>Closes replaced files until they take at most so many bytes: first those whose readers have finished,
    /// and then the newest, whose readers have probably read the least.</summary>
    public void GiveWay(long maxBytes) => Close(entry => entry.IsReplaced && ReplacedBytes > maxBytes);

    /// <summary>Closes all files. Later readers open the current checkpoint again.</summary>
    public void Dispose() => Close(_ => true);

    private CheckpointFile? Open(Uid? at, object reader, TimeSpan length)
    {
        if (Find(at, reader, length) is { } held) return held;
        lock (_naming)
        {
            if (Find(at, reader, length) is { } opened) return opened;
            if (!File.Exists(path) || CheckpointFile.TryOpen(path) is not { } file) return null;
            if (at is { } uid && uid != file.Head.Base.Applied)
            {
                file.Dispose();
                return null;
            }

            if (file is PartFile current) Add(current, reader, length, isNamed: true);
            return file;
        }
    }

    private PartFile? Find(Uid? at, object reader, TimeSpan length)
    {
        lock (_gate)
        {
            var found = _entries.FindLast(entry => at is null ? !entry.IsReplaced : entry.File.Head.Base.Applied == at);
            found?.Holds[reader] = (time.GetTimestamp(), length);
            return found?.File;
        }
    }

    // A file that was opened by its name is older than one that is offered.
    private void Add(PartFile file, object reader, TimeSpan length, bool isNamed = false)
    {
        lock (_gate)
        {
            var at = isNamed ? _entries.FindIndex(entry => !entry.IsReplaced) : -1;
            _entries.Insert(
                at < 0 ? _entries.Count : at, new Entry(file) { Holds = { [reader] = (time.GetTimestamp(), length) } });
            _sweep ??= time.CreateTimer(_ => OwnThread.Run(() => Close(IsUnused)), null, SweepInterval, SweepInterval);
        }
    }

    private static bool IsBeingRead(Entry entry) => entry.Holds.Values.Any(hold => hold.Length > Repetition);

    private bool IsUnused(Entry entry) =>
        entry.Holds.Values.All(hold => time.GetElapsedTime(hold.Since) >= hold.Length);

    // Closing a replaced file frees its blocks, which takes a while.
    private void Close(Func<Entry, bool> isClosed)
    {
        List<Entry> closed = [];
        lock (_gate)
        {
            foreach (var entry in Enumerable.Reverse(_entries).OrderBy(IsBeingRead).ToList().Where(isClosed))
            {
                _entries.Remove(entry);
                closed.Add(entry);
            }

            if (_entries.Count == 0)
            {
                _sweep?.Dispose();
                _sweep = null;
            }
        }

        foreach (var entry in closed) entry.File.Dispose();
    }
}
