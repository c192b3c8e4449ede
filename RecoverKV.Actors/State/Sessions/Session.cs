namespace RecoverKV.Actors.State;

/// <summary>R9: the state that deduplicates one client's writes. Not thread-safe.</summary>
/// <param name="id">The uid that opened it.</param>
internal sealed class Session(long id)
{
    /// <summary>The uid that opened it.</summary>
    public long Id { get; } = id;

    /// <summary>R16: the <see cref="Rights.Owner"/> that opened it; 0 if no user did.</summary>
    public long Owner { get; init; }

    /// <summary>
    /// Responses below this number are dropped: the client no longer needs them, or there were too many.
    /// </summary>
    public long LowWater { get; set; } = 1;

    /// <summary>The uid of its last use.</summary>
    public long Used { get; set; }

    /// <summary>The approximate memory used by its responses.</summary>
    public long Bytes { get; set; }

    /// <summary>The responses stored for retries.</summary>
    public NumberedAnswers Answers { get; } = new();

    /// <summary>Its node in the least-recently-used list.</summary>
    public LinkedListNode<Session> Node { get; set; } = null!;

    /// <summary>R10: changed since the last capture.</summary>
    public bool IsChanged { get; set; }

    /// <summary>R10: whether the current capture has yet to emit it.</summary>
    public bool IsCaptured { get; set; }

    /// <summary>R10: a snapshot for a checkpoint.</summary>
    public SessionRecord Record => new(Id, LowWater, Used, Answers.ToArray(), Owner);
}
