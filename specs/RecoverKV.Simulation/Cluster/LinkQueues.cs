namespace RecoverKV.Simulation.Cluster;

/// <summary>The bandwidth of each node, per direction. Each connection is a queue, and the connections that have
/// something to send share a node's bandwidth equally, as TCP does.</summary>
internal sealed class LinkQueues(Scheduler scheduler, Scenario scenario)
{
    // As in the transports: the largest frame that may overtake, the socket's buffer, and the queue in front of it.
    private const long Small = 4096, SocketBytes = 512 * 1024, MaxBytes = 64 * 1024 * 1024;

    private static readonly TimeSpan Slice = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromMilliseconds(500);

    private readonly (long Up, long Down)[] _rates = new (long, long)[scenario.Machines];
    private readonly Dictionary<(int From, int To), Connection> _busy = [];
    private readonly Dictionary<(int From, int To), TimeSpan> _progressAt = [];
    private readonly long[] _received = new long[scenario.Machines];

    private sealed class Frame(long bytes, Action pass)
    {
        public long Left { get; set; } = bytes;

        public Action Pass => pass;

        public TimeSpan? BegunAt { get; set; }
    }

    private sealed class Connection
    {
        public Queue<Frame> Main { get; } = new();

        public Queue<Frame> Priority { get; } = new();

        public long Bytes { get; set; }
    }

    /// <summary>Whether a frame that takes long has been seen to arrive a moment ago.</summary>
    public bool IsDelivering(int from, int to) =>
        _progressAt.TryGetValue((from, to), out var at) && scheduler.Now - at < 2 * ProgressInterval;

    /// <summary>Sets a node's bytes per second; 0 for no limit.</summary>
    public void Limit(int node, long up, long down) => _rates[node] = (up, down);

    public void LiftLimits() => Array.Clear(_rates);

    public bool IsLimited(int from, int to) =>
        _rates[from].Up > 0 || _rates[to].Down > 0 || _busy.ContainsKey((from, to));

    /// <summary>The bytes that limited links have carried to a node.</summary>
    public long ReceivedBy(int node) => _received[node];

    /// <summary>The connections of a node end, with all that waits in them.</summary>
    public void Close(int node)
    {
        foreach (var link in _busy.Keys.Where(link => link.From == node || link.To == node).ToList())
            _busy.Remove(link);
    }

    /// <summary>Calls <paramref name="pass"/> when the last byte has left the queue. False if the queue is
    /// full.</summary>
    public bool TrySend(int from, int to, long bytes, Action pass)
    {
        var isIdle = !_busy.TryGetValue((from, to), out var connection);
        if (connection is null) _busy[(from, to)] = connection = new Connection();
        if (connection.Bytes > MaxBytes) return false;
        var overtakes = bytes <= Small && (scenario.HasDataConnections || connection.Bytes > SocketBytes);
        (overtakes ? connection.Priority : connection.Main).Enqueue(new Frame(bytes, pass));
        connection.Bytes += bytes;
        if (isIdle) Transmit(from, to, connection);
        return true;
    }

    private void Transmit(int from, int to, Connection connection)
    {
        var queue = connection.Priority.Count > 0 ? connection.Priority : connection.Main;
        var frame = queue.Peek();
        var rate = Math.Min(
            Share(_rates[from].Up, link => link.From == from), Share(_rates[to].Down, link => link.To == to));
        var bytes = (long)Math.Min(frame.Left, Math.Ceiling(rate * Slice.TotalSeconds));
        frame.BegunAt ??= scheduler.Now;
        scheduler.After(TimeSpan.FromSeconds(bytes / rate), () =>
        {
            if (_busy.GetValueOrDefault((from, to)) != connection) return;
            (frame.Left, connection.Bytes) = (frame.Left - bytes, connection.Bytes - bytes);
            _received[to] += bytes;
            if (scheduler.Now - frame.BegunAt >= ProgressInterval) _progressAt[(from, to)] = scheduler.Now;
            if (frame.Left == 0) queue.Dequeue().Pass();
            if (connection.Bytes > 0) Transmit(from, to, connection);
            else _busy.Remove((from, to));
        });
    }

    private double Share(long rate, Func<(int From, int To), bool> shares) =>
        rate == 0 ? double.PositiveInfinity : (double)rate / _busy.Keys.Count(shares);
}
