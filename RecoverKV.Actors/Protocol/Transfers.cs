using RecoverKV.Actors.State;

namespace RecoverKV.Actors.Protocol;

// R10 State: a replica that lacks entries which no log has any more takes the state instead, as a peer's checkpoint has
// it, part by part. It is written beside the own checkpoint, and takes its place when all of it is there and is what
// the peer said it is. Equal uids are equal states: so the parts may come from several peers; but those of history from
// one only, as the numbers of changes may be others elsewhere.
public sealed partial class ReplicaCore
{
    // How many times a fetch may take before a peer counts as gone. Who has sent parts may start anew meanwhile.
    private const int FirstPartPatience = 10;
    private const int PartPatience = 30;

    // How long the giver keeps its checkpoint, and so its log behind it, after it was last asked: a large state takes
    // its time to be put in place, and is of no use if the log behind it is gone by then.
    private const int GiverPatience = 300;

    // A disk that cannot take it is not tried again and again.
    private const int LongestPause = 600;

    private Transfer? _transfer;

    // What was taken of a state that is not all there, and from whom last; nobody, if an earlier run took it.
    private TakenState? _taken;
    private NodeId? _takenFrom;
    private TimeSpan _backupAt = Never;
    private TimeSpan _transferNotBefore = Never;
    private int _transferPause = PartPatience;

    // Who of each node takes the own checkpoint, and when it asked last.
    private readonly Dictionary<NodeId, (MemberId Taker, TimeSpan At)> _takers = [];

    /// <summary>R10: whether a state is on its way to this replica: a checkpoint of the own one would be of no
    /// use.</summary>
    internal bool TakesState => _transfer is not null;

    /// <summary>R10: whether a peer, or a backup, takes this replica's checkpoint: a new one would end that. A peer
    /// does until it is in service, as then it needs the log behind the checkpoint no more; or is silent for long.
    /// </summary>
    internal bool GivesState(TimeSpan now)
    {
        // A new checkpoint makes room: a full disk waits for nobody who may be gone.
        var patience = (IsDiskFull ? PartPatience : GiverPatience) * _options.FetchTimeout;
        return _takers.Values.Any(t => now - t.At < patience && !_view.IsInSync(t.Taker))
            || now - _backupAt < BackupPatience;
    }

    /// <summary>R10: the uid of the checkpoint on the disk.</summary>
    internal Uid CheckpointUid => _saved.Applied;

    /// <summary>R10: for so long a client that makes a backup may be silent.</summary>
    internal TimeSpan BackupPatience => PartPatience * _options.FetchTimeout;

    /// <summary>R10: a client takes this replica's checkpoint, for a backup; or has all of it.</summary>
    internal void GivesBackup(TimeSpan now, bool more) => _backupAt = more ? now : Never;

    /// <summary>Before <see cref="Start"/>: what an earlier run has taken of a peer's state.</summary>
    internal void ResumeTransfer(TakenState taken) => _taken = taken;

    private void OnFetchState(MemberId from, FetchState message)
    {
        if (message.At != _saved.Applied)
        {
            Send(from.Node, new StatePage(message.Epoch, message.Id, null));
            return;
        }

        _takers[from.Node] = (from, _now);
        Effects.Add(new Effect.ServeState(from.Node, message));
    }

    private void OnCompacted(MemberId from, Compacted message)
    {
        if (_healer.Answered(_now, from.Node, message)) Heal();
    }

    // One that has the entries may only be late: to take a whole state instead costs more than to wait for it. Behind a
    // checkpoint, which may have been a peer's, all count as having given something at the start.
    private bool HasGivenLately(NodeId peer)
    {
        var gaveAt = _healer.GaveAt(peer) ?? (_base.Applied > Uid.Zero ? _startedAt : null);
        return _now - gaveAt <= FirstPartPatience * _options.FetchTimeout;
    }

    // Only when nobody has the entries: every peer said so lately, or does not answer. What is taken is committed, as
    // the view, or the candidate, has told.
    private bool TakesStateInstead(NodeId[] peers, Uid target)
    {
        Uid? CheckpointOf(NodeId peer) => _healer.CheckpointOf(_now, peer, _log.Held.Contiguous);
        var others = peers.Where(p => CheckpointOf(p) is null).ToArray();
        if (others.Length == peers.Length || !others.All(p => _healer.HasFailed(_now, p) && !HasGivenLately(p)))
            return false;
        if (_now < _transferNotBefore) return true;
        var givers = peers.Where(p => CheckpointOf(p) <= target).ToArray();
        if (givers.Length == 0) return true;
        var giver = givers.FirstOrDefault(p => CheckpointOf(p) == _taken?.At, givers.MaxBy(CheckpointOf));
        Begin(giver, CheckpointOf(giver)!.Value);
        return true;
    }

    private void Begin(NodeId giver, Uid at)
    {
        _healer.ForgetFetches();
        _healer.ForgetCheckpoints();
        var taken = _taken?.At == at && (_taken.After.Kind != StateKind.History || _takenFrom == giver) ? _taken : null;
        _transfer = new Transfer
        {
            Donor = giver,
            At = at,
            BegunAt = _now,
            SilentSince = _now,
            After = taken?.After,
            Keys = taken?.Keys ?? 0,
            Bytes = taken?.Bytes ?? 0,
            Before = taken,
        };
        Notice(
            $"{_self} needs uid {_log.Held.Contiguous.Next}, which its peers have truncated from their journals, and "
            + $"copies the state at uid {at} from {giver} "
            + $"instead{(taken is null ? "" : ", resuming an earlier transfer")}");
        AskBehind(_transfer, _transfer.After);
    }

    // Until an answer has come, which may take longer than expected, it is asked for under the same id.
    private void AskBehind(Transfer transfer, StateCursor? after)
    {
        (transfer.Id, transfer.AskedAfter, transfer.Wait) = (_healer.NextId(), after, _options.FetchTimeout);
        Ask(transfer);
    }

    private void Ask(Transfer transfer)
    {
        transfer.SentAt = _now;
        Send(transfer.Donor, new FetchState(_promised.Epoch, transfer.Id, transfer.At, transfer.AskedAfter));
    }

    // One part is written while the next one is on its way.
    private void OnStatePage(MemberId from, StatePage message)
    {
        if (_transfer is not { IsGivenUp: false, Id: > 0 } transfer) return;
        if (message.Id != transfer.Id || from.Node != transfer.Donor) return;
        _reachedAt = transfer.SilentSince = _now;
        transfer.Id = 0;
        if (message.Chunk is not { } chunk)
        {
            Notice($"{_self}: {from.Node} no longer has the checkpoint at uid {transfer.At}");
            GiveUpTransfer();
            return;
        }

        if (transfer.Writing is null) Take(transfer, chunk);
        else transfer.Ahead = chunk;
    }

    private void Take(Transfer transfer, StateChunk chunk)
    {
        (transfer.Writing, transfer.Totals) = (chunk, chunk.Totals);
        Effects.Add(new Effect.TakeState(transfer.At, transfer.After is null, chunk));
        if (chunk.Next is not null) AskBehind(transfer, chunk.Next);
    }

    /// <summary>The part of a peer's state was written, or could not be; or all parts together are not what was
    /// promised.</summary>
    internal void StateTaken(TimeSpan now, bool isWritten)
    {
        if (_stopped || _transfer is not { Writing: { } chunk } transfer) return;
        _now = now;
        transfer.Writing = null;
        if (transfer.IsGivenUp) _transfer = null;
        if (!isWritten)
        {
            (_transfer, _taken, _transferNotBefore) = (null, null, _now + _transferPause * _options.FetchTimeout);
            _transferPause = Math.Min(2 * _transferPause, LongestPause);
            return;
        }

        transfer.SilentSince = _now;
        transfer.Keys += chunk.Part.Keys.Count;
        transfer.Bytes += chunk.Part.Bytes;
        if (chunk.Next is null)
        {
            // What was lacking may have come otherwise: the own log reaches further then, and parts of it are
            // forgotten.
            if (_log.Held.Contiguous >= transfer.At)
            {
                (_transfer, _taken) = (null, null);
                Effects.Add(new Effect.DropState());
            }
            else if (!transfer.IsGivenUp) Install(transfer);
        }
        else
        {
            transfer.After = chunk.Next;
            _taken = new TakenState(transfer.At, chunk.Next, transfer.Keys, transfer.Bytes);
            _takenFrom = transfer.Donor;
            if (!transfer.IsGivenUp && transfer.Ahead is { } ahead)
            {
                transfer.Ahead = null;
                Take(transfer, ahead);
            }
        }

        Settle();
    }

    private void TransferTick()
    {
        if (_transfer is null && _taken is { } taken && _log.Durable.Contiguous >= taken.At)
        {
            _taken = null;
            Effects.Add(new Effect.DropState());
        }

        if (_transfer is not { IsComplete: false, IsGivenUp: false } transfer) return;
        var patience = transfer.AskedAfter is null ? FirstPartPatience : PartPatience;
        if (_log.Durable.Contiguous >= transfer.At) GiveUpTransfer();
        // All that has come waits for the disk.
        else if (transfer.Id == 0) return;
        else if (_now - transfer.SilentSince > patience * _options.FetchTimeout)
        {
            _healer.Failed(_now, transfer.Donor);
            GiveUpTransfer();
        }
        else if (_now - transfer.SentAt > transfer.Wait)
        {
            transfer.Wait *= 2;
            Ask(transfer);
        }
    }

    // What was taken is kept: it may go on.
    private void GiveUpTransfer()
    {
        if (_transfer is not { IsComplete: false } transfer) return;
        if (transfer.Writing is null) _transfer = null;
        else transfer.IsGivenUp = true;
    }

    // From now on the state is what was taken; of the own log what is beyond it stays. Nothing is said in the name of
    // what is installed before the replica starts with it.
    private void Install(Transfer transfer)
    {
        transfer.IsComplete = true;
        var (at, none) = (transfer.At, _facts + 1);
        var from = new LogBase(
            at, _facts, Mutated(Mutations.TransferWithoutTail) ? none : _log.FirstFactAbove(at, none),
            at, [], _promised, _view, Uid.Max(_knownCommitted, at), Uid.Max(_rightTo, at), at, _toldByView);
        // As with an own checkpoint: the facts that it has seen must be in the journal.
        WhenDurable(() =>
        {
            if (_stopped || _lost is not null) return;
            _stopped = true;
            StepDown();
            RefuseBlockedReads();
            Effects.Add(new Effect.InstallState(from, transfer.Totals!));
        });
    }
}
