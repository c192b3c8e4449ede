using RecoverKV.Actors.Protocol;

namespace RecoverKV.Actors.Storage.Journal;

/// <summary>Checks what the checksums of journal events do not cover: that none is missing, and that none is from a
/// superseded writer, which would mean that two replicas used the journal at once.</summary>
/// <param name="last">The number before that of the first event; 0 if any may be the first.</param>
internal sealed class EventOrder(long last)
{
    private readonly HashSet<string> _earlier = [];
    private string _writer = "";

    /// <summary>The number of the last event that was added.</summary>
    public long Last { get; private set; } = last;

    /// <exception cref="FormatException">The event is damaged, or does not follow the last one.</exception>
    /// <exception cref="InvariantViolationException">Its writer was superseded.</exception>
    public void Add(JournalTable.Row row)
    {
        if (row.Writer != _writer)
        {
            if (!Guid.TryParse(row.Writer, out _) || row.Writer.Zip(_writer).Count(c => c.First != c.Second) == 1)
                throw new FormatException($"the writer id of event {row.Number} or of the preceding event is damaged");
            _earlier.Add(_writer);
            _writer = row.Writer;
            if (_earlier.Contains(_writer))
                throw new InvariantViolationException(
                    $"event {row.Number} was written by an earlier run of the replica than the preceding event");
        }

        if (Last > 0 && row.Number != Last + 1)
            throw new FormatException($"event {row.Number} follows event {Last}; the events in between are missing");
        Last = row.Number;
    }

    /// <summary>Checks that the events have reached this number, because a damaged index can hide some.</summary>
    /// <exception cref="FormatException">They have not.</exception>
    public void End(long number)
    {
        if (Last < number) throw new FormatException($"event {number} exists, but no event after {Last} can be found");
    }
}
