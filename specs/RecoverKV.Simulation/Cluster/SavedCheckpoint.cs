using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Client;

namespace RecoverKV.Simulation.Cluster;

/// <summary>A checkpoint as a disk has it (R10). Immutable.</summary>
internal sealed class SavedCheckpoint
{
    /// <summary>Of a disk that has none.</summary>
    public static readonly SavedCheckpoint None = new()
    {
        Base = LogBase.None,
        Totals = new StateTotals(1, 0, 0, 0, 0),
        Records = new StateRecords(),
    };

    /// <summary>Where the log goes on.</summary>
    public required LogBase Base { get; init; }

    /// <summary>What it has as a whole.</summary>
    public required StateTotals Totals { get; init; }

    public required StateRecords Records { get; init; }

    /// <summary>In how many parts a peer gets it at most.</summary>
    public long MaxParts => Records.Keys.Count + Records.Leases.Count + Records.Access.Count
        + Records.History.Values.Sum(r => r.Last - r.First + 1)
        + Records.Sessions.Values.Sum(s => 1L + s.Answers.Length);

    /// <summary>The size of its keys, values and key history.</summary>
    public long Bytes => Records.Keys.Values.Sum(record => (long)record.Key.Length + record.Value.Length)
        + Records.History.Values.Sum(row => (long)row.Bytes.Length);

    public static SavedCheckpoint Of(Checkpoint checkpoint, IEnumerable<StatePart> parts)
    {
        var records = new StateRecords();
        foreach (var part in parts) records.TakeCaptured(part);
        return new SavedCheckpoint { Base = checkpoint.Base, Totals = checkpoint.State.Totals, Records = records };
    }

    /// <summary>The part behind a cursor, of so many records at most; of one session only so many answers. It
    /// ends with the record that reaches the bytes.</summary>
    public StateChunk After(StateCursor? after, int records, long bytes = long.MaxValue)
    {
        var part = new StatePart();
        var cursor = after ?? new StateCursor(StateKind.Keys, default);
        bool IsFull() => part.Keys.Count + part.Leases.Count + part.History.Count + part.Sessions.Count
            + part.Access.Count == records || part.Bytes >= bytes;
        StateChunk Part(StateCursor? next) => new(part, next, Totals);

        if (cursor.Kind == StateKind.Keys)
        {
            foreach (var record in Records.Keys.Values
                .Where(r => after is null || new Key(r.Key).CompareTo(new Key(after.Key)) > 0)
                .OrderBy(r => new Key(r.Key)))
            {
                if (IsFull()) return Part(cursor);
                part.Keys.Add(record);
                cursor = new StateCursor(StateKind.Keys, record.Key);
            }
        }

        if (cursor.Kind <= StateKind.Leases)
        {
            foreach (var lease in Records.Leases.Values
                .Where(l => cursor.Kind != StateKind.Leases || l.Id > cursor.Number).OrderBy(l => l.Id).ToList())
            {
                if (IsFull()) return Part(cursor);
                part.Leases.Add(lease);
                cursor = new StateCursor(StateKind.Leases, default, lease.Id);
            }
        }

        if (cursor.Kind <= StateKind.History)
        {
            var from = cursor.Kind == StateKind.History ? cursor.Number + 1 : 0;
            foreach (var row in Records.History.Values.Where(r => r.Last >= from))
            {
                if (IsFull()) return Part(cursor);
                var cut = row.Cut(Math.Max(from, row.First), Math.Min(100 * records, bytes));
                part.History.Add(cut);
                cursor = new StateCursor(StateKind.History, default, cut.Last);
                if (cut.Last < row.Last) return Part(cursor);
            }
        }

        var (begun, answered) = cursor.Kind == StateKind.Sessions ? (cursor.Number, cursor.Answers) : (0, 0);
        foreach (var record in Records.Sessions.Values
            .Where(s => cursor.Kind <= StateKind.Sessions && s.Id >= begun).OrderBy(s => s.Id))
        {
            var rest = record.Answers[(record.Id == begun ? answered : 0)..];
            if (record.Id == begun && rest.Length == 0) continue;
            if (IsFull()) return Part(cursor);
            part.Sessions.Add(record with { Answers = rest.Length > records ? rest[..records] : rest });
            cursor = new StateCursor(
                StateKind.Sessions, default, record.Id, record.Answers.Length - Math.Max(0, rest.Length - records));
            if (rest.Length > records) return Part(cursor);
        }

        foreach (var record in Records.Access.Values
            .Where(r => cursor.Kind != StateKind.Access || r.Id > cursor.Number).ToList())
        {
            if (IsFull()) return Part(cursor);
            part.Access.Add(record);
            cursor = new StateCursor(StateKind.Access, default, record.Id);
        }

        return Part(null);
    }

    /// <summary>Puts it into an empty state.</summary>
    public void RestoreTo(KeyValueState state)
    {
        try
        {
            Records.RestoreTo(state, Totals);
            state.Restored(Base.Applied, Totals);
        }
        catch (FormatException e)
        {
            throw new ViolationException("Checkpoints are whole", $"the state at uid {Base.Applied}: {e.Message}", e);
        }
    }
}
