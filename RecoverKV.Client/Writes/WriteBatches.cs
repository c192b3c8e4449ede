using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Writes;

// Collects waiting writes into messages, and sends them. A thread that finds something to send while no other one is
// sending goes on until nothing is left; the others only add to the queues.
internal sealed partial class WritePipeline
{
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

        return forwarded is null ? null : new ForwardedWrites(forwarded, message.AppliedBy);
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
            var message = Collect(now);
            _awaitsResults = _window.Out > 0 || _again.Count > 0;
            if (message is not null) return message;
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
        // A caller may choose any session, so a result does not show whose write it belongs to.
        var appliedBy = _callerNumbered.Count == 0 ? _map.LocalNode?.NameIfReporting : null;
        return new Message(sequencer, writes, table.View.Cluster, appliedBy);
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
    private sealed record Message(NodeRoute To, List<PendingWrite> Writes, Guid Cluster, string? AppliedBy);
}
