namespace RecoverKV.Client.Writes;

/// <summary>
/// R9: one session, with its numbers that have no answer yet. They lie within a window: the nodes keep an answer for
/// each number from the low-water mark on, so that mark must not fall far behind.
/// </summary>
/// <param name="writer">Whose session it is.</param>
internal sealed class SessionWindow(Writer writer)
{
    /// <summary>How far the numbers may be apart.</summary>
    internal const int Size = 1024;

    // A ring that grows with the window, because a forwarder has a session for each of many users.
    private PendingWrite?[] _open = new PendingWrite?[4];

    internal Writer Writer => writer;

    /// <summary>The uid of the entry that opened it; 0 until that is known.</summary>
    internal long Id { get; set; }

    /// <summary>The lowest number without an answer: lower ones are answered or given up.</summary>
    internal long LowWater { get; private set; } = 1;

    /// <summary>The next number.</summary>
    internal long Next { get; private set; } = 1;

    internal bool IsFull => Next - LowWater == Size;

    internal bool IsEmpty => Next == LowWater;

    internal IEnumerable<PendingWrite> Open
    {
        get
        {
            for (var number = LowWater; number < Next; number++)
            {
                if (_open[number % _open.Length] is { } write) yield return write;
            }
        }
    }

    internal void Add(PendingWrite write)
    {
        if (Next - LowWater == _open.Length)
        {
            var larger = new PendingWrite?[2 * _open.Length];
            foreach (var open in Open) larger[open.Number % larger.Length] = open;
            _open = larger;
        }

        write.Session = this;
        write.Number = Next++;
        _open[write.Number % _open.Length] = write;
    }

    internal PendingWrite? Find(long number) =>
        number >= LowWater && number < Next ? _open[number % _open.Length] : null;

    internal void Remove(PendingWrite write)
    {
        _open[write.Number % _open.Length] = null;
        while (LowWater < Next && _open[LowWater % _open.Length] is null) LowWater++;
    }
}
