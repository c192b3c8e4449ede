namespace RecoverKV.Client.Writes;

/// <summary>Writes without a number. Those of one writer keep the order of their calls, and writers take turns. Not
/// thread-safe.</summary>
internal sealed class WaitingWrites
{
    private readonly Queue<Writer> _turns = new();

    internal int Count { get; private set; }

    /// <summary>The writers that may have waiting writes, in the order of their turns.</summary>
    internal IReadOnlyCollection<Writer> Writers => _turns;

    /// <summary>The writer whose turn it is. There must be one.</summary>
    internal Writer Next => _turns.Peek();

    /// <summary>A new call.</summary>
    internal void Add(PendingWrite write) => Counted(write).Calls.Enqueue(write);

    /// <summary>An older call comes back.</summary>
    internal void AddBack(PendingWrite write) => Counted(write).Returned.Enqueue(write, write.Order);

    /// <summary>Removes a writer's oldest write; null if it has none.</summary>
    internal PendingWrite? Take(Writer writer)
    {
        if (!writer.Returned.TryDequeue(out var first, out _) && !writer.Calls.TryDequeue(out first)) return null;
        Count--;
        return first;
    }

    /// <summary>The turn passes to the next writer.</summary>
    internal void EndTurn()
    {
        var writer = _turns.Dequeue();
        writer.HasTurn = writer.First is not null;
        if (writer.HasTurn) _turns.Enqueue(writer);
    }

    private Writer Counted(PendingWrite write)
    {
        var writer = write.Writer;
        if (!writer.HasTurn) _turns.Enqueue(writer);
        writer.HasTurn = true;
        Count++;
        return writer;
    }
}
