using RecoverKV.Actors.Protocol.Reads;
using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol;

/// <summary>R5: answers reads and scans from memory. A linearizable read under the read lease waits for any write
/// to its keys that may already be committed elsewhere. Without the lease it also waits for the
/// <see cref="ReadIndex"/>. Not thread-safe.</summary>
internal sealed class ReadService(
    ProtocolContext context, ReplicaLog log, IStateMachine machine, ReadLease lease, ReadIndex index,
    Isolation isolation, BlockedReads waiting, WatchService watches)
{
    private readonly Queries _queries = machine.Queries;

    /// <summary>The memory of the reads that wait.</summary>
    public long WaitingBytes => waiting.Bytes;

    /// <summary>Whether reads of consistency <see cref="ReadConsistency.Available"/> are answered from whatever this
    /// replica has applied.</summary>
    public bool AnswersAlone(TimeSpan now) =>
        context.Options.ServesAlone && !lease.ServesAt(now) && isolation.IsIsolated(now);

    /// <summary>Handles reads that arrived together, each as if it had arrived alone.</summary>
    public void Read(ICaller caller, ReadConsistency consistency, ReadOnlySpan<Read> reads)
    {
        var serves = lease.Serves;
        for (var i = 0; i < reads.Length; i++)
        {
            if (i % Queries.Prefetched == 0) _queries.Prefetch(reads[i..]);
            if (TryAnswer(caller, consistency, reads[i], serves) is { } answer) Answer(caller, answer);
        }
    }

    /// <summary>Handles a page of a scan, which waits for all writes that may be committed elsewhere.</summary>
    public void Scan(ICaller caller, ScanRequest scan)
    {
        if (_queries.Check(scan) is { } invalid) Refuse(caller, scan, ReadStatus.Invalid, invalid);
        else if (scan.Consistency == ReadConsistency.Stale) Answer(caller, scan);
        else if (!lease.Serves) Refuse(caller, scan, ReadStatus.NotAlive);
        else if (PointOf(scan) is var point && point.IsReached(machine.Applied)) Answer(caller, scan);
        else if (!waiting.TryAdd(caller, scan, point)) Refuse(caller, scan, ReadStatus.Busy);
    }

    /// <summary>Answers the requests whose writes have been applied.</summary>
    public void ServeWaiting()
    {
        if (!waiting.AnyUpTo(machine.Applied)) return;
        if (!lease.Serves) RefuseWaiting();
        while (waiting.AnyUpTo(machine.Applied))
        {
            var request = waiting.Take();
            if (request.Read is { } read) Answer(request.Caller, AnswerOf(request.Caller, read, age: 0));
            else if (request.Watch is { } watch) watches.BeginWaiting(request.Caller, watch);
            else Answer(request.Caller, request.Scan!);
        }
    }

    /// <summary>The <see cref="ReadIndex"/> may have a reply.</summary>
    public void OnReadIndex()
    {
        index.RunWaiting();
        waiting.Resolve(index);
        ServeWaiting();
        index.Send();
    }

    /// <summary>Time has passed. Sends the waiting requests to another replica if this one no longer serves.</summary>
    public void Tick()
    {
        if (!waiting.IsEmpty && !lease.Serves) RefuseWaiting();
        OnReadIndex();
    }

    /// <summary>Gives up the read lease, and sends the waiting requests to another replica.</summary>
    public void EndLease()
    {
        lease.End();
        index.RunWaiting();
        RefuseWaiting();
    }

    private ReadPoint PointOf(ScanRequest scan) =>
        scan.IsUnconfirmed && log.IsInSync ? new ReadPoint(log.Contiguous) : index.PointFor(log.Contiguous);

    // Null if the read waits.
    private ReadAnswer? TryAnswer(ICaller caller, ReadConsistency consistency, Read read, bool serves)
    {
        if (_queries.Check(read) is { } invalid) return new ReadAnswer(read.Id, ReadStatus.Invalid, [], 0, invalid);
        if (consistency == ReadConsistency.Stale) return AnswerOf(caller, read, lease.Age);
        if (!serves)
        {
            // An age of zero would mean linearizable.
            return consistency == ReadConsistency.Available && AnswersAlone(context.Now)
                ? AnswerOf(caller, read, lease.Age is var age and not 0 ? age : 1)
                : new ReadAnswer(read.Id, ReadStatus.NotAlive, []);
        }

        var waitFor = index.PointFor(Uid.Max(_queries.WaitsFor(read), log.UnexpectedTo));
        if (waitFor.IsReached(machine.Applied)) return AnswerOf(caller, read, age: 0);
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

    private void Answer(ICaller caller, ScanRequest scan)
    {
        if (context.Pages.IsUsedUp && scan is { MaxItems: > PageBudget.SmallPage } or { History: not null })
        {
            Refuse(caller, scan, ReadStatus.Busy);
            return;
        }

        var page = _queries.Answer(caller.Share.Principal, scan);
        context.Pages.Add(page.Items.Count + (page.History is { } past ? past.Entries.Count + past.Changes.Count : 0));
        context.Emit(new Effect.AnswerScan(caller, page, scan.History is null ? null : scan));
    }

    private void Refuse(ICaller caller, ScanRequest scan, ReadStatus status, string? text = null) =>
        context.Emit(new Effect.AnswerScan(caller, new ScanReply(scan.Id, status, [], default, Text: text)));
}
