using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol;

/// <summary>R5: answers reads and scans from memory. A linearizable read needs the read lease, and waits for any write
/// to its keys that may already be committed elsewhere. Not thread-safe.</summary>
internal sealed class ReadService(
    ProtocolContext context, ReplicaLog log, IStateMachine machine, ReadLease lease, Isolation isolation,
    BlockedReads waiting, WatchService watches)
{
    private readonly Queries _queries = machine.Queries;

    /// <summary>Whether reads of consistency <see cref="ReadConsistency.Available"/> are answered from whatever this
    /// replica has applied.</summary>
    public bool AnswersAlone(TimeSpan now) =>
        context.Options.ServesAlone && !lease.IsValidAt(now) && isolation.IsIsolated(now);

    /// <summary>Handles reads that arrived together, each as if it had arrived alone.</summary>
    public void Read(ICaller caller, ReadConsistency consistency, ReadOnlySpan<Read> reads)
    {
        var hasLease = lease.IsValid;
        for (var i = 0; i < reads.Length; i++)
        {
            if (i % Queries.Prefetched == 0) _queries.Prefetch(reads[i..]);
            if (TryAnswer(caller, consistency, reads[i], hasLease) is { } answer) Answer(caller, answer);
        }
    }

    /// <summary>Handles a page of a scan, which waits for all writes that may be committed elsewhere.</summary>
    public void Scan(ICaller caller, ScanRequest scan)
    {
        if (_queries.Check(scan) is { } invalid) Refuse(caller, scan, ReadStatus.Invalid, invalid);
        else if (scan.Consistency == ReadConsistency.Stale) Answer(caller, scan);
        else if (!lease.IsValid) Refuse(caller, scan, ReadStatus.NotAlive);
        else if (log.Contiguous <= machine.Applied) Answer(caller, scan);
        else if (!waiting.TryAdd(caller, scan, log.Contiguous)) Refuse(caller, scan, ReadStatus.Busy);
    }

    /// <summary>Answers the requests whose writes have been applied.</summary>
    public void ServeWaiting()
    {
        if (!waiting.AnyUpTo(machine.Applied)) return;
        RefuseWaitingWithoutLease();
        while (waiting.AnyUpTo(machine.Applied))
        {
            var request = waiting.Take();
            if (request.Read is { } read) Answer(request.Caller, AnswerOf(request.Caller, read, age: 0));
            else if (request.Watch is { } watch) watches.BeginWaiting(request.Caller, watch);
            else Answer(request.Caller, request.Scan!);
        }
    }

    /// <summary>Sends the waiting requests to another replica if this one has no lease.</summary>
    public void RefuseWaitingWithoutLease()
    {
        if (!waiting.IsEmpty && !lease.IsValid) RefuseWaiting();
    }

    /// <summary>Gives up the read lease, and sends the waiting requests to another replica.</summary>
    public void EndLease()
    {
        lease.End();
        RefuseWaiting();
    }

    // Null if the read waits.
    private ReadAnswer? TryAnswer(ICaller caller, ReadConsistency consistency, Read read, bool hasLease)
    {
        if (_queries.Check(read) is { } invalid) return new ReadAnswer(read.Id, ReadStatus.Invalid, [], 0, invalid);
        if (consistency == ReadConsistency.Stale) return AnswerOf(caller, read, lease.Age);
        if (!hasLease)
        {
            // An age of zero would mean linearizable.
            return consistency == ReadConsistency.Available && AnswersAlone(context.Now)
                ? AnswerOf(caller, read, lease.Age is var age and not 0 ? age : 1)
                : new ReadAnswer(read.Id, ReadStatus.NotAlive, []);
        }

        var waitFor = Uid.Max(_queries.WaitsFor(read), log.UnexpectedTo);
        if (waitFor <= machine.Applied || context.HasBug(InjectedBugs.PendingReadsServed))
            return AnswerOf(caller, read, age: 0);
        return waiting.TryAdd(caller, read, waitFor) ? null : new ReadAnswer(read.Id, ReadStatus.Busy, []);
    }

    private void RefuseWaiting()
    {
        while (!waiting.IsEmpty)
        {
            var request = waiting.Take();
            if (request.Read is { } read) Answer(request.Caller, new ReadAnswer(read.Id, ReadStatus.NotAlive, []));
            else if (request.Watch is { } watch) watches.RefuseWaiting(request.Caller, watch);
            else Refuse(request.Caller, request.Scan!, ReadStatus.NotAlive);
        }
    }

    private ReadAnswer AnswerOf(ICaller caller, Read read, long age) =>
        _queries.Answer(caller.Share.Principal, read, age);

    private void Answer(ICaller caller, ReadAnswer answer) => context.Emit(new Effect.AnswerRead(caller, answer));

    private void Answer(ICaller caller, ScanRequest scan) =>
        context.Emit(new Effect.AnswerScan(caller, _queries.Answer(caller.Share.Principal, scan)));

    private void Refuse(ICaller caller, ScanRequest scan, ReadStatus status, string? text = null) =>
        context.Emit(new Effect.AnswerScan(caller, new ScanReply(scan.Id, status, [], default, Text: text)));
}
