using RecoverKV.Actors.Serialization;

namespace RecoverKV.Actors.Storage.HistoryFiles;

// R13: a peer's files, which arrive one at a time, newest first.
internal sealed partial class HistoryDirectory
{
    private string CopyPath => $"{IndexPath}.copy";

    /// <summary>Stores the next bytes of a peer's file.</summary>
    public void Receive(long offset, ReadOnlySpan<byte> bytes)
    {
        PrivateFile.CreateDirectory(_path);
        using var copy = File.OpenHandle(CopyPath, offset == 0 ? FileMode.Create : FileMode.Open, FileAccess.Write);
        RandomAccess.Write(copy, bytes, offset);
    }

    /// <summary>Deletes what has been received, which no erasure reaches.</summary>
    public void DropCopy()
    {
        if (File.Exists(CopyPath)) DurableFiles.WhenClosed(() => File.Delete(CopyPath));
    }

    /// <summary>Verifies the received file, and puts its changes before all others.</summary>
    /// <param name="received">The peer's description of it.</param>
    /// <param name="gap">The missing revisions.</param>
    /// <param name="compacted">Where the history in memory begins.</param>
    /// <returns>What is left of the gap; null if the files no longer begin at its end.</returns>
    /// <exception cref="FormatException">The file is damaged, or does not end at the gap.</exception>
    public HistoryGap? Prepend(IndexEntry received, HistoryGap gap, long compacted)
    {
        var first = _files.FirstOrDefault();
        if (gap.Next is not null ? first?.Path != gap.Next : (first?.After ?? compacted) != gap.UpTo) return null;
        // The oldest file may begin within that revision, all of whose changes now come from the peer.
        if (gap.Next is null) Erase(gap.UpTo);
        if (CopyWithin(received, gap) is not { } file) return gap;
        _files = _files.Insert(0, file);
        Flush(file);
        Sync(_uid);
        disk.Report(_path, Bytes);
        return gap with { UpTo = file.After, Next = file.Path };
    }

    // Null if the file has only later changes.
    private HistoryFile? CopyWithin(IndexEntry received, HistoryGap gap)
    {
        using var source = File.OpenHandle(CopyPath);
        var (file, last, buffer) = ((HistoryFile?)null, received.After, Array.Empty<byte>());
        try
        {
            foreach (var (head, offset) in HistoryBlocks.Heads(source, received.Length))
            {
                if (head.After != last) throw new FormatException($"it lacks changes after revision {last}");
                var changes = HistoryBlocks.Changes(source, head, offset, ref buffer);
                foreach (var (block, parts) in HistoryBlocks.Encode(changes, gap.Above, gap.UpTo))
                    file = Write(file ?? Older(block.After, changes.StampOf(block.After).Time), block.Last, parts);
                if ((last = head.Last) > gap.UpTo) break;
            }

            return (file?.Last ?? received.After) == gap.UpTo
                ? file
                : throw new FormatException($"it lacks revision {gap.UpTo}");
        }
        catch
        {
            file?.Delete();
            throw;
        }
    }

    // Several files can begin within one revision.
    private HistoryFile Older(long after, uint time) =>
        new(_path, _files is [var next, ..] && next.After == after ? next.Number - 1 : 0, after, time, after, 0);
}

/// <summary>R13: the revisions that a replica's history files lack.</summary>
/// <param name="Above">Those up to this one have been erased.</param>
/// <param name="UpTo">The last one.</param>
/// <param name="Next">The path of the file that was copied last; null before the first.</param>
internal sealed record HistoryGap(long Above, long UpTo, string? Next = null);
