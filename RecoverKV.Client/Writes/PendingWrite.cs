using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Threading;

namespace RecoverKV.Client.Writes;

/// <summary>A write without an answer, and what is known of its copies.</summary>
/// <param name="operations">What it does; empty with a command, and for the request that opens a session.</param>
/// <param name="bytes">Its size, roughly.</param>
/// <param name="deadline">When the call ends without an answer.</param>
internal sealed class PendingWrite(WriteOperation[] operations, int bytes, long deadline)
    : TaskCompletionSource<WriteResult>(TaskCreationOptions.RunContinuationsAsynchronously)
{
    private CancellationTokenRegistration _registration;

    // Its wire form, made once it has a number.
    private WriteRequest? _request;
    private bool _copyOut;
    private bool _unsure;

    /// <summary>Its place among the calls of this client.</summary>
    internal long Order { get; set; }

    internal WriteOperation[] Operations { get; } = operations;

    /// <summary>What it does instead of operations; null if it has such.</summary>
    internal Command? Command { get; init; }

    /// <summary>Whether the caller wants the versions before the write.</summary>
    internal bool ReturnPrevious { get; set; }

    /// <summary>Completes a result whose previous versions were omitted, or null to return it as it is.</summary>
    internal Func<WriteResult, Task<WriteResult>>? FillPrevious { get; init; }

    /// <summary>Whether it asks for the previous versions only by default, and reads nothing else. A user who may write
    /// but not read its keys can then make it without them.</summary>
    internal bool MayOmitPrevious => ReturnPrevious && FillPrevious is not null && Array.TrueForAll(
        Operations, static o => o is { Kind: OperationKind.Put or OperationKind.Delete, ExpectedUid: null });

    /// <summary>The session and number that the caller chose, or null if the pipeline numbers the write.</summary>
    internal CallerNumber? CallerNumber { get; init; }

    internal int Bytes { get; } = bytes;

    internal long Deadline { get; } = deadline;

    /// <summary>The session that numbered it; null while it waits for a number.</summary>
    internal SessionWindow? Session { get; set; }

    internal long Number { get; set; }

    /// <summary>Whether it stands in the queue of those to be sent again.</summary>
    internal bool Queued { get; set; }

    internal NodeRoute? SentTo { get; private set; }

    internal long SentAt { get; private set; }

    /// <summary>How often a node received it and did not respond in time.</summary>
    internal int Timeouts { get; set; }

    /// <summary>How often connections of that node had broken then.</summary>
    internal int Losses { get; private set; }

    /// <summary>Whether its bytes count as under way.</summary>
    internal bool UnderWay { get; set; }

    internal InFlightBatch? InFlightBatch { get; private set; }

    /// <summary>Whether some copy may have reached the log, or may still reach it.</summary>
    internal bool MaybeTaken => _copyOut || _unsure;

    /// <summary>Whether there never was a doubt about more than one copy: if the last one was refused for good, no
    /// copy was executed.</summary>
    internal bool IsSureOfCopies => !_unsure;

    internal void Sent(NodeRoute to, InFlightBatch flight, long now)
    {
        // A second copy while the first is out: from now on no single refusal can tell that neither was taken.
        if (_copyOut) _unsure = true;
        _copyOut = true;
        SentTo = to;
        SentAt = now;
        Losses = to.Losses;
        InFlightBatch = flight;
    }

    /// <summary>The node says that it did not take the copy (Busy, OtherStore).</summary>
    internal void NotTaken()
    {
        if (!_unsure) _copyOut = false;
    }

    /// <summary>The node may have taken the copy and lost sight of it (NotSequencer).</summary>
    internal void LostSight() => _unsure = true;

    /// <summary>R9: no copy of it was or will be executed under its session; it may join another.</summary>
    internal void LeaveSession()
    {
        Session = null;
        _request = null;
        SentTo = null;
        _copyOut = false;
    }

    /// <summary>Ends the wait, not the write. Before any other thread knows of it: an answer could end it unseen
    /// otherwise, and the registration would stay for as long as the token lives.</summary>
    internal void CancelWith(CancellationToken cancellation)
    {
        if (cancellation.CanBeCanceled)
        {
            _registration = cancellation.UnsafeRegister(
                static (write, token) => ((PendingWrite)write!).Cancel(token), this);
        }
    }

    private void Cancel(CancellationToken token)
    {
        lock (this) TrySetCanceled(token);
    }

    /// <summary>Its wire form, a copy of what its caller has; null if the call has ended, for then that is its caller's
    /// again. No call ends while it is read.</summary>
    /// <param name="lowWater">R9: that of its session.</param>
    internal WriteRequest? Encode(long lowWater)
    {
        if (_request is { } made) return made;
        lock (this)
        {
            if (Task.IsCompleted) return null;
            try
            {
                // A caller may send any of its numbers again, so its session has no low-water mark.
                return _request = CallerNumber is { } own
                    ? WriteRequestCodec.Create(own.Session, own.Number, 0, Operations, ReturnPrevious, Command)
                    : WriteRequestCodec.Create(Session?.Id ?? 0, Number, lowWater, Operations, ReturnPrevious, Command);
            }
#pragma warning disable CA1031 // Memory that cannot be read concerns who gave it, and no other call.
            catch (Exception e)
#pragma warning restore CA1031
            {
                TrySetException(e);
                return null;
            }
        }
    }

    internal void End(WriteResult result)
    {
        _registration.Unregister();
        if (FillPrevious is not null && !ReturnPrevious)
        {
            TrySetResult(result with { PreviousOmitted = true });
            return;
        }

        if (!result.PreviousOmitted || FillPrevious is null || Task.IsCompleted)
        {
            TrySetResult(result);
            return;
        }

        var filled = FillPrevious(result);
        filled.OnCompleted(() => TrySetFromTask(filled));
    }

    internal void Fail(RecoverKvException failure)
    {
        _registration.Unregister();
        lock (this) TrySetException(failure);
    }

    /// <summary>Ends the call without an answer, by what is known of its copies.</summary>
    internal void GiveUp(string reason) => Fail(WriteFailures.Unanswered(MaybeTaken, reason));
}
