using RecoverKV.Actors.State.Sessions;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.State;

/// <summary>R9: the state that deduplicates one client's writes. Not thread-safe.</summary>
/// <param name="id">The uid that opened it.</param>
internal sealed class Session(long id)
{
    // The heap of this object and of its node.
    private const long OwnBytes = 120 + 48;

    private NumberedAnswers _answers = new();
    private ForgottenAnswers? _forgotten;
    private long _answerBytes, _previousBytes;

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

    /// <summary>What eviction counts for its responses, forgotten ones included.</summary>
    public long Bytes { get; private set; }

    /// <summary>The number of its responses, forgotten ones included.</summary>
    public int Count => _answers.Count + (_forgotten?.Count ?? 0);

    /// <summary>The lowest number among them, which must exist.</summary>
    public long LowestNumber => IsLowestForgotten ? _forgotten!.Lowest : _answers.Lowest.Number;

    /// <summary>The heap that it takes.</summary>
    public SessionHeap Heap => new(
        OwnBytes + _answers.HeldBytes + (_forgotten?.HeldBytes ?? 0) + _answerBytes, _answerBytes, _previousBytes);

    /// <summary>The response that <see cref="ForgetOldest"/> would take; null if all are forgotten.</summary>
    public WriteAnswer? Oldest => _answers.Count > 0 ? _answers.Lowest : null;

    /// <summary>The response that <see cref="DropOldestPrevious"/> would change; null if there is none.</summary>
    public WriteAnswer? OldestWithPrevious => _previousBytes > 0 ? _answers.LowestWithPrevious() : null;

    /// <summary>Its node in the least-recently-used list.</summary>
    public LinkedListNode<Session> Node { get; set; } = null!;

    /// <summary>R10: whether the current capture has yet to emit it.</summary>
    public bool IsCaptured { get; set; }

    /// <summary>R10: a snapshot for a checkpoint.</summary>
    public SessionRecord Record => new(Id, LowWater, Used, _answers.ToArray(), Owner, _forgotten?.Copy());

    private bool IsLowestForgotten =>
        _forgotten is not null && (_answers.Count == 0 || _forgotten.Lowest < _answers.Lowest.Number);

    /// <summary>The response to an executed request, which is a refusal if it is forgotten. Null if the session does
    /// not have this number.</summary>
    public WriteAnswer? Find(long number) => _answers.Find(number) switch
    {
        null => _forgotten?.Contains(number) == true ? new WriteAnswer(Id, number, WriteStatus.Expired, 0, []) : null,
        { PreviousOmitted: true } answer => answer with { Previous = [] },
        var answer => answer,
    };

    /// <summary>Adds a response whose number the session does not have.</summary>
    public void Add(WriteAnswer answer)
    {
        Bytes += SessionTable.Size(answer);
        _answers.Add(answer);
        Hold(answer, 1);
    }

    /// <summary>R10: adds a response from a checkpoint.</summary>
    public void Restore(WriteAnswer answer)
    {
        if (answer.Status != WriteStatus.Expired)
        {
            Add(StoredAnswer.Detached(answer));
            return;
        }

        Add(StoredAnswer.Forgotten(Id, answer.Number, SessionTable.Size(answer)));
        // Otherwise it waits for the lower numbers, because forgetting in ascending order is cheap.
        if (_answers.Count == 1) ForgetOldest();
    }

    /// <summary>Removes the <see cref="LowestNumber"/>, as every replica does.</summary>
    public void DropLowest()
    {
        Bytes -= IsLowestForgotten ? _forgotten!.RemoveLowest() : SessionTable.Size(TakeOldest());
        if (_forgotten?.Count == 0) _forgotten = null;
    }

    /// <summary>Frees the previous versions of a response, on this replica only.</summary>
    public void DropOldestPrevious()
    {
        var answer = OldestWithPrevious!;
        var rest = StoredAnswer.WithoutPrevious(answer);
        _answers.Replace(rest);
        Hold(answer, -1);
        Hold(rest, 1);
    }

    /// <summary>Frees a response except for its number and size, on this replica only.</summary>
    public void ForgetOldest()
    {
        var answer = TakeOldest();
        (_forgotten ??= new ForgottenAnswers()).Add(answer.Number, SessionTable.Size(answer));
    }

    private WriteAnswer TakeOldest()
    {
        var answer = _answers.Lowest;
        _answers.RemoveLowest();
        Hold(answer, -1);
        return answer;
    }

    private void Hold(WriteAnswer answer, int sign)
    {
        _answerBytes += sign * StoredAnswer.HeldBytes(answer);
        _previousBytes += sign * StoredAnswer.DroppableBytes(answer);
    }
}
