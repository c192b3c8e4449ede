using System.Net.Sockets;
using System.Runtime.CompilerServices;
using RecoverKV.Client.Network;

namespace RecoverKV.Client.Threading;

/// <summary>
/// The thread of a client. It waits for the sockets, fires the timers and continues the client's asynchronous methods,
/// so that none of these depend on the application's thread pool. The thread starts on demand and ends when there is no
/// work, timer or socket left to wait for. Thread-safe.
/// </summary>
/// <remarks>
/// Work on the loop must not block or throw, and must not run application code. The client's asynchronous methods may
/// await only each other and the tasks of <see cref="EventLoopWaits"/>; see <see cref="ClientCall"/>.
/// </remarks>
internal sealed class EventLoop
{
    [ThreadStatic]
    private static EventLoop? t_current;

    private readonly Lock _gate = new();
    private readonly SortedSet<Timer> _timers = new(Comparer<Timer>.Create((a, b) => a.Order.CompareTo(b.Order)));
    private List<Action> _posted = [];
    private long _lastTimer;
    private bool _isSleeping;

    // Null while there is no thread.
    private SocketPoller? _poller;

    /// <summary>The loop that runs on the current thread, or null.</summary>
    internal static EventLoop? Current => t_current;

    /// <summary>Runs work on the loop, after the work that is already queued.</summary>
    internal void Post(Action work)
    {
        lock (_gate)
        {
            Wake();
            _posted.Add(work);
        }
    }

    /// <summary>Runs work on the loop after a delay, unless the result is disposed first.</summary>
    internal IDisposable After(TimeSpan delay, Action work)
    {
        // The clock counts whole milliseconds, and a timer must not fire early.
        var due = Uptime.Now + (long)delay.TotalMilliseconds + 1;
        lock (_gate)
        {
            if (_timers.Min is not { } first || due < first.Order.Due) Wake();
            var timer = new Timer(this, (due, ++_lastTimer), work);
            _timers.Add(timer);
            return timer;
        }
    }

    /// <summary>Runs work once when a socket is ready. Must be called on the loop.</summary>
    internal void WhenReady(Socket socket, SelectMode mode, Action work) => _poller!.Add(socket, mode, work);

    /// <summary>Ends the waits for a socket that is being closed. Must be called on the loop.</summary>
    internal void EndWaits(Socket socket) => _poller!.Remove(socket, Post);

    private void Wake()
    {
        if (_poller is null)
        {
            var poller = new SocketPoller();
            new Thread(() => Run(poller)) { IsBackground = true, Name = "RecoverKV I/O" }.UnsafeStart();
            _poller = poller;
        }
        else if (_isSleeping)
        {
            _isSleeping = false;
            _poller.Interrupt();
        }
    }

    private void Run(SocketPoller poller)
    {
        t_current = this;
        var batch = new List<Action>();
        while (TimeToSleep(poller) is { } timeout)
        {
            poller.Wait(timeout);
            lock (_gate) _isSleeping = false;
            RunReady(poller, ref batch);
        }

        poller.Dispose();
    }

    // A method of its own, so that the waiting thread's stack does not keep the last work alive.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private void RunReady(SocketPoller poller, ref List<Action> batch)
    {
        poller.RunReady();
        lock (_gate) (batch, _posted) = (_posted, batch);
        foreach (var work in batch) work();
        batch.Clear();
        for (var now = Uptime.Now; TakeDueTimer(now) is { } timer;) timer.Work();
    }

    /// <summary>How long the thread may wait for its sockets, or null if it must end.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private TimeSpan? TimeToSleep(SocketPoller poller)
    {
        lock (_gate)
        {
            if (_posted.Count > 0) return TimeSpan.Zero;
            if (_timers.Count == 0 && poller.IsEmpty)
            {
                _poller = null;
                return null;
            }

            _isSleeping = true;
            var due = _timers.Min?.Order.Due ?? long.MaxValue;
            return TimeSpan.FromMilliseconds(Math.Clamp(due - Uptime.Now, 0, 60_000));
        }
    }

    private Timer? TakeDueTimer(long now)
    {
        lock (_gate) return _timers.Min is { } first && first.Order.Due <= now && _timers.Remove(first) ? first : null;
    }

    private sealed class Timer(EventLoop loop, (long Due, long Id) order, Action work) : IDisposable
    {
        internal (long Due, long Id) Order => order;

        internal Action Work => work;

        public void Dispose()
        {
            lock (loop._gate)
            {
                // Without its last timer, the thread may have to end.
                if (loop._timers.Remove(this) && loop._timers.Count == 0) loop.Wake();
            }
        }
    }
}
