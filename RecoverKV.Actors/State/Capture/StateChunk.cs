using RecoverKV.Actors.Protocol;

namespace RecoverKV.Actors.State;

/// <summary>R10: the kinds of records in a state, in transfer order.</summary>
internal enum StateKind
{
    /// <summary>Keys, in their order.</summary>
    Keys = 0,

    /// <summary>Leases, by their ids.</summary>
    Leases = 1,

    /// <summary>Changes of history, by their numbers.</summary>
    History = 2,

    /// <summary>Sessions, by their ids.</summary>
    Sessions = 3,

    /// <summary>The records of users and roles, by their ids.</summary>
    Access = 4,
}

/// <summary>R10: the position that a state transfer has reached.</summary>
/// <param name="Kind">The kind of the last record.</param>
/// <param name="Key">The last key, if that record is a key.</param>
/// <param name="Number">The id or number of the last record, for the other kinds.</param>
/// <param name="Answers">The responses transferred for the last session; the next part may begin with more.</param>
internal sealed record StateCursor(StateKind Kind, ReadOnlyMemory<byte> Key, long Number = 0, int Answers = 0)
{
    /// <summary>Whether both are the same position.</summary>
    public bool IsAt(StateCursor? other) =>
        other is not null && this with { Key = other.Key } == other && Key.Span.SequenceEqual(other.Key.Span);
}

/// <summary>R10: the progress of a partly received state.</summary>
/// <param name="At">Its uid.</param>
/// <param name="After">Where the transfer resumes.</param>
/// <param name="Keys">The approximate number of keys received.</param>
/// <param name="Bytes">Their approximate size.</param>
internal sealed record TakenState(Uid At, StateCursor After, long Keys, long Bytes);

/// <summary>R10: the counts and the digest of a whole state at one uid.</summary>
/// <param name="Revision">Its revision.</param>
/// <param name="Keys">How many keys it has.</param>
/// <param name="Digest">The digest of its keys, leases, users and roles.</param>
/// <param name="Sessions">How many sessions it has.</param>
/// <param name="SessionBytes">The approximate memory used by their stored responses.</param>
/// <param name="Compacted">R13: the first readable revision; negative until the log has set it (see
/// <see cref="KeyValueState.LacksHistory"/>).</param>
/// <param name="Leases">How many leases it has.</param>
/// <param name="FirstChange">The first change that key history needs; earlier ones may still be stored.</param>
/// <param name="LastChange">The last change.</param>
/// <param name="LeaseClock">R13: the reading of the lease clock.</param>
/// <param name="Access">R16: how many records of users and roles it has.</param>
internal sealed record StateTotals(
    long Revision, long Keys, ulong Digest, long Sessions, long SessionBytes, long Compacted = 0, long Leases = 0,
    long FirstChange = 1, long LastChange = 0, long LeaseClock = 0, long Access = 0)
{
    /// <summary>How many changes its history has.</summary>
    public long Changes => Math.Max(0, LastChange - FirstChange + 1);

    /// <summary>
    /// The totals of a state from a version without key history or leases. Earlier revisions cannot be read.
    /// </summary>
    public static StateTotals WithoutHistory(long revision, long keys, ulong digest, long sessions, long bytes) =>
        new(revision, keys, digest, sessions, bytes, Compacted: -revision);

    /// <summary>Describes how a state differs from these expected totals; null if it matches.</summary>
    /// <param name="found">The actual totals. Revisions are not compared, because no record stores them.</param>
    public string? Differs(StateTotals found)
    {
        var first = LastChange < FirstChange ? FirstChange : Math.Max(found.FirstChange, FirstChange);
        var last = LastChange < FirstChange ? LastChange : found.LastChange;
        found = found with { Revision = Revision, Compacted = Compacted, FirstChange = first, LastChange = last };
        return found with { LeaseClock = LeaseClock } == this
            ? null
            : $"found {found.Keys} of {Keys} keys, {found.Leases} of {Leases} leases, {found.Sessions} of {Sessions} "
                + $"sessions, {found.Access} of {Access} records of users and roles, and {found.LastChange} of "
                + $"{LastChange} changes; if the counts agree, the data differs";
    }
}

/// <summary>
/// R10: a part of a state at one uid, sent to another replica. The responses of a large session continue in the next
/// part.
/// </summary>
/// <param name="Part">The records.</param>
/// <param name="Next">Where the next part begins; null if this is the last one.</param>
/// <param name="Totals">The totals of the whole state.</param>
internal sealed record StateChunk(StatePart Part, StateCursor? Next, StateTotals Totals)
{
    private const int SmallBytes = 80 * 1024;

    /// <summary>Whether it has keys, and nothing else.</summary>
    public bool HasOnlyKeys => Next?.Kind == StateKind.Keys && Part.KeyCount > 0;

    /// <summary>The same records in chunks that stay off the large object heap, if it has only rows. Akka.Remote copies
    /// a message several times, and large copies would cause one full collection after another.</summary>
    public IEnumerable<StateChunk> Split()
    {
        var (rows, from, bytes) = (Part.Rows, 0, 0L);
        for (var i = 0; HasOnlyKeys && i < rows.Count; bytes += rows[i++].Records.Length)
        {
            if (i == from || bytes + rows[i].Records.Length <= SmallBytes) continue;
            yield return new(new() { Rows = rows[from..i] }, new(StateKind.Keys, rows[i - 1].Last), Totals);
            (from, bytes) = (i, 0);
        }

        yield return from == 0 ? this : this with { Part = new() { Rows = rows[from..] } };
    }

    /// <summary>Joins it with the chunk that follows. Both must have only keys.</summary>
    public StateChunk With(StateChunk next) => next with
    {
        Part = new() { Keys = [.. Part.Keys, .. next.Part.Keys], Rows = [.. Part.Rows, .. next.Part.Rows] },
    };
}
