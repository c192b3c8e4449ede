using System.Collections.Immutable;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.State;

namespace RecoverKV.Actors.Storage.HistoryFiles;

/// <summary>
/// R13: writes the directory <c>history</c>, which has the changes that left a replica's memory for their size. Its
/// files hold consecutive revisions, because a revision is of no use without all later ones. Only
/// <see cref="Files"/> and <see cref="Limit"/> are thread-safe.
/// </summary>
/// <remarks>
/// The files are synced before each checkpoint is committed, and an index then names them with the checkpoint's
/// uid. A replay repeats what came later. A checkpoint above that uid comes from a peer or from an older release. It
/// may hide a client's compaction, so the files are deleted, and those of a peer take their place.
/// </remarks>
/// <param name="data">The replica's data directory.</param>
/// <param name="replica">Its name in the journal.</param>
/// <param name="disk">The node's space for history.</param>
/// <param name="warn">Reports a loss.</param>
internal sealed partial class HistoryDirectory(string data, string replica, HistoryDisk disk, Action<string> warn)
{
    private const string IndexName = "changes.index";

    // A file is the unit of eviction, and the most that an erasure rewrites.
    private const long FilesPerLimit = 8, MaxFileBytes = 16 * 1024 * 1024;

    private readonly string _path = Of(data);
    private volatile ImmutableList<HistoryFile> _files = [];
    private long _number, _uid;

    // The files from this number on have unsynced bytes.
    private long _unsynced;

    /// <summary>Oldest first.</summary>
    public ImmutableList<HistoryFile> Files => _files;

    /// <summary>The size that the node's disk allows the files at present.</summary>
    public long Limit => disk.LimitFor(Bytes);

    /// <summary>Called after each block that is written, and each file that is synced.</summary>
    public Action? Progressed { get; init; }

    private long Bytes => _files.Sum(file => file.Length);

    private string IndexPath => Path.Combine(_path, IndexName);

    public static string Of(string data) => Path.Combine(data, DirectoryContents.History);

    /// <summary>Deletes the history of a data directory. An operator may have other files under that name.</summary>
    public static void Delete(string data)
    {
        if (new DirectoryInfo(Of(data)) is not { Exists: true } directory) return;
        foreach (var file in directory.GetFiles($"{IndexName}*").Concat(directory.GetFiles(HistoryFile.Pattern)))
            DurableFiles.WhenClosed(file.Delete);
        if (directory.LinkTarget is null && !directory.EnumerateFileSystemInfos().Any()) directory.Delete();
    }

    /// <summary>Finds the files that continue the checkpoint at this uid.</summary>
    public void Open(long uid)
    {
        _uid = uid;
        DropCopy();
        if (ReadIndex(_path, replica, uid) is var (synced, files))
        {
            (_uid, _files, _number) = (synced, files, files.LastOrDefault()?.Number ?? 0);
            _unsynced = _number + 1;
        }

        // The oldest files may have been evicted since, and the newest may have grown.
        Keep(_files.FindLastIndex(file => new FileInfo(file.Path) is var found
            && (!found.Exists || found.Length < file.Length)) + 1);
        if (_files is not [.., var last]) return;
        foreach (var other in Directory.GetFiles(_path, HistoryFile.Pattern).Except(_files.Select(file => file.Path)))
            File.Delete(other);
        using var handle = last.Open(access: FileAccess.Write);
        RandomAccess.SetLength(handle, last.Length);
    }

    /// <summary>Notices evicted files, and deletes the oldest ones beyond a size.</summary>
    public void Fit(long maxBytes)
    {
        var (first, bytes) = (0, Bytes);
        while (first < _files.Count && (bytes > maxBytes || !File.Exists(_files[first].Path)))
            bytes -= _files[first++].Length;
        if (first > 0) Keep(first);
    }

    /// <summary>Adds the changes of a compaction. If some are missing before them, the older ones go.</summary>
    public void Append(CompactedChanges changes, long maxBytes, CancellationToken stop)
    {
        Fit(maxBytes);
        // A replay repeats compactions.
        if (_files is [.., var last] && last.Last >= changes.Last) return;
        if (_files is [.., var end] && end.Last != changes.After) Clear();
        if (Limit == 0) return;
        foreach (var (head, parts) in HistoryBlocks.Encode(changes, above: 0))
        {
            stop.ThrowIfCancellationRequested();
            var file = _files.LastOrDefault();
            if (file is null || file.Length >= Math.Min(MaxFileBytes, Math.Min(maxBytes, Limit) / FilesPerLimit))
            {
                if (file is null) PrivateFile.CreateDirectory(_path);
                file = new HistoryFile(_path, ++_number, head.After, changes.StampOf(head.After).Time, head.After, 0);
            }

            _unsynced = Math.Min(_unsynced, file.Number);
            var grown = Write(file, head.Last, parts);
            _files = file.Length == 0 ? _files.Add(grown) : _files.SetItem(_files.Count - 1, grown);
            disk.Report(_path, Bytes);
            Fit(maxBytes);
        }
    }

    /// <summary>Removes the changes up to this revision from the disk.</summary>
    public void Erase(long revision)
    {
        if (_files.IsEmpty || _files[0].After > revision) return;
        Keep(_files.Count(file => file.Last <= revision));
        if (_files is not [var old, ..] || old.After > revision) return;
        try
        {
            if (CopyAbove(old, revision) is not { } rest) return;
            (_files, _unsynced) = (_files.SetItem(0, rest), Math.Min(_unsynced, rest.Number));
        }
        catch (Exception e) when (HistoryFile.IsLoss(e))
        {
            throw new HistoryLostException(old, e);
        }

        Sync(_uid);
        old.Delete();
        Keep(0);
    }

    /// <summary>Erases the revisions that were written up to this Unix time.</summary>
    public void Expire(long time) => Erase(new HistoryFilesReader(_files).LastRevisionAt(time));

    /// <summary>Makes the files durable. They reflect all compactions up to this uid.</summary>
    public void Sync(long uid)
    {
        _uid = Math.Max(_uid, uid);
        if (_files.IsEmpty) return;
        foreach (var file in _files.Where(file => file.Number >= _unsynced)) Flush(file);
        DurableFiles.Write(IndexPath, HistoryBlocks.Frame(HistoryFileCodec.EncodeIndex(replica, _uid, _files)));
        _unsynced = _number + 1;
    }

    /// <summary>Gives up the files that a failure has made useless.</summary>
    public void Lose(Exception cause)
    {
        var lost = cause as HistoryLostException;
        var kept = lost is null ? _files.Count : _files.FindIndex(file => file.Path == lost.File.Path) + 1;
        if (lost is not null && kept == 0) return;
        // The oldest file may have been evicted.
        if (lost?.InnerException is not FileNotFoundException || kept > 1)
            warn($"cannot use {lost?.File.Path ?? _path}: {cause.OneLine()}");
        Keep(kept);
    }

    public void Clear() => Keep(_files.Count);

    // Null if the file has nothing to erase. One that begins within the revision needs another number for a new name.
    private HistoryFile? CopyAbove(HistoryFile old, long revision)
    {
        using var source = old.Open();
        var (rest, buffer) = ((HistoryFile?)null, Array.Empty<byte>());
        foreach (var (index, (head, offset)) in HistoryBlocks.Heads(source, old.Length).Index())
        {
            if (head.Last <= revision) continue;
            var changes = HistoryBlocks.Changes(source, head, offset, ref buffer);
            if (index == 0 && changes.All().First().Revision > revision) return null;
            var number = old.After == revision ? old.Number - 1 : old.Number;
            rest ??= new HistoryFile(_path, number, revision, changes.StampOf(revision).Time, revision, 0);
            foreach (var (block, parts) in HistoryBlocks.Encode(changes, revision))
                rest = Write(rest, block.Last, parts);
        }

        return rest ?? throw new FormatException($"it lacks revision {old.Last}");
    }

    private void Keep(int first)
    {
        var old = _files.GetRange(0, first);
        _files = _files.RemoveRange(0, first);
        if (_files.IsEmpty) Delete(data);
        else old.ForEach(file => file.Delete());
        disk.Report(_path, Bytes);
    }

    private HistoryFile Write(HistoryFile file, long last, ReadOnlyMemory<byte>[] parts)
    {
        using var handle = file.Open(file.Length == 0 ? FileMode.Create : FileMode.Open, FileAccess.Write);
        RandomAccess.Write(handle, parts, file.Length);
        var length = parts.Sum(part => (long)part.Length);
        // One large sync would delay those of the journal.
        FileSync.TryWriteBack(handle, file.Path, file.Length, length, waits: false);
        Progressed?.Invoke();
        return file with { Last = last, Length = file.Length + length };
    }

    private void Flush(HistoryFile file)
    {
        try
        {
            using var handle = file.Open(access: FileAccess.Write);
            FileSync.Flush(handle, file.Path);
            Progressed?.Invoke();
        }
        catch (FileNotFoundException)
        {
            // It has been evicted.
        }
    }

    /// <summary>The files that continue a replica's checkpoint at this uid, and up to which uid; null if none do.
    /// </summary>
    /// <exception cref="FormatException">The index is damaged.</exception>
    public static (long Uid, ImmutableList<HistoryFile> Files)? ReadIndex(string path, string replica, long uid)
    {
        if (!File.Exists(Path.Combine(path, IndexName))) return null;
        using var file = File.OpenHandle(Path.Combine(path, IndexName));
        byte[] buffer = [];
        var index = HistoryFileCodec.DecodeIndex(HistoryBlocks.ReadFrame(file, 0, ref buffer));
        if (index.Replica != replica || index.Uid < uid) return null;
        var files = index.Files.Select(f => new HistoryFile(path, f.Number, f.After, f.Time, f.Last, f.Length));
        return (index.Uid, [.. files]);
    }
}
