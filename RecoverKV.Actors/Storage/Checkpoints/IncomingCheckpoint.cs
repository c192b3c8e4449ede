using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Actors.State.Capture;

namespace RecoverKV.Actors.Storage.Checkpoints;

/// <summary>
/// R10: a peer's state on its way into a file. A second thread loads each part while it is written, so the file need
/// not be read. Without memory for that, or if the file has parts from an earlier run, which a power loss may have
/// damaged, the complete file is verified instead. Not thread-safe.
/// </summary>
/// <param name="path">The file.</param>
/// <param name="empty">The state to load into; null if the file has parts already.</param>
internal sealed class IncomingCheckpoint(string path, KeyValueState? empty) : IDisposable
{
    private readonly CheckpointFile _file = CheckpointFile.Open(path);
    private StateLoader? _loader = empty is null ? null : new StateLoader(empty);

    /// <summary>The verified state after the last part; null if it is only in the file.</summary>
    public KeyValueState? State { get; private set; }

    /// <summary>The approximate memory of what has been loaded.</summary>
    public long Bytes => _loader?.Bytes ?? 0;

    /// <summary>Writes a part. After the last one, the file is durable.</summary>
    /// <exception cref="FormatException">The state is not the one that the peer announced.</exception>
    public void Add(CheckpointWriter.Take take)
    {
        var chunk = take.Chunk;
        // A transfer that is abandoned during its last part repeats that part.
        if (State is not null || _loader?.Bytes >= take.Memory) Unload();
        var loading = _loader is { } loader ? OwnThread.Run(() => Load(loader, take.At, chunk)) : null;
        try
        {
            _file.Take(take.At, chunk.Part, take.Hurries);
            // Sync now, while the replica still responds, so that installing the file is quick.
            if (chunk.Next is null) _file.Sync(take.Hurries);
        }
        finally
        {
            State = loading?.GetAwaiter().GetResult();
        }

        if (chunk.Next is null && State is null && chunk.Totals.Differs(_file.Sum()) is { } wrong)
            throw Mismatch(wrong);
    }

    /// <summary>Frees the memory of what has been loaded. The file stays.</summary>
    public void Unload() => (_loader, State) = (null, null);

    /// <inheritdoc cref="CheckpointFile.FinishIncoming"/>
    public void Finish(CheckpointHead head) => _file.FinishIncoming(head);

    /// <inheritdoc/>
    public void Dispose() => _file.Dispose();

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
