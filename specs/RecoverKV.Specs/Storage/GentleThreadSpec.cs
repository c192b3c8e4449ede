using System.Globalization;
using RecoverKV.Actors.Storage;

namespace RecoverKV.Specs.Storage;

/// <summary>R10: the thread that writes checkpoints.</summary>
public sealed class GentleThreadSpec : IDisposable
{
    private readonly GentleThread _thread = new("gentle");

    public void Dispose() => _thread.Dispose();

    [Fact]
    public void The_work_gives_way_to_others_and_who_waits_for_it_does_not()
    {
        var (own, ofWork) = (Niceness(), int.MinValue);
        _thread.Run(() => ofWork = Niceness());
        Assert.Equal(own, Niceness());
        Assert.Equal(OperatingSystem.IsLinux() ? Math.Min(own + GentleThread.Niceness, 19) : own + 1, ofWork);
    }

    [Fact]
    public void What_the_work_throws_is_thrown_once_for_who_waits_and_the_next_work_is_done()
    {
        var (failure, done) = (new IOException("the disk fails"), 0);
        Assert.Same(failure, Assert.Throws<IOException>(() => _thread.Run(() => throw failure)));
        for (var i = 1; i <= 1000; i++)
        {
            _thread.Run(() => done++);
            Assert.Equal(i, done);
        }
    }

    // The nineteenth field; the second one, the name, may have spaces.
    private static int Niceness() => OperatingSystem.IsLinux()
        ? int.Parse(
            File.ReadAllText("/proc/thread-self/stat").Split(") ")[^1].Split(' ')[16], CultureInfo.InvariantCulture)
        : ThreadPriority.Normal - Thread.CurrentThread.Priority;
}
