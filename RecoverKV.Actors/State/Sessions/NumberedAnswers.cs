using RecoverKV.Actors.State.Sessions;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.State;

/// <summary>
/// R9: the stored responses of one session, sorted by request number. Clients choose the numbers freely, so memory use
/// depends only on the count. Appending and removing the lowest are cheap; inserting in the middle shifts the higher
/// ones. It is a field of its session, which saves an object for each, and must not be copied. Not thread-safe.
/// </summary>
internal struct NumberedAnswers()
{
    private WriteAnswer[] _answers = [];
    private int _from;

    // No response with a lower number has previous versions.
    private long _previousFrom;

    public int Count { get; private set; }

    /// <summary>The response with the lowest number, which must exist.</summary>
    public readonly WriteAnswer Lowest =>
        Count > 0 ? _answers[_from] : throw new InvalidOperationException("the session has no stored response");

    /// <summary>The heap that its array takes.</summary>
    public readonly long HeldBytes => _answers.Length == 0 ? 0 : StoredAnswer.ArrayBytes(8 * _answers.Length);

    /// <summary>The lowest response that has previous versions; null if none has.</summary>
    public WriteAnswer? LowestWithPrevious()
    {
        for (var at = At(_previousFrom); at < _from + Count; at++)
        {
            _previousFrom = _answers[at].Number;
            if (StoredAnswer.HasPrevious(_answers[at])) return _answers[at];
        }

        return null;
    }

    /// <summary>Replaces the response that has the same number.</summary>
    public readonly void Replace(WriteAnswer answer) => _answers[At(answer.Number)] = answer;

    public readonly WriteAnswer? Find(long number) =>
        At(number) is var at && at < _from + Count && _answers[at].Number == number ? _answers[at] : null;

    public readonly WriteAnswer[] ToArray() => _answers.AsSpan(_from, Count).ToArray();

    /// <summary>Adds a response whose number is not stored yet.</summary>
    public void Add(WriteAnswer answer)
    {
        if (_from + Count == _answers.Length) Resize();
        var at = At(answer.Number);
        if (at < _from + Count) Array.Copy(_answers, at, _answers, at + 1, _from + Count - at);
        _answers[at] = answer;
        _previousFrom = Math.Min(_previousFrom, answer.Number);
        Count++;
    }

    public void RemoveLowest()
    {
        _answers[_from++] = null!;
        if (--Count == 0) (_answers, _from) = ([], 0);
        else if (_answers.Length > 4 * Count + 4) Resize();
    }

    // The first index whose response has this number or a higher one.
    private readonly int At(long number)
    {
        int low = _from, high = _from + Count;
        // A new number is usually the highest.
        if (Count > 0 && _answers[high - 1].Number < number) return high;
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (_answers[middle].Number < number) low = middle + 1;
            else high = middle;
        }

        return low;
    }

    // Moves the responses to the start of an array with space for twice their count.
    private void Resize()
    {
        var size = Math.Max(2, 2 * Count);
        var target = size == _answers.Length ? _answers : new WriteAnswer[size];
        Array.Copy(_answers, _from, target, 0, Count);
        if (target == _answers) Array.Clear(target, Count, target.Length - Count);
        (_answers, _from) = (target, 0);
    }
}
