using System.Diagnostics;
using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Event;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Threading;

namespace RecoverKV.Actors.Timers;

/// <summary>
/// The scheduler of a node's actor system. Its thread sleeps until the next task is due. Akka's own scheduler wakes at
/// a fixed rate instead, which is most of what an idle node would do. Thread-safe.
/// </summary>
/// <remarks>Repeated tasks run at multiples of their interval on one clock, so those with related intervals share a
/// wake-up. The second run may therefore come early. Runs that were missed are not made up for.</remarks>
internal class OnDemandScheduler(Config config, ILoggingAdapter log) : SchedulerBase(config, log), IDisposable
{
    // The thread ends after this time without a task, because the scheduler of the key spaces is never stopped.
    private static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(10);

    private readonly object _gate = new();
    private readonly PriorityQueue<Entry, (TimeSpan Due, long Order)> _entries = new();
    private long _lastOrder;
    private bool _isStopped, _hasThread;

    internal sealed record Entry(Action Run, TimeSpan? Interval, ICancelable? Cancelable, bool IsMessage);

    /// <inheritdoc/>
    public override TimeSpan MonotonicClock => Clock;

    /// <inheritdoc/>
    public override TimeSpan HighResMonotonicClock => Clock;

    /// <inheritdoc/>
    protected override DateTimeOffset TimeNow => DateTimeOffset.UtcNow;

    private static TimeSpan Clock => Stopwatch.GetElapsedTime(0);

    /// <summary>Stops, and runs the pending one-time actions, because dispatchers end their threads by those.</summary>
    public void Dispose()
    {
        Entry[] pending;
        lock (_gate)
        {
            _isStopped = true;
            pending = [.. _entries.UnorderedItems.Select(item => item.Element)];
            _entries.Clear();
            Monitor.Pulse(_gate);
        }

        foreach (var entry in pending.Where(entry => entry is { Interval: null, IsMessage: false })) Execute(entry);
    }

    /// <inheritdoc/>
    protected override void InternalScheduleTellOnce(
        TimeSpan delay, ICanTell receiver, object message, IActorRef sender, ICancelable cancelable) =>
        Add(delay, new Entry(Delivery(receiver, message, sender), null, cancelable, IsMessage: true));

    /// <inheritdoc/>
    protected override void InternalScheduleTellRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, ICanTell receiver, object message, IActorRef sender,
        ICancelable cancelable) =>
        Add(initialDelay, new Entry(Delivery(receiver, message, sender), interval, cancelable, IsMessage: true));

    /// <inheritdoc/>
    protected override void InternalScheduleOnce(TimeSpan delay, Action action, ICancelable cancelable) =>
        Add(delay, new Entry(action, null, cancelable, IsMessage: false));

    /// <inheritdoc/>
    protected override void InternalScheduleOnce(TimeSpan delay, IRunnable action, ICancelable cancelable) =>
        InternalScheduleOnce(delay, action.Run, cancelable);

    /// <inheritdoc/>
    protected override void InternalScheduleRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, Action action, ICancelable cancelable) =>
        Add(initialDelay, new Entry(action, interval, cancelable, IsMessage: false));

    /// <inheritdoc/>
    protected override void InternalScheduleRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, IRunnable action, ICancelable cancelable) =>
        InternalScheduleRepeatedly(initialDelay, interval, action.Run, cancelable);

    // An actor on an idle strand handles the message on the scheduler's thread, which saves waking another one.
    private static Action Delivery(ICanTell receiver, object message, IActorRef sender) =>
        receiver is ActorRefWithCell { Underlying: ActorCell { Dispatcher.Id: AkkaConfig.StrandDispatcher } cell }
            ? () => Strands.TellHere(cell.System, cell.Self, message, sender)
            : () => receiver.Tell(message, sender);

    internal virtual void Add(TimeSpan delay, Entry entry)
    {
        var now = Clock;
        var due = delay < TimeSpan.MaxValue - now ? now + delay : TimeSpan.MaxValue;
        lock (_gate)
        {
            if (_isStopped) throw new SchedulerException("the scheduler has stopped");
            if (!_hasThread) new Thread(Run) { IsBackground = true, Name = "scheduler" }.UnsafeStart();
            _hasThread = true;
            _entries.Enqueue(entry, (due, ++_lastOrder));
            if (ReferenceEquals(_entries.Peek(), entry)) Monitor.Pulse(_gate);
        }
    }

    private void Run()
    {
        while (TakeDue() is { } entry) Execute(entry);
    }

    // Null when the thread should end.
    private Entry? TakeDue()
    {
        lock (_gate)
        {
            while (!_isStopped && _hasThread)
            {
                var now = Clock;
                if (!_entries.TryPeek(out var entry, out var order))
                    _hasThread = Monitor.Wait(_gate, IdleTime) || _entries.Count > 0;
                else if (entry.Cancelable?.IsCancellationRequested is true) _entries.Dequeue();
                else if (order.Due > now)
                    Monitor.Wait(_gate, (int)Math.Min(int.MaxValue, Math.Ceiling((order.Due - now).TotalMilliseconds)));
                else if (entry.Interval is not { } interval) return _entries.Dequeue();
                else return _entries.DequeueEnqueue(entry, (NextMultiple(now, interval), ++_lastOrder));
            }

            return null;
        }
    }

    private static TimeSpan NextMultiple(TimeSpan now, TimeSpan interval) =>
        TimeSpan.FromTicks((now.Ticks / interval.Ticks + 1) * interval.Ticks);

    private void Execute(Entry entry)
    {
        try
        {
            if (entry.Cancelable?.IsCancellationRequested is not true) entry.Run();
        }
        catch (SchedulerException)
        {
            // The task tried to schedule another one after the stop.
        }
        catch (Exception e)
        {
            Log.Write(LogEvents.ScheduledTaskFailed, e, "A scheduled task failed");
        }
    }
}
