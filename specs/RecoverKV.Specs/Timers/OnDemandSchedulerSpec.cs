using System.Collections.Concurrent;
using System.Diagnostics;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using RecoverKV.Actors.Timers;

namespace RecoverKV.Specs.Timers;

public sealed class OnDemandSchedulerSpec : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60), Long = TimeSpan.FromHours(1);
    private readonly OnDemandScheduler _owned = new(Config.Empty, NoLogger.Instance);
    private readonly BlockingCollection<string> _runs = [];

    private IAdvancedScheduler Scheduler => _owned;

    public void Dispose()
    {
        _owned.Dispose();
        _runs.Dispose();
    }

    private static TimeSpan Ms(int milliseconds) => TimeSpan.FromMilliseconds(milliseconds);

    private string Next() => _runs.TryTake(out var run, Timeout) ? run : throw new TimeoutException();

    [Fact]
    public void A_task_that_is_due_earlier_wakes_the_scheduler_and_does_not_run_early()
    {
        Scheduler.ScheduleOnce(TimeSpan.MaxValue, () => { });
        Scheduler.ScheduleOnce(Long, () => { });
        var clock = Stopwatch.StartNew();
        Scheduler.ScheduleOnce(Ms(30), () => _runs.Add("first"));
        Scheduler.ScheduleOnce(Ms(30), () => _runs.Add("second"));

        Assert.Equal(["first", "second"], [Next(), Next()]);
        Assert.True(clock.Elapsed >= Ms(30));
    }

    [Fact]
    public void A_repeated_task_outlasts_its_failures_and_ends_when_it_is_cancelled()
    {
        using var cancelable = new Cancelable(Scheduler);
        var runs = 0;
        Scheduler.ScheduleRepeatedly(TimeSpan.Zero, Ms(2), Run, cancelable);

        Assert.Equal("later", Next());
        Assert.Equal(3, runs);

        void Run()
        {
            if (++runs < 3) throw new InvalidOperationException();
            cancelable.Cancel();
            Scheduler.ScheduleOnce(Ms(20), () => _runs.Add("later"));
        }
    }

    [Fact]
    public void Runs_that_a_pause_has_missed_are_not_made_up_for()
    {
        using var cancelable = new Cancelable(Scheduler);
        var isFirst = true;
        Scheduler.ScheduleRepeatedly(TimeSpan.Zero, Ms(5), Run, cancelable);

        Assert.Equal(["tick", "tick", "after the pause"], [Next(), Next(), Next()]);

        void Run()
        {
            _runs.Add("tick");
            if (!isFirst) return;
            isFirst = false;
            // The pause under test: it blocks the scheduler's thread for 20 intervals. No result depends on timing.
            Thread.Sleep(100);
            Scheduler.ScheduleOnce(TimeSpan.Zero, () =>
            {
                cancelable.Cancel();
                _runs.Add("after the pause");
            });
        }
    }

    [Fact]
    public void A_stop_runs_the_pending_one_time_actions_and_refuses_new_tasks()
    {
        Scheduler.ScheduleOnce(Long, () => _runs.Add("once"));
        Scheduler.ScheduleRepeatedly(Long, Long, () => _runs.Add("repeated"));
        Scheduler.ScheduleOnceCancelable(Long, () => _runs.Add("cancelled")).Cancel();

        _owned.Dispose();

        Assert.Equal(["once"], _runs);
        Assert.Throws<SchedulerException>(() => Scheduler.ScheduleOnce(Long, () => { }));
    }
}
