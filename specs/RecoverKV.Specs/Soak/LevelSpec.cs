namespace RecoverKV.Specs.Soak;

/// <summary>The soak test's rule, on figures that are functions of the minute.</summary>
public sealed class LevelSpec
{
    [Theory]
    [InlineData(0.5)]
    [InlineData(4)]
    [InlineData(5.7)]
    [InlineData(11)]
    public void A_sawtooth_is_level_and_a_slow_leak_beneath_it_is_not(double period)
    {
        double Sawtooth(double minute) => 300 + 80 * (minute / period % 1);

        Assert.All([Level.Memory, Level.Disk], level =>
        {
            Assert.True(Holds(level, Sawtooth));
            Assert.False(Holds(level, minute => Sawtooth(minute) + 3 * minute));
        });
    }

    [Fact]
    public void Growth_is_allowed_only_in_the_first_quarter()
    {
        Assert.True(Holds(Level.Memory, minute => 20 * Math.Min(minute, 15)));
        Assert.False(Holds(Level.Memory, minute => 20 * Math.Min(minute, 35)));
    }

    [Fact]
    public void A_spike_is_level_and_a_high_third_quarter_is_not()
    {
        Assert.True(Holds(Level.Memory, minute => minute is > 50 and < 51 ? 900 : 300));
        Assert.False(Holds(Level.Memory, minute => minute is > 30 and < 45 ? 400 : 300));
    }

    [Fact]
    public void One_thread_or_descriptor_leaked_at_each_restart_is_not_level() => Assert.All(
        [Level.Threads, Level.Descriptors], level => Assert.False(Holds(level, minute => 200 + (int)(minute / 3))));

    [Fact]
    public void Latency_may_double_with_the_machine_but_not_triple()
    {
        Assert.True(Holds(Level.Put, minute => minute < 30 ? 5 : 10));
        Assert.False(Holds(Level.Put, minute => minute < 45 ? 5 : 15));
    }

    [Fact]
    public void A_run_that_ends_early_is_not_level() => Assert.False(Holds(Level.Memory, _ => 300, minutes: 44));

    private static bool Holds(Level level, Func<double, double> figure, int minutes = 60)
    {
        var times = Enumerable.Range(0, 30 * minutes).Select(i => TimeSpan.FromSeconds(2 * i));
        return level.Holds(level.Quarters(times.Select(at => (at, figure(at.TotalMinutes))), TimeSpan.FromHours(1)));
    }
}
