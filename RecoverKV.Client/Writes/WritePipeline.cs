using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Writes;

/// <summary>
/// R9: takes writes from any thread, numbers them within a session, sends them gathered to the sequencer, sends them
/// again under the same number until they are answered, and tells their callers how they ended. Thread-safe.
/// </summary>
/// <remarks>
/// Whoever finds something to send and nobody sending sends, until nothing is left; others add to the queues meanwhile.
/// Answers are in WriteAnswers.cs.
/// </remarks>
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

    private void Send()
    {
        lock (_gate)
        {
            if (_sending || _coalescer.Holds) return;
            _sending = true;
        }

        try
        {
            while (Gather() is { } message)
                if (Encode(message) is { } encoded) _send(message.To, encoded);
        }
        catch
        {
            lock (_gate) _sending = false;
            throw;
        }
    }

    /// <summary>A batch for each run of one writer's writes; null if all calls have ended.</summary>
    private IClientMessage? Encode(Message message)
    {
        var (writes, requests) = (message.Writes, new List<WriteRequest>());
        List<Forwarded>? forwarded = null;
        for (var i = 0; i < writes.Count; i++)
        {
            var write = writes[i];
            if (write.Encode() is { } request) requests.Add(request);
            else Forget(write);
            if (requests.Count == 0 || (i + 1 < writes.Count && writes[i + 1].Writer == write.Writer)) continue;
            var batch = new WriteBatch(requests, message.Cluster);
            // A client has either its own writer or forwarded ones.
            if (write.Writer.Principal is not { } principal) return batch;
            (forwarded ??= []).Add(new Forwarded(principal, batch));
            requests = [];
        }

        return forwarded is null ? null : new ForwardedWrites(forwarded);
    }

    // Its call ended before anything of it was sent.
    private void Forget(PendingWrite write)
    {
        lock (_gate)
        {
            if (IsOpen(write)) Release(write);
        }
    }

    /// <summary>The next message, or null, which also ends the sending.</summary>
    private Message? Gather()
    {
        lock (_gate)
        {
            var now = _clock();
            if (Collect(now) is { } message) return message;
            _sending = false;
            return null;
        }
    }

    private Message? Collect(long now)
    {
        var ready = _again.Count + _waiting.Count;
        if (now < _pauseUntil || ready == 0 || !_inFlight.MayDepart(ready)) return null;
        if (_map.Table is not { Sequencer: { IsThere: true } sequencer } table)
        {
            _map.WantView();
            return null;
        }

        // All that wait: each message costs every replica a write to its disk, and three messages between nodes.
        var writes = new List<PendingWrite>(Math.Min(ready, Timing.MessageCalls));
        var room = table.MessageBytes;
        while (_window.HasRoom && _again.TryPeek(out var write) && Fits(write, writes.Count, room))
        {
            _again.Dequeue();
            write.Queued = false;
            if (!IsOpen(write)) continue;
            if (write.Session is not null && write.Session != write.Writer.Session && !write.MaybeTaken)
            {
                // Its session is gone, and no copy of it is left: the next session takes it.
                BackToWaiting(write);
                continue;
            }

            Depart(write, writes);
            room -= write.Bytes;
        }

        // A writer whose next write does not fit keeps its turn, and so begins the next message.
        for (var turns = _waiting.Writers.Count; turns > 0 && CollectWaiting(_waiting.Next, writes, ref room); turns--)
            _waiting.EndTurn();
        if (writes.Count == 0) return null;
        var flight = _inFlight.Depart(now, writes.Count);
        foreach (var write in writes) write.Sent(sequencer, flight, now);
        return new Message(sequencer, writes, table.View.Cluster);
    }

    /// <summary>Adds a writer's writes to a message. Returns false if not even one fits.</summary>
    private bool CollectWaiting(Writer writer, List<PendingWrite> writes, ref int room)
    {
        var before = writes.Count;
        while (writer.First is { } write)
        {
            if (!_window.HasRoom || !Fits(write, writes.Count, room)) return writes.Count > before;
            if (write.Task.IsCompleted)
            {
                _waiting.Take(writer);
                continue;
            }

            if (write.CallerNumber is { } own)
            {
                _waiting.Take(writer);
                if (!TryOpen(write, own)) continue;
            }
            else if (writer.Session is { IsFull: false } session)
            {
                _waiting.Take(writer);
                session.Add(write);
            }
            else
            {
                if (writer is { Session: null, Opening: null }) OpenSession(writer, writes, ref room);
                break;
            }

            Depart(write, writes);
            room -= write.Bytes;
        }

        return true;
    }

    private void OpenSession(Writer writer, List<PendingWrite> writes, ref int room)
    {
        var number = _random.NextInt64(1, long.MaxValue);
        writer.Opening = new PendingWrite([], 0, long.MaxValue) { Writer = writer, Number = number };
        _opening.Add(writer);
        Depart(writer.Opening, writes);
        room -= ForwardingCodec.Overhead;
    }

    private void Depart(PendingWrite write, List<PendingWrite> with)
    {
        with.Add(write);
        write.UnderWay = true;
        _window.Depart(write.Bytes);
    }

    private bool IsOpen(PendingWrite write) =>
        write == write.Writer.Opening || write.Session is { } session && session.Find(write.Number) == write
        || write.CallerNumber is { } own
        && _callerNumbered.GetValueOrDefault((write.Writer, own.Session, own.Number)) == write;

    private void BackToWaiting(PendingWrite write)
    {
        Release(write);
        write.LeaveSession();
        if (!write.Task.IsCompleted) _waiting.AddBack(write);
    }

    private static bool Fits(PendingWrite write, int count, int room) =>
        count == 0 || count < Timing.MessageCalls && write.Bytes <= room;

    /// <summary>What to send where.</summary>
    private sealed record Message(NodeRoute To, List<PendingWrite> Writes, Guid Cluster);
}
