using RecoverKV.Actors.State;

namespace RecoverKV.Actors.Replica;

/// <summary>R10: the memory of the parts of a checkpoint that its writer has not completed. Not thread-safe.</summary>
internal sealed class PartsInFlight
{
    // Enough for Checkpointer.PartsAhead parts, unless their values are large.
    private const long MaxBytes = 8 * 1024 * 1024;

    private readonly Queue<StatePart> _parts = new();
    private long _ownBytes;

    public bool IsFull => _ownBytes >= MaxBytes;

    public long HeldBytes(History history)
    {
        var bytes = _ownBytes;
        foreach (var part in _parts) bytes += part.BytesFreedBy(history);
        return bytes;
    }

    public void Add(StatePart part)
    {
        _parts.Enqueue(part);
        _ownBytes += part.OwnBytes;
    }

    /// <summary>The writer has completed all parts but this many.</summary>
    public void KeepLast(int count)
    {
        while (_parts.Count > count && _parts.TryDequeue(out var part)) _ownBytes -= part.OwnBytes;
    }
}
