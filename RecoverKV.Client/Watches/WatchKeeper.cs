using System.Runtime.CompilerServices;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Threading;

namespace RecoverKV.Client.Watches;

/// <summary>
/// Has each watch told by one node, and goes on at another one where that leaves off: from the first revision on that
/// the application was not told completely, so that it misses and repeats nothing. Thread-safe.
/// </summary>
/// <remarks>Whoever finds something to send and nobody sending sends, until nothing is left. What nodes tell is in
/// WatchAnswers.cs.</remarks>
internal sealed partial class WatchKeeper
{
    private readonly Lock _gate = new();
    private readonly ClusterMap _map;
    private readonly Action<NodeRoute, IClientMessage> _send;
    private readonly Func<long> _clock;
    private readonly Random _random;
    private readonly EventLoop _loop;
    private readonly HashSet<OpenWatch> _open = [];

    /// <summary>Those that a node tells, by their ids there.</summary>
    private readonly Dictionary<long, OpenWatch> _told = [];

    private readonly Dictionary<NodeRoute, WatchStream> _streams = [];

    /// <summary>Those that a node still has to begin, or has to be found for. Only these are looked after one by
    /// one.</summary>
    private readonly HashSet<OpenWatch> _beginning = [];

    private readonly Queue<(NodeRoute To, IClientMessage Message)> _outgoing = new();
    private long _lastId;

    /// <summary>Not all clients begin with the same node.</summary>
    private uint? _turn;

    private bool _sending;
    private string? _closed;

    internal WatchKeeper(
        ClusterMap map, Action<NodeRoute, IClientMessage> send, Func<long> clock, Random random, EventLoop loop) =>
        (_map, _send, _clock, _random, _loop) = (map, send, clock, random, loop);

    /// <summary>Begins a watch, and ends it with the enumeration.</summary>
    internal IAsyncEnumerable<WatchEvent> EventsAsync(
        KeyRange range, WatchOptions options, CancellationToken cancellation) =>
        new BatchedEnumerable<WatchEvent>(BatchesAsync(range, options, cancellation), cancellation);

    private async IAsyncEnumerable<WatchEvent[]> BatchesAsync(
        KeyRange range, WatchOptions options, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var watch = Open(range, options);
        try
        {
            while (await _loop.ResumeAfterAsync(watch.Batches.WaitToReadAsync(cancellation).AsTask())
                .ConfigureAwait(false))
            {
                while (Take(watch) is { } events) yield return events;
            }
        }
        finally
        {
            Close(watch);
        }
    }

    /// <summary>Begins a watch.</summary>
    internal OpenWatch Open(KeyRange range, WatchOptions options)
    {
        var watch = new OpenWatch(range, options);
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_closed is not null, typeof(RecoverKvClient));
            _open.Add(watch);
            Begin(watch, _clock());
        }

        Send();
        return watch;
    }

    /// <summary>Takes what waits longest for the application; null if nothing does.</summary>
    internal WatchEvent[]? Take(OpenWatch watch)
    {
        if (!watch.Batches.TryRead(out var batch)) return null;
        lock (_gate)
        {
            watch.Taken(batch);
            // It may have ended meanwhile.
            if (watch is { IsHeld: true, IsEmpty: true } && _open.Contains(watch))
            {
                watch.IsHeld = false;
                Begin(watch, _clock());
            }
        }

        Send();
        return batch.Events;
    }

    /// <summary>The application wants no more.</summary>
    internal void Close(OpenWatch watch)
    {
        lock (_gate)
        {
            if (!_open.Remove(watch)) return;
            Cancel(watch);
        }

        Send();
    }

    /// <summary>The connection to a node broke, and its watches with it.</summary>
    internal void Lost(NodeRoute route)
    {
        lock (_gate) LeaveAll(route);
        Send();
    }

    /// <summary>Ends the pauses of refused watches.</summary>
    internal void Resume(long now)
    {
        lock (_gate)
        {
            foreach (var watch in _beginning.Where(watch => watch.Node is null).ToList()) Begin(watch, now);
        }

        Send();
    }

    private void LeaveAll(NodeRoute route)
    {
        if (!_streams.TryGetValue(route, out var stream)) return;
        foreach (var watch in stream.Watches.ToList()) GoOn(watch);
    }

    /// <summary>Whether nothing waits for a sweep.</summary>
    internal bool IsIdle
    {
        get
        {
            lock (_gate) return _open.Count == 0;
        }
    }

    /// <summary>Leaves nodes that are silent, and asks for what pauses.</summary>
    internal void Sweep(long now)
    {
        lock (_gate)
        {
            if (_map.Replaced is { } why) EndAll(why);
            foreach (var stream in _streams.Values.Where(t => t.HasFailed(now)).ToList())
                foreach (var watch in stream.Watches.ToList()) GoElsewhere(watch);
            foreach (var watch in _beginning.ToList())
            {
                if (watch.Node is { } node) LeaveIfOverdue(watch, node, now);
                else if (now >= watch.PausedUntil) Begin(watch, now);
            }
        }

        Send();
    }

    /// <summary>Moves a watch that its node has not begun, after a timeout or when the view has changed.</summary>
    private void LeaveIfOverdue(OpenWatch watch, NodeRoute node, long now)
    {
        var waited = now - watch.AskedAt;
        if (waited < Timing.ReadRetry) return;
        _map.WantView();
        var hasTimedOut = waited >= Timing.WatchBegin << Math.Min(watch.Timeouts, 3);
        if (hasTimedOut) watch.Timeouts++;
        if (hasTimedOut || node.ViewChangedAfter(watch.AskedAt)) GoElsewhere(watch);
    }

    /// <summary>Ends every watch.</summary>
    internal void Close(string reason)
    {
        lock (_gate)
        {
            _closed ??= reason;
            EndAll(reason);
        }
    }

    private void EndAll(string reason)
    {
        foreach (var watch in _open) End(watch, new NotDoneException($"The watch ended: {reason}"));
    }

    // If its node is only slow, it should not go on for nobody.
    private void GoElsewhere(OpenWatch watch)
    {
        Cancel(watch);
        GoOn(watch);
    }

    /// <summary>Another node has to go on with it, after a pause if every node has had its turn.</summary>
    private void GoOn(OpenWatch watch, bool pause = false)
    {
        var now = _clock();
        Leave(watch);
        watch.Failures++;
        _map.WantView();
        _beginning.Add(watch);
        if (pause || watch.Failures % _map.Table!.Called.Length == 0)
            watch.PausedUntil = now + Timing.BackoffAfter(watch.Failures, _random);
        else
            Begin(watch, now);
    }

    /// <summary>Asks a node to tell it, if one may.</summary>
    private void Begin(OpenWatch watch, long now)
    {
        _beginning.Add(watch);
        var table = _map.Table ?? throw new InvalidOperationException("The client has no cluster view yet.");
        if (InTurn(table, watch.Left, now) is not { } node)
        {
            watch.ReportCurrentAt(WatchOptions.NotServed);
            _map.WantView();
            return;
        }

        (watch.Node, watch.Id, watch.AskedAt) = (node, ++_lastId, now);
        _told.Add(watch.Id, watch);
        if (!_streams.TryGetValue(node, out var stream)) _streams.Add(node, stream = new WatchStream(node, now));
        stream.Watches.Add(watch);
        _outgoing.Enqueue((node, watch.Request(table.View.Cluster)));
    }

    /// <summary>Each node in its turn, of those that may answer; the last one only if there is no other.</summary>
    private NodeRoute? InTurn(RouteTable table, NodeRoute? last, long now)
    {
        var nodes = table.Readers(ReadConsistency.Linearizable, now, last);
        var turn = (_turn ?? (uint)_random.Next()) + 1;
        _turn = turn;
        for (var i = 0u; i < nodes.Length; i++)
        {
            var node = nodes[(turn + i) % nodes.Length];
            if (node != last && node.AnswersReads(now)) return node;
        }

        return last is not null && nodes.Contains(last) && last.AnswersReads(now) ? last : null;
    }

    private void Cancel(OpenWatch watch)
    {
        if (watch.Node is { } node) _outgoing.Enqueue((node, new CancelWatch(watch.Id)));
        Leave(watch);
    }

    private void Leave(OpenWatch watch)
    {
        _beginning.Remove(watch);
        _told.Remove(watch.Id);
        if (watch.Node is { } node)
        {
            _streams[node].Watches.Remove(watch);
            if (_streams[node].Watches.Count == 0) _streams.Remove(node);
            watch.Left = node;
        }

        watch.Forget();
    }

    private void End(OpenWatch watch, RecoverKvException why)
    {
        _open.Remove(watch);
        Leave(watch);
        watch.End(why);
    }

    private void Send()
    {
        lock (_gate)
        {
            if (_sending) return;
            _sending = true;
        }

        try
        {
            while (Next() is var (to, message)) _send(to, message);
        }
        catch
        {
            lock (_gate) _sending = false;
            throw;
        }
    }

    /// <summary>The next message, or null, which also ends the sending.</summary>
    private (NodeRoute To, IClientMessage Message)? Next()
    {
        lock (_gate)
        {
            if (_outgoing.TryDequeue(out var next)) return next;
            _sending = false;
            return null;
        }
    }
}
