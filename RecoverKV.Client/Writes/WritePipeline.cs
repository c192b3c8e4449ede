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

    // The writer of a client that is no forwarder, and those of a forwarder.
    private readonly Writer _own = new(null);
    private readonly Dictionary<Principal, Writer> _forwarded = [];

    /// <summary>The writers whose sessions are being opened.</summary>
    private readonly HashSet<Writer> _opening = [];

    private long _forgetAt;
    private long _lastOrder;
    private long _pauseUntil;
    private int _refusals;
    private bool _sending;
    private volatile bool _awaitsResults;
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
        Func<WriteResult, Task<WriteResult>>? fillPrevious = null, CallerNumber? callerNumber = null,
        Principal? principal = null)
    {
        ObjectDisposedException.ThrowIf(Volatile.Read(ref _closed) is not null, typeof(RecoverKvClient));
        if (principal is not null) bytes += ForwardingCodec.Overhead;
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

            (write.Order, write.Writer) = (++_lastOrder, WriterOf(principal));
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
                    if (write.SentTo != table.Sequencer) SendAgain(write);
                }
            }
        }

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

    /// <summary>Whether a write may have been sent and not answered.</summary>
    internal bool AwaitsResults => _awaitsResults;

    /// <summary>Ends calls past their deadline, and sends again what is lost.</summary>
    internal void Sweep(long now)
    {
        lock (_gate)
        {
            _inFlight.Sweep(now);
            if (_map.Replaced is { } replaced) EndAll(replaced);
            foreach (var writer in _waiting.Writers) SweepWaiting(writer, now);
            foreach (var write in AllOpen().ToList()) SweepOpen(write, now);
            foreach (var writer in _opening)
                if (writer.First is null) EndOpening(writer);
            if (now >= _forgetAt) ForgetUnusedWriters(now);
        }

        Send();
    }

    /// <summary>Ends every open call; later ones fail.</summary>
    internal void Close(string reason)
    {
        lock (_gate)
        {
            _closed ??= reason;
            EndAll(reason);
        }
    }

    private Writer WriterOf(Principal? principal)
    {
        if (principal is null) return _own;
        if (!_forwarded.TryGetValue(principal, out var writer)) _forwarded[principal] = writer = new Writer(principal);
        writer.UsedAt = _clock();
        return writer;
    }

    // No write has a deadline that is as long as the time after which its writer is forgotten.
    private void ForgetUnusedWriters(long now)
    {
        _forgetAt = now + Timing.UnusedSession;
        foreach (var (principal, writer) in _forwarded)
        {
            if (now - writer.UsedAt < Timing.UnusedSession) continue;
            _forwarded.Remove(principal);
            if (writer.Session is { } session) _sessions.Remove(session.Id);
        }
    }

    private void SweepWaiting(Writer writer, long now)
    {
        while (writer.First is { } write && (write.Deadline <= now || write.Task.IsCompleted))
        {
            _waiting.Take(writer);
            write.GiveUp(_map.Explain(_map.Table?.Sequencer is null ? "the cluster has no sequencer (leader)."
                : _whyRefused is { } why ? $"{why}."
                : "the sequencer did not accept it in time."));
        }
    }

    private void EndOpening(Writer writer)
    {
        writer.Opening = null;
        _opening.Remove(writer);
    }

    private void EndAll(string reason)
    {
        foreach (var writer in _waiting.Writers)
            while (_waiting.Take(writer) is { } write) write.GiveUp(reason);
        foreach (var write in AllOpen())
        {
            NotUnderWay(write);
            write.GiveUp(reason);
        }

        _sessions.Clear();
        _callerNumbered.Clear();
        _again.Clear();
        _own.Session = null;
        _forwarded.Clear();
        foreach (var writer in _opening)
        {
            // Nobody has its task.
            _ = writer.Opening!.Task.Exception;
            EndOpening(writer);
        }
    }

    private IEnumerable<PendingWrite> AllOpen()
    {
        foreach (var session in _sessions.Values)
        {
            if (session.IsEmpty) continue;
            foreach (var write in session.Open) yield return write;
        }

        foreach (var write in _callerNumbered.Values) yield return write;
        foreach (var writer in _opening) yield return writer.Opening!;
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
        if (write == write.Writer.Opening)
        {
            EndOpening(write.Writer);
            return;
        }

        _inFlight.Land(write.InFlightBatch);
        if (write.CallerNumber is { } own)
        {
            _callerNumbered.Remove((write.Writer, own.Session, own.Number));
            return;
        }

        var session = write.Session!;
        session.Remove(write);
        if (session.IsEmpty && session != write.Writer.Session) _sessions.Remove(session.Id);
    }
}
