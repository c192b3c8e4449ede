using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol;

// R5 Read: any replica with a lease answers from memory. A key with a write that may be committed elsewhere waits for
// the word of it.
public sealed partial class ReplicaCore
{
    private const long ScanPageBytes = 1024 * 1024;

    private readonly BlockedReads _blockedReads;

    /// <summary>R5: reads that came together, each as if it had come alone.</summary>
    public void Read(TimeSpan now, ICaller caller, ReadConsistency consistency, IReadOnlyList<Read> reads)
    {
        var all = reads.Items();
        for (var i = 0; i < all.Length; i++)
        {
            if (i % KeyValueState.Foreseen == 0) _state.Foresee(all[i..]);
            Read(now, caller, consistency, all[i]);
        }
    }

    /// <summary>R5: a read of a client; answered now, or when the writes that it must see are known to be committed, or
    /// refused as soon as this replica may not answer it.</summary>
    public void Read(TimeSpan now, ICaller caller, ReadConsistency consistency, Read read)
    {
        if (_stopped) return;
        _now = now;
        if (_state.Check(read) is { } invalid)
        {
            AnswerRead(caller, new ReadAnswer(read.Id, ReadStatus.Invalid, [], 0, invalid));
        }
        else if (consistency == ReadConsistency.Stale)
        {
            Answer(caller, read, _readLease.Age(now));
        }
        else if (consistency == ReadConsistency.Available && AnswersAlone(now))
        {
            // Zero would say that it is not stale.
            Answer(caller, read, _readLease.Age(now) is var age and not 0 ? age : 1);
        }
        else if (!HasLease(now))
        {
            AnswerRead(caller, new ReadAnswer(read.Id, ReadStatus.NotAlive, []));
        }
        else
        {
            var waitFor = Uid.Max(_state.WaitsFor(read), _unexpectedTo);
            if (waitFor <= _state.Applied || Mutated(Mutations.PendingReadsServed)) Answer(caller, read, 0);
            else if (!_blockedReads.TryAdd(caller, read, waitFor))
                AnswerRead(caller, new ReadAnswer(read.Id, ReadStatus.Busy, []));
        }

        Settle();
    }

    /// <summary>A page of a scan, linearizable or stale as a read of all its keys.</summary>
    public void Scan(TimeSpan now, ICaller caller, ScanRequest request)
    {
        if (_stopped) return;
        _now = now;
        if (_state.Check(request) is { } invalid)
            Effects.Add(new Effect.AnswerScan(
                caller, new ScanReply(request.Id, ReadStatus.Invalid, [], default, Text: invalid)));
        else if (request.Consistency == ReadConsistency.Stale
            || (HasLease(now) && _log.Durable.Contiguous <= _state.Applied))
            AnswerScan(caller, request);
        else if (!HasLease(now)) RefuseScan(caller, request);
        else if (!_blockedReads.TryAdd(caller, request, _log.Durable.Contiguous))
            RefuseScan(caller, request, ReadStatus.Busy);
        Settle();
    }

    private void ServeBlockedReads()
    {
        while (_blockedReads.AnyUpTo(_state.Applied))
        {
            if (!HasLease(_now))
            {
                RefuseBlockedReads();
                return;
            }

            var blocked = _blockedReads.Take();
            if (blocked.Read is { } read) Answer(blocked.Caller, read, 0);
            else if (blocked.Watch is { } watch)
            {
                if (IsStillWanted(blocked.Caller, watch)) _watches.Begin(blocked.Caller, watch);
            }
            else AnswerScan(blocked.Caller, blocked.Scan!);
        }
    }

    private void RefuseReadsWithoutLease()
    {
        if (!_blockedReads.IsEmpty && !HasLease(_now)) RefuseBlockedReads();
    }

    private void RefuseBlockedReads()
    {
        while (!_blockedReads.IsEmpty)
        {
            var blocked = _blockedReads.Take();
            if (blocked.Read is { } read) AnswerRead(blocked.Caller, new ReadAnswer(read.Id, ReadStatus.NotAlive, []));
            else if (blocked.Watch is { } watch)
            {
                if (IsStillWanted(blocked.Caller, watch)) RefuseWatch(blocked.Caller, watch, WatchStatus.NotAlive);
            }
            else RefuseScan(blocked.Caller, blocked.Scan!);
        }
    }

    private void Answer(ICaller caller, Read read, long age) => AnswerRead(caller, _state.Answer(read, age));

    private void AnswerRead(ICaller caller, ReadAnswer answer) => Effects.Add(new Effect.AnswerRead(caller, answer));

    private void RefuseScan(ICaller caller, ScanRequest request, ReadStatus status = ReadStatus.NotAlive) =>
        Effects.Add(new Effect.AnswerScan(caller, new ScanReply(request.Id, status, [], default)));

    private void AnswerScan(ICaller caller, ScanRequest request) =>
        Effects.Add(new Effect.AnswerScan(
            caller, _state.Answer(request, Math.Min(ScanPageBytes, _options.AnswerBytes))));
}
