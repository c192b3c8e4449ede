using System.Diagnostics;
using Xunit.Abstractions;

namespace RecoverKV.Specs.Soak;

/// <summary>Repeats activities at steady rates, from its creation until the run ends or one of them fails.</summary>
internal sealed class Schedule(TimeSpan duration, ITestOutputHelper output)
{
    // Figures that are level only because the load has stalled would prove nothing.
    private const double MinShareOfRounds = 0.9;

    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly TaskCompletionSource _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public TimeSpan Elapsed => _clock.Elapsed;

    /// <summary>Runs numbered rounds, one at a time. After a delay it catches up, so that the amount of work does not
    /// depend on the machine's speed.</summary>
    public async Task RepeatAsync(string name, TimeSpan interval, Func<int, Task> work)
    {
        var (round, planned) = (0, (int)(duration / interval));
        try
        {
            for (; round < planned && Elapsed < duration; round++)
            {
                var wait = round * interval - Elapsed;
                if (wait > TimeSpan.Zero) await Task.WhenAny(Task.Delay(wait), _failed.Task);
                if (_failed.Task.IsCompleted) return;
                await work(round);
            }
        }
        catch (Exception e)
        {
            output.WriteLine($"{name}: round {round} failed after {Elapsed}: {e.Message}");
            // Only the first failure is thrown, because it may have caused the others.
            if (_failed.TrySetResult()) throw;
            return;
        }

        output.WriteLine($"{name}: {round} of {planned} rounds");
        Assert.True(round >= MinShareOfRounds * planned, $"{name} completed only {round} of {planned} rounds");
    }
}
