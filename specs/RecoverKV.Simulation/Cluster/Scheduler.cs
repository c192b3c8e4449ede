namespace RecoverKV.Simulation.Cluster;

/// <summary>Simulated time and what is due in it. Things due at the same time happen in the order of their
/// scheduling, so that a run is the same every time.</summary>
internal sealed class Scheduler
{
    // The heap holds indexes of actions, because each move of a reference would pass the GC's write barrier.
    private readonly PriorityQueue<int, Int128> _queue = new();
    private readonly List<Action> _actions = [];
    private readonly Stack<int> _free = [];
    private ulong _order;

    public TimeSpan Now { get; private set; }

    /// <summary>Counts events: a position in the one order of all that happens.</summary>
    public long Steps { get; private set; }

    public void After(TimeSpan delay, Action action)
    {
        if (_free.TryPop(out var index)) _actions[index] = action;
        else
        {
            index = _actions.Count;
            _actions.Add(action);
        }

        _queue.Enqueue(index, new Int128((ulong)(Now.Ticks + Math.Max(0, delay.Ticks)), _order++));
    }

    /// <summary>Runs the next event.</summary>
    public void Step()
    {
        if (!_queue.TryDequeue(out var index, out var due)) throw new InvalidOperationException("Nothing is due.");
        Now = TimeSpan.FromTicks((long)(due >> 64));
        Steps++;
        _free.Push(index);
        _actions[index]();
    }
}
