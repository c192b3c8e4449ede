using RecoverKV.Client.Threading;

namespace RecoverKV.Specs.Timers;

public sealed class SweepTimerSpec
{
    [Fact]
    public async Task An_idle_client_sleeps_until_a_call_wakes_it_and_then_sweeps_until_it_is_idle_again()
    {
        var (loop, timeout) = (new EventLoop(), TimeSpan.FromSeconds(60));
        using var idle = new SemaphoreSlim(0);
        var (sweeps, busySweeps, isOver) = (0, 0, false);
        var timer = new SweepTimer(loop, TimeSpan.FromHours(1), Sweep, IsIdle);

        timer.Wake();
        Assert.True(await idle.WaitAsync(timeout));
        await loop.DelayAsync(100, default);
        Assert.Equal(1, sweeps);

        busySweeps = 3;
        timer.Wake();
        timer.Wake();
        Assert.True(await idle.WaitAsync(timeout));
        await loop.DelayAsync(100, default);
        Assert.Equal(5, sweeps);

        isOver = true;
        timer.Wake();

        bool Sweep() => ++sweeps > 0 && !isOver;

        bool IsIdle()
        {
            if (busySweeps-- > 0) return false;
            idle.Release();
            return true;
        }
    }
}
