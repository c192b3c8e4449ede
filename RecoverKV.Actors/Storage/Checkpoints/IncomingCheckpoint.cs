using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Actors.State.Capture;
using RecoverKV.Actors.Storage.Disk;

namespace RecoverKV.Actors.Storage.Checkpoints;

/// <summary>
/// R10: a peer's state on its way into a file. A second thread loads each part while it is written, so the file need
/// not be read, unless memory is short or it has parts from an earlier run. Not thread-safe.
/// </summary>
/// <param name="file">The file.</param>
/// <param name="empty">The state to load into; null if the file has parts already.</param>
internal sealed class IncomingCheckpoint(CheckpointBuilder file, KeyValueState? empty) : IDisposable
{
    private StateLoader? _loader = empty is null ? null : new StateLoader(empty);
    private bool _isComplete;

    /// <summary>The verified state after the last part; null if it is only in the file.</summary>
    public KeyValueState? State { get; private set; }

    /// <summary>The approximate memory of what has been loaded.</summary>
    public long Bytes => _loader?.Bytes ?? 0;

    /// <summary>The progress of an incomplete state transfer; null if there is none.</summary>
    /// <exception cref="FormatException">The file is damaged, or has an earlier format.</exception>
    public static TakenState? Progress(string path)
    {
        using var file = File.Exists(path) ? CheckpointBuilder.Resume(path) : null;
        return file is { At: { } at, Position: { } after }
            ? new TakenState(at, after, file.Sum.Keys, file.Length)
            : null;
    }

    /// <summary>Writes a part. After the last one, the records are durable.</summary>
    /// <exception cref="FormatException">The state is not the one that the peer announced.</exception>
    public void Add(CheckpointWriter.Take take)
    {
        var chunk = take.Chunk;
        if (file.At != take.At)
            throw new FormatException($"the file is receiving the state at uid {file.At}, not at uid {take.At}");
        // A transfer that is abandoned during its last part repeats that part.
        if (_isComplete || _loader?.Bytes >= take.Memory) Unload();
        var loading = _loader is { } loader ? OwnThread.Run(() => Load(loader, take.At, chunk)) : null;
        try
        {
            Write(chunk, take.Hurries ? DiskPace.Hurried : DiskPace.Throttled);
        }
        catch (FormatException e)
        {
            throw Mismatch(e.Message);
        }
        finally
        {
            State = loading?.GetAwaiter().GetResult();
        }
    }

    /// <summary>Frees the memory of what has been loaded. The file stays.</summary>
    public void Unload() => (_loader, State) = (null, null);

    /// <summary>Makes the complete state the replica's own, durable checkpoint.</summary>
    public void Finish(CheckpointHead head)
    {
        file.Finish(head);
        file.Sync(DiskPace.Hurried);
    }

    /// <inheritdoc/>
    public void Dispose() => file.Dispose();

    private void Write(StateChunk chunk, DiskPace pace)
    {
        if (!_isComplete) file.Add(chunk.Part);
        file.Flush();
        file.WriteBack(pace);
        if (chunk.Next is not null) return;
        if (chunk.Totals.Differs(file.EndRecords()) is { } wrong) throw new FormatException(wrong);
        // Sync now, while the replica still responds, so that installing the file is quick.
        file.Sync(pace);
        _isComplete = true;
    }

    private KeyValueState? Load(StateLoader loader, Uid at, StateChunk chunk)
    {
        try
        {
            loader.Add(chunk);
            return chunk.Next is null ? loader.Finish(at, chunk.Totals) : null;
        }
        catch (FormatException e)
        {
            throw Mismatch(e.Message);
        }
        catch (OutOfMemoryException)
        {
            // The file is still of use. If the state does not fit at all, the restart reports that.
            Unload();
            return null;
        }
    }

    private static FormatException Mismatch(string how) =>
        new($"the received state does not match what the peer announced ({how})");
}
