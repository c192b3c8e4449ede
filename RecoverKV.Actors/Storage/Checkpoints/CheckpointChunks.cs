using RecoverKV.Actors.State;

namespace RecoverKV.Actors.Storage.Checkpoints;

/// <summary>R10: cuts a checkpoint into the chunks of a state transfer, a backup or the archive.</summary>
internal static class CheckpointChunks
{
    // The maximum encoding overhead of a record in a message.
    private const int RecordOverhead = 80;

    /// <summary>The chunks after a cursor, in the order of <see cref="StateKind"/>.</summary>
    /// <param name="file">The checkpoint.</param>
    /// <param name="after">Where the previous chunk ended; null for the first.</param>
    /// <param name="maxBytes">The approximate size limit, which a single record may exceed.</param>
    /// <param name="inRows">Whether the keys are in <see cref="StatePart.Rows"/>.</param>
    public static IEnumerable<StateChunk> Chunks(
        this CheckpointFile file, StateCursor? after, long maxBytes, bool inRows = true)
    {
        do
        {
            var (part, cursor) = (new StatePart(), after ?? new StateCursor(StateKind.Keys, default));
            after = Fill(file, part, inRows, ref cursor, maxBytes) ? null : cursor;
            yield return new StateChunk(part, after, file.Head.Totals);
        }
        while (after is not null);
    }

    // Adds records, one kind after another, until the part is full. Returns whether all of them fit. An oversized
    // record gets a part to itself.
    private static bool Fill(CheckpointFile file, StatePart part, bool inRows, ref StateCursor cursor, long left)
    {
        bool IsFull(long bytes)
        {
            left -= bytes + RecordOverhead;
            return left < 0 && part.Keys.Count + part.Leases.Count + part.History.Count + part.Sessions.Count
                + part.Access.Count + part.Rows.Count > 0;
        }

        if (cursor.Kind == StateKind.Keys && inRows)
        {
            foreach (var whole in file.Rows(cursor.Key))
            {
                // The last key is sent again as the cursor.
                var row = part.Rows.Count == 0 ? whole.Cut(left - RecordOverhead) : whole;
                if (IsFull(row.Records.Length + row.Last.Length)) return false;
                part.Rows.Add(row);
                cursor = new StateCursor(StateKind.Keys, row.Last);
                if (row.Count < whole.Count) return false;
            }
        }
        else if (cursor.Kind == StateKind.Keys)
        {
            foreach (var record in file.Keys(cursor.Key))
            {
                // Each key counts twice, because the last one is sent again as the cursor.
                if (IsFull(2 * record.Key.Length + record.Value.Length)) return false;
                part.Keys.Add(record);
                cursor = new StateCursor(StateKind.Keys, record.Key);
            }
        }

        if (cursor.Kind <= StateKind.Leases)
        {
            foreach (var lease in file.Leases(cursor.Kind == StateKind.Leases ? cursor.Number : null))
            {
                if (IsFull(0)) return false;
                part.Leases.Add(lease);
                cursor = new StateCursor(StateKind.Leases, default, lease.Id);
            }
        }

        if (cursor.Kind <= StateKind.History)
        {
            // The first row may begin with compacted changes.
            var from = cursor.Kind == StateKind.History ? cursor.Number + 1 : file.Head.Totals.FirstChange;
            foreach (var whole in file.History(from))
            {
                for (var next = Math.Max(from, whole.First); next <= whole.Last;)
                {
                    var row = whole.Cut(next, left - RecordOverhead);
                    if (IsFull(row.Size)) return false;
                    part.History.Add(row);
                    cursor = new StateCursor(StateKind.History, default, row.Last);
                    next = row.Last + 1;
                }
            }
        }

        if (cursor.Kind <= StateKind.Sessions && !FillSessions(file, part, ref cursor, ref left)) return false;
        foreach (var record in file.Access(cursor.Kind == StateKind.Access ? cursor.Number : 0))
        {
            if (IsFull(record.Bytes.Length)) return false;
            part.Access.Add(record);
            cursor = new StateCursor(StateKind.Access, default, record.Id);
        }

        return true;
    }

    private static bool FillSessions(CheckpointFile file, StatePart part, ref StateCursor cursor, ref long left)
    {
        var (begun, answered) = cursor.Kind == StateKind.Sessions ? (cursor.Number, cursor.Answers) : (0, 0);
        foreach (var session in file.Sessions(begun))
        {
            var (answers, from) = (session.Answers, session.Id == begun ? answered : 0);
            if (session.Id == begun && from == answers.Length) continue;
            if (left < 0 && part.Bytes > 0) return false;
            var to = from;
            left -= RecordOverhead;
            while (to < answers.Length && (left > 0 || to == from)) left -= SessionTable.Size(answers[to++]);
            part.Sessions.Add(session with { Answers = answers[from..to] });
            cursor = new StateCursor(StateKind.Sessions, default, session.Id, to);
            if (to < answers.Length) return false;
        }

        return true;
    }
}
