using RecoverKV.Actors.Protocol;

namespace RecoverKV.Actors.State;

/// <summary>R10: the kinds of records that a state has, in the order in which a transfer has them.</summary>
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

/// <summary>R10: where the transfer of a state has come.</summary>
/// <param name="Kind">What came last.</param>
/// <param name="Key">Of keys the last one.</param>
/// <param name="Number">Of the others the last one.</param>
/// <param name="Answers">How many answers of the last session there are; the next part may begin with more.</param>
internal sealed record StateCursor(StateKind Kind, ReadOnlyMemory<byte> Key, long Number = 0, int Answers = 0);

/// <summary>R10: what was taken of a state that is not all there.</summary>
/// <param name="At">Its uid.</param>
/// <param name="After">Where it goes on.</param>
/// <param name="Keys">About how many keys there are.</param>
/// <param name="Bytes">About how much they take.</param>
internal sealed record TakenState(Uid At, StateCursor After, long Keys, long Bytes);

/// <summary>R10: what a state at one uid has as a whole.</summary>
/// <param name="Revision">Its revision.</param>
/// <param name="Keys">How many keys it has.</param>
/// <param name="Digest">The digest of its keys, leases, users and roles.</param>
/// <param name="Sessions">How many sessions it has.</param>
/// <param name="SessionBytes">Roughly what their answers take in memory.</param>
/// <param name="Compacted">R13: the first revision that can be read; below 0 if the log has not said so yet: see
/// <see cref="KeyValueState.LacksPast"/>.</param>
/// <param name="Leases">How many leases it has.</param>
/// <param name="FirstChange">The first change that history needs; there may be more.</param>
/// <param name="LastChange">The last change.</param>
/// <param name="LeaseClock">R13: the reading of the lease clock.</param>
/// <param name="Access">R16: how many records of users and roles it has.</param>
internal sealed record StateTotals(
    long Revision, long Keys, ulong Digest, long Sessions, long SessionBytes, long Compacted = 0, long Leases = 0,
    long FirstChange = 1, long LastChange = 0, long LeaseClock = 0, long Access = 0)
{
    /// <summary>How many changes its history has.</summary>
    public long Changes => Math.Max(0, LastChange - FirstChange + 1);

    /// <summary>Those of a build that had neither history nor leases: what was before cannot be read.</summary>
    public static StateTotals WithoutHistory(long revision, long keys, ulong digest, long sessions, long bytes) =>
        new(revision, keys, digest, sessions, bytes, Compacted: -revision);

    /// <summary>What is wrong with a state that should have these totals; null if nothing is.</summary>
    /// <param name="found">What it has. Its revisions are in no record.</param>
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

/// <summary>R10: a part of a state at one uid, for another replica. Of a session that is too large for one part the
/// next part has more answers.</summary>
/// <param name="Part">The records.</param>
/// <param name="Next">Where the next part begins; null if this is the last one.</param>
/// <param name="Totals">What all parts together have.</param>
internal sealed record StateChunk(StatePart Part, StateCursor? Next, StateTotals Totals);
