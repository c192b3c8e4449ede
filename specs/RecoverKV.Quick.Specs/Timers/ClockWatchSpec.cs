using RecoverKV.Actors.Timers;

namespace RecoverKV.Specs.Timers;

public sealed class ClockWatchSpec
{
    [Theory]
    [InlineData(4000, 4000, 4000, null)]
    [InlineData(10, 4010, 10, 4000)]
    [InlineData(10, 10, 4010, 4000)]
    [InlineData(10, -4000, 10, null)]
    public void It_reports_once_what_only_the_monotonic_clock_has_missed(int monotonic, int wall, int boot, int? missed)
    {
        var clocks = new Clocks();
        var watch = new ClockWatch(clocks, () => TimeSpan.FromMilliseconds(clocks.Now.Boot));
        Assert.Null(watch.Check());
        clocks.Now = (monotonic, wall, boot);
        Assert.Equal(missed, (int?)watch.Check()?.TotalMilliseconds);
        Assert.Null(watch.Check());
    }

    [Fact]
    public void A_thread_that_is_preempted_between_two_readings_finds_no_pause()
    {
        var (clocks, time) = (new Clocks(), 1);
        var watch = new ClockWatch(clocks, () =>
        {
            time *= 10;
            clocks.Now = (time, time, time);
            return TimeSpan.FromMilliseconds(time);
        });
        Assert.Equal([null, null, null], new[] { watch.Check(), watch.Check(), watch.Check() });
    }

    [Fact]
    public void Linux_has_a_boot_time_clock() =>
        Assert.Equal(OperatingSystem.IsLinux(), ClockWatch.SinceBoot() > TimeSpan.Zero);

    private sealed class Clocks : TimeProvider
    {
        public (int Monotonic, int Wall, int Boot) Now { get; set; }

        public override long TimestampFrequency => 1000;

        public override long GetTimestamp() => Now.Monotonic;

        public override DateTimeOffset GetUtcNow() => DateTimeOffset.UnixEpoch.AddMilliseconds(Now.Wall);
    }
}
