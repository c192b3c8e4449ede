using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Writes;

/// <summary>
/// R9: takes writes from any thread, numbers them within a session, sends them gathered to the sequencer, sends them
/// again under the same number until they are answered, and tells their callers how they ended. Thread-safe.
/// </summary>
/// <remarks>WriteBatches.cs sends the writes, and WriteAnswers.cs handles their responses.</remarks>
internal sealed partial class WritePipeline
{
    private readonly Lock _gate = new();
    private readonly ClusterMap _map;
    private readonly Action<NodeRoute, IClientMessage> _send;
    private readonly Func<long> _clock;
    private readonly Random _random;

    /// <summary>Calls without a number, in their order.</summary>
    private readonly WaitingWrites _waiting = new();

    /// <summary>Numbered writes to send again.</summary>
    private readonly Queue<PendingWrite> _again = new();

    /// <summary>Sessions with open writes, and the current one, by id.</summary>
    private readonly Dictionary<long, SessionWindow> _sessions = [];

    private readonly InFlightBatches _inFlight = new();
    private readonly ByteWindow _window = new();
    private readonly BatchCoalescer _coalescer;

    /// <summary>New writes get numbers of this one; null until it is open.</summary>
    private SessionWindow? _session;

    /// <summary>The request that opens a session.</summary>
    private PendingWrite? _opening;

    /// <summary>The session that was current when the pipeline was closed.</summary>
    private SessionWindow? _closedSession;

    /// <summary>Completes with the response to <see cref="ReleaseResults"/>.</summary>
    private TaskCompletionSource? _released;

    private long _lastOrder;
    private long _pauseUntil;
    private int _refusals;
    private bool _sending;
    private string? _closed;

    internal WritePipeline(
        ClusterMap map, Action<NodeRoute, IClientMessage> send, Func<long> clock, Random random,
        Action<IThreadPoolWorkItem> later)
    {
        _coalescer = new BatchCoalescer(_gate, () => _waiting.Count, Send, later);
        _map = map;
        _send = send;
        _clock = clock;
        _random = random;
    }

    internal Task<WriteResult> Submit(
        WriteOperation[] operations, bool returnPrevious, int bytes, long deadline,
        CancellationToken cancellation, Command? command = null,
        Func<WriteResult, Task<WriteResult>>? fillPrevious = null, CallerNumber? callerNumber = null)
    {
        ObjectDisposedException.ThrowIf(Volatile.Read(ref _closed) is not null, typeof(RecoverKvClient));
        var write = new PendingWrite(operations, bytes, deadline)
        {
            ReturnPrevious = returnPrevious,
            Command = command,
            FillPrevious = fillPrevious,
            CallerNumber = callerNumber,
        };
        write.CancelWith(cancellation);
        lock (_gate)
        {
            if (_closed is { } closed)
            {
                write.GiveUp(closed);
                return write.Task;
            }

            write.Order = ++_lastOrder;
            _waiting.Add(write);
        }

        Send();
        return write.Task;
    }

    /// <summary>The view changed: what another node got goes to the sequencer now.</summary>
    internal void Reroute(RouteTable table)
    {
        lock (_gate)
        {
            if (table.Sequencer is not null)
            {
                foreach (var write in AllOpen())
                {
                    if (write.SentTo == table.Sequencer) continue;
                    _inFlight.Land(write.InFlightBatch);
                    SendAgain(write);
                }
            }
        }

        Send();
    }

    /// <summary>Ends the pause after a refusal.</summary>
    internal void Resume()
    {
        lock (_gate) (_pauseUntil, _refusals) = (0, 0);
        Send();
    }

    /// <summary>Whether nothing waits for a sweep. A batch whose writes were all sent again still does, because it
    /// holds back later writes until a sweep ends it.</summary>
    internal bool IsIdle
    {
        get
        {
            lock (_gate)
                return _waiting.Count == 0 && _inFlight.Calls == 0 && _clock() >= _pauseUntil && !AllOpen().Any();
        }
    }

    /// <summary>Ends calls past their deadline, and sends again what is lost.</summary>
    internal void Sweep(long now)
    {
        lock (_gate)
        {
            _inFlight.Sweep(now);
            if (_map.Replaced is { } replaced) EndAll(replaced);
            while (_waiting.First is { } write && (write.Deadline <= now || write.Task.IsCompleted))
            {
                _waiting.Take();
                write.GiveUp(_map.Explain(_map.Table?.Sequencer is null ? "the cluster has no sequencer (leader)."
                    : _whyRefused is { } why ? $"{why}."
                    : "the sequencer did not accept it in time."));
            }

            foreach (var write in AllOpen().ToList()) SweepOpen(write, now);
            if (_opening is not null && _waiting.Count == 0) _opening = null;
        }

        Send();
    }

    /// <summary>Ends every open call; later ones fail.</summary>
    internal void Close(string reason)
    {
        lock (_gate)
        {
            _closed ??= reason;
            _closedSession ??= _session;
            EndAll(reason);
        }
    }

    /// <summary>After <see cref="Close"/>: asks the sequencer once to drop the results that the session has stored.
    /// Returns a task that completes if it responds, or null if nothing was sent.</summary>
    internal Task? ReleaseResults()
    {
        if (_map.Table is not { Sequencer: { IsThere: true } sequencer } table) return null;
        WriteRequest request;
        lock (_gate)
        {
            if (_closedSession is not { Next: > 1 and var next } session) return null;
            request = WriteRequestCodec.Create(session.Id, next, lowWater: next + 1, []);
            _released = new TaskCompletionSource();
        }

        _send(sequencer, new WriteBatch([request], table.View.Cluster));
        return _released.Task;
    }

    private void EndAll(string reason)
    {
        while (_waiting.Take() is { } write) write.GiveUp(reason);
        foreach (var write in AllOpen())
        {
            NotUnderWay(write);
            write.GiveUp(reason);
        }

        _sessions.Clear();
        _callerNumbered.Clear();
        _again.Clear();
        _session = null;
        // Nobody has its task.
        _ = _opening?.Task.Exception;
        _opening = null;
    }

    private IEnumerable<PendingWrite> AllOpen()
    {
        foreach (var session in _sessions.Values)
        {
            foreach (var write in session.Open) yield return write;
        }

        foreach (var write in _callerNumbered.Values) yield return write;
        if (_opening is not null) yield return _opening;
    }

    private void SweepOpen(PendingWrite write, long now)
    {
        if (write.Deadline <= now)
        {
            // From the next request on the low-water mark is beyond it, and no copy that comes later is executed.
            Release(write);
            write.GiveUp(_whyRefused is { } why ? $"{why}." : _map.Explain("no response arrived in time."));
        }
        else if (!write.Queued && write.SentTo is { } node)
        {
            if (node.Suspected) _map.WantView();
            var waited = now - write.SentAt;
            if (write.Losses != node.Losses)
            {
                // Into the void it is not sent: a question goes first.
                if (node.IsThere) SendAgain(write);
            }
            else if (waited >= Timing.WriteRetry + Timing.Crossing(_window.Out))
            {
                // It may be on its way, or wait for its commit: a second copy would only make that longer. A question
                // that goes behind it tells whether it has arrived.
                node.Doubt();
                _map.WantView();
                if (node.LastHeard <= write.SentAt) node.Suspect();
                else if (node.HasGot(write.SentAt)) SendAgainIfOverdue(write, node, waited);
            }
        }
    }

    private void SendAgainIfOverdue(PendingWrite write, NodeRoute node, long waited)
    {
        var hasTimedOut = waited >= Timeout(write, node);
        if (hasTimedOut) write.Timeouts++;
        if (hasTimedOut || node.ViewChangedAfter(write.SentAt)) SendAgain(write);
    }

    /// <summary>How long a node may keep a write that it has got, before it is taken for lost there.</summary>
    private static long Timeout(PendingWrite write, NodeRoute node) =>
        Math.Max(Timing.MaxWriteRetry, Timing.WriteRetryTrips * node.RoundTrip) << Math.Min(write.Timeouts, 3);

    private void SendAgain(PendingWrite write)
    {
        if (write.Queued) return;
        NotUnderWay(write);
        write.Queued = true;
        _again.Enqueue(write);
    }

    private void NotUnderWay(PendingWrite write)
    {
        if (!write.UnderWay) return;
        write.UnderWay = false;
        _window.Land(write.Bytes);
    }

    /// <summary>Takes a numbered write out of its session's window.</summary>
    private void Release(PendingWrite write)
    {
        NotUnderWay(write);
        if (write == _opening)
        {
            _opening = null;
            return;
        }

        _inFlight.Land(write.InFlightBatch);
        if (write.CallerNumber is { } own)
        {
            _callerNumbered.Remove((own.Session, own.Number));
            return;
        }

        var session = write.Session!;
        session.Remove(write);
        if (session.IsEmpty && session != _session) _sessions.Remove(session.Id);
    }
}
