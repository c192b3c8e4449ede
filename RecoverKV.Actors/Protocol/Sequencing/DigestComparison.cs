using RecoverKV.Actors.State;

namespace RecoverKV.Actors.Protocol;

/// <summary>R11: compares the digests that the replicas report for each heartbeat round (see
/// <see cref="IntegrityCheck"/>). If they differ and a majority agrees, heartbeats announce the majority's digest. Not
/// thread-safe.</summary>
/// <param name="context">The sequencer's context.</param>
/// <param name="view">The view.</param>
internal sealed class DigestComparison(ProtocolContext context, View view)
{
    private readonly Queue<Round> _rounds = new();
    private StateSlice? _nextSlice;

    private sealed record Round(long Number, Uid At, StateSlice Slice)
    {
        public Dictionary<MemberId, DataMark> Reported { get; } = [];
    }

    /// <summary>What a majority had when a replica last differed; default if none has.</summary>
    public DataMark Agreed { get; private set; }

    /// <summary>This node's replica has chosen the slice for the next round.</summary>
    public void CompareNext(StateSlice? slice) => _nextSlice = slice;

    /// <summary>The slice that the round compares; null if it compares nothing.</summary>
    public StateSlice? BeginRound(long round, Uid committed)
    {
        if (committed == Uid.Zero || _nextSlice is not { } slice) return null;
        _nextSlice = null;
        _rounds.Enqueue(new Round(round, committed, slice));
        if (_rounds.Count > IntegrityCheck.RoundsKept) _rounds.Dequeue();
        return slice;
    }

    /// <summary>A replica has reported its digests.</summary>
    public void Compare(MemberId from, DataMark mark)
    {
        if (_rounds.FirstOrDefault(r => r.At == mark.At && r.Number == mark.Round) is not { } round) return;
        var reported = round.Reported;
        reported[from] = mark;
        if (reported.Values.All(other => other == mark)) return;
        var majority = reported.Keys.Where(view.IsInSync).GroupBy(member => reported[member])
            .FirstOrDefault(same => same.Count() >= view.Majority);
        if (majority is not null)
        {
            Agreed = reported[majority.First()];
            context.TellReplica(new SequencerOutput.DigestAgreed(view.Epoch, Agreed));
            return;
        }

        var slice = reported.Values.Any(other => other.Slice != mark.Slice) ? round.Slice : null;
        var nodes = context.Nodes.Where(node => reported.Keys.Any(member => member.Node == node));
        context.TellReplica(new SequencerOutput.DigestsDiffer(
            view.Epoch,
            $"{IntegrityCheck.Describe(round.At, slice)} differs among {string.Join(", ", nodes)}, and no majority "
            + "agrees on one version; compare the output of `recoverkv dump --stale --node NODE"
            + $"{context.Options.Remedies.SpaceArgument}` for each node"));
    }
}
