namespace RecoverKV.Actors.State.Sessions;

/// <summary>
/// R9: what remains of the responses of one session that this replica had no memory for. The number keeps a retry from
/// being executed, and the size keeps eviction equal on all replicas. Not thread-safe.
/// </summary>
/// <remarks>
/// Consecutive numbers of one size form a run of a few bytes. The numbers 7, 8 and 9 of size 96, and 12 of size 140,
/// are the runs (gap 0, count 3, size 96) and (gap 2, count 1, size 140), with 7 as the lowest number.
/// </remarks>
internal sealed class ForgottenAnswers
{
    private const int HasGap = 1, HasCount = 2, FlagBits = 2;

    private byte[] _runs = [];

    // The offsets of the first run, the last run and its end, and how many numbers of the first run are removed.
    private int _first, _last, _end, _removed;
    private long _highest;

    private readonly record struct Run(long Gap, long Count, long Size);

    public int Count { get; private set; }

    /// <summary>The lowest number, if there is one.</summary>
    public long Lowest { get; private set; }

    /// <summary>The heap that this object takes.</summary>
    public long HeldBytes => 64 + StoredAnswer.ArrayBytes(_runs.Length);

    public bool Contains(long number) => number >= Lowest && number <= _highest && All().Any(a => a.Number == number);

    /// <summary>In ascending order of number.</summary>
    public IEnumerable<(long Number, long Size)> All()
    {
        var number = Lowest;
        for (var at = _first; at < _end;)
        {
            var isFirst = at == _first;
            var run = Read(ref at);
            if (!isFirst) number += run.Gap;
            for (var i = isFirst ? _removed : 0; i < run.Count; i++) yield return (number++, run.Size);
        }
    }

    public ForgottenAnswers Copy()
    {
        var copy = (ForgottenAnswers)MemberwiseClone();
        copy.Reallocate(0);
        return copy;
    }

    /// <summary>Adds a number that is not here yet. Unless it is the highest, all runs are rewritten.</summary>
    public void Add(long number, long size)
    {
        if (Count == 0 || number > _highest)
        {
            Append(number, size);
            return;
        }

        var before = Copy();
        (Count, _first, _last, _end, _removed) = (0, 0, 0, 0, 0);
        foreach (var other in before.All())
        {
            if (other.Number > number && (Count == 0 || _highest < number)) Append(number, size);
            Append(other.Number, other.Size);
        }
    }

    /// <summary>Removes the lowest number, and returns its size.</summary>
    public long RemoveLowest()
    {
        var at = _first;
        var run = Read(ref at);
        Count--;
        Lowest++;
        if (++_removed < run.Count) return run.Size;
        (_first, _removed) = (at, 0);
        if (Count > 0) Lowest += Read(ref at).Gap;
        if (_runs.Length > 2 * (_end - _first) + 64) Reallocate(0);
        return run.Size;
    }

    private void Append(long number, long size)
    {
        var run = new Run(Count == 0 ? 0 : number - _highest - 1, 1, size);
        var at = _last;
        if (Count == 0) Lowest = number;
        else if (run.Gap == 0 && Read(ref at) is var last && last.Size == size)
            (run, _end) = (last with { Count = last.Count + 1 }, _last);
        Write(run);
        _highest = number;
        Count++;
    }

    private void Write(Run run)
    {
        Span<byte> bytes = stackalloc byte[3 * Varint.MaxBytes];
        var flags = (run.Gap > 0 ? HasGap : 0) + (run.Count > 1 ? HasCount : 0);
        var length = Varint.Write(bytes, (run.Size << FlagBits) + flags);
        if (run.Gap > 0) length += Varint.Write(bytes[length..], run.Gap);
        if (run.Count > 1) length += Varint.Write(bytes[length..], run.Count);
        if (_end + length > _runs.Length) Reallocate(length + (_end - _first) / 8);
        bytes[..length].CopyTo(_runs.AsSpan(_end));
        (_last, _end) = (_end, _end + length);
    }

    private Run Read(ref int at)
    {
        ReadOnlySpan<byte> rest = _runs.AsSpan(at);
        var head = Varint.Next(ref rest);
        var gap = (head & HasGap) == 0 ? 0 : Varint.Next(ref rest);
        var count = (head & HasCount) == 0 ? 1 : Varint.Next(ref rest);
        at = _runs.Length - rest.Length;
        return new Run(gap, count, head >> FlagBits);
    }

    private void Reallocate(int spare)
    {
        var runs = new byte[_end - _first + spare];
        _runs.AsSpan(_first.._end).CopyTo(runs);
        (_runs, _first, _last, _end) = (runs, 0, _last - _first, _end - _first);
    }
}
