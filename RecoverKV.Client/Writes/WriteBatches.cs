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
            {
                var requests = new List<WriteRequest>(message.Writes.Count);
                foreach (var write in message.Writes)
                {
                    if (write.Encode(message.LowWater) is { } request) requests.Add(request);
                    else Forget(write);
                }

                if (requests.Count > 0) _send(message.To, new WriteBatch(requests, message.Cluster));
            }
        }
        catch
        {
            lock (_gate) _sending = false;
            throw;
        }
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
            if (write.Session is not null && write.Session != _session && !write.MaybeTaken)
            {
                // Its session is gone, and no copy of it is left: the next session takes it.
                BackToWaiting(write);
                continue;
            }

            Depart(write, writes);
            room -= write.Bytes;
        }

        CollectWaiting(writes, room);
        if (writes.Count == 0) return null;
        var flight = _inFlight.Depart(now, writes.Count);
        foreach (var write in writes) write.Sent(sequencer, flight, now);
        return new Message(sequencer, writes, _session?.LowWater ?? 0, table.View.Cluster);
    }

    private void CollectWaiting(List<PendingWrite> writes, int room)
    {
        while (_window.HasRoom && _waiting.First is { } write && Fits(write, writes.Count, room))
        {
            if (write.Task.IsCompleted)
            {
                _waiting.Take();
                continue;
            }

            if (write.CallerNumber is { } own)
            {
                _waiting.Take();
                if (!TryOpen(write, own)) continue;
                Depart(write, writes);
                room -= write.Bytes;
                continue;
            }

            if (_session is null)
            {
                if (_opening is not null) return;
                _opening = new PendingWrite([], 0, long.MaxValue) { Number = _random.NextInt64(1, long.MaxValue) };
                Depart(_opening, writes);
                return;
            }

            if (_session.IsFull) return;
            _waiting.Take();
            _session.Add(write);
            Depart(write, writes);
            room -= write.Bytes;
        }
    }

    private void Depart(PendingWrite write, List<PendingWrite> with)
    {
        with.Add(write);
        write.UnderWay = true;
        _window.Depart(write.Bytes);
    }

    private bool IsOpen(PendingWrite write) =>
        write == _opening || write.Session is { } session && session.Find(write.Number) == write
        || write.CallerNumber is { } own && _callerNumbered.GetValueOrDefault((own.Session, own.Number)) == write;

    private void BackToWaiting(PendingWrite write)
    {
        Release(write);
        write.LeaveSession();
        if (!write.Task.IsCompleted) _waiting.AddBack(write);
    }

    private static bool Fits(PendingWrite write, int count, int room) =>
        count == 0 || count < Timing.MessageCalls && write.Bytes <= room;

    /// <summary>What to send where. Only writes without a wire form yet get the low-water mark.</summary>
    private sealed record Message(NodeRoute To, List<PendingWrite> Writes, long LowWater, Guid Cluster);
}
