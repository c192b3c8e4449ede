using RecoverKV.Actors.State;

namespace RecoverKV.Actors.Protocol;

/// <summary>The digests of a replica's data at a uid.</summary>
/// <param name="At">The uid; zero if nothing is reported.</param>
/// <param name="Digest">The digest of the whole state, which is updated with each write.</param>
/// <param name="Round">The heartbeat round that asked for them.</param>
/// <param name="Slice">The digest of that round's slice, computed from memory.</param>
internal readonly record struct DataMark(Uid At, ulong Digest, long Round = 0, ulong Slice = 0);

/// <summary>
/// R11: takes this replica's digests at the committed uid of each heartbeat. Replicas that have applied the same
/// entries must have the same data. The digest of the whole state reveals a wrongly applied write at once. The digest
/// of a slice, a different one in each round, finds and locates later corruption. The sequencer compares them
/// (<see cref="DigestComparison"/>). Not thread-safe.
/// </summary>
internal sealed class IntegrityCheck(IStateMachine machine)
{
    /// <summary>For how many rounds digests are kept.</summary>
    public const int RoundsKept = 32;

    private readonly Queue<Mark> _marks = new();
    private Mark? _wanted;
    private Mark? _latest;

    private sealed record Mark(Epoch Epoch, Uid At, long Round, StateSlice? Slice, DataMark Data = default);

    /// <summary>Names the data that differs, for a message.</summary>
    /// <param name="at">The uid.</param>
    /// <param name="slice">The slice, if its digests differ.</param>
    public static string Describe(Uid at, StateSlice? slice) =>
        $"the data at uid {at}{(slice is null ? "" : $" ({slice})")}";

    /// <summary>Takes the digests that a heartbeat asks for, now or when its committed uid is applied.</summary>
    public void Request(Heartbeat heartbeat)
    {
        var (epoch, at, round) = (heartbeat.Epoch, heartbeat.Committed, heartbeat.Round);
        if (at < machine.Applied || at == Uid.Zero) return;
        if (_latest is { } last && (last.Epoch, last.At, last.Round) == (epoch, at, round)) return;
        _wanted = new Mark(epoch, at, round, heartbeat.Slice);
        if (!machine.IsPaused) Applied(machine.Applied);
    }

    /// <summary>The state is exactly that of this uid.</summary>
    public void Applied(Uid uid)
    {
        if (_wanted is not { } mark || mark.At != uid) return;
        var (whole, slice) = machine.Digests(mark.Slice);
        (_wanted, _latest) = (null, mark with { Data = new DataMark(uid, whole, mark.Round, slice) });
        _marks.Enqueue(_latest);
        if (_marks.Count > RoundsKept) _marks.Dequeue();
    }

    /// <summary>The digests to report in this epoch; default if there are none.</summary>
    public DataMark Latest(Epoch epoch) => _latest is { } mark && mark.Epoch == epoch ? mark.Data : default;

    /// <summary>Says how this replica's data differs from what a majority has; null if it does not.</summary>
    public string? Difference(Epoch epoch, DataMark agreed)
    {
        var own = _marks.FirstOrDefault(
            mark => (mark.Epoch, mark.At, mark.Round) == (epoch, agreed.At, agreed.Round) && mark.Data != agreed);
        if (own is null) return null;
        var slice = own.Data.Slice != agreed.Slice ? own.Slice : null;
        return $"{Describe(own.At, slice)} differs from that of the majority";
    }
}
