using System.Collections.Concurrent;
using System.Globalization;
using System.Runtime.CompilerServices;
using RecoverKV.Client;
using RecoverKV.Host.Bench.Loads;

namespace RecoverKV.Host.Bench;

/// <summary><c>bench counter</c>: all callers add one to the same number.</summary>
internal sealed class CounterBench
{
    private static readonly Key Counter = new(KeySpace.Measured + "counter");
    private static readonly Key WarmCounter = new(KeySpace.Warm + "counter");

    /// <summary>How many callers.</summary>
    public required int Callers { get; init; }

    /// <summary>How many increments.</summary>
    public required int Count { get; init; }

    /// <summary>Runs it. Each sum must have been told once only, and the number is at least the highest of them and at
    /// most as many as were asked for.</summary>
    public async Task<CheckResult> RunAsync(BenchSession session)
    {
        session.Parameters["callers"] = Text(Callers);
        session.Parameters["increments"] = Text(Count);
        using var clock = new MachineClock();
        if (session.WarmUpSeconds > 0)
        {
            session.Say("warming up");
            await LoopAsync(
                new Increments(session.Client, WarmCounter),
                Schedule.Closed(Nanoseconds.Now, Nanoseconds.FromSeconds(session.WarmUpSeconds)));
        }

        await session.Client.DeleteAsync(Counter, returnPrevious: false, session.Interrupt);
        session.Say("counting");
        var increments = new Increments(session.Client, Counter);
        await session.MeasureAsync(() => LoopAsync(increments, Schedule.Of(Nanoseconds.Now, Count)));
        // An increment of 0 reads the number in its place of the order.
        return increments.Check(Count, await session.Client.IncrementAsync(Counter, 0, session.Interrupt));

        async Task<IReadOnlyList<Figures>> LoopAsync(Workload workload, Schedule schedule) =>
            await new LoadLoop(clock, workload, Callers).RunAsync(schedule, session.Interrupt);
    }

    private static string Text(int number) => number.ToString("N0", CultureInfo.InvariantCulture);

    private sealed class Increments(RecoverKvClient client, Key counter) : Workload(0, "increments")
    {
        private readonly ConcurrentBag<long> _sums = [];

        [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
        public override async ValueTask ExecuteAsync(Caller caller, long ticket) =>
            _sums.Add(await client.IncrementAsync(counter));

        public CheckResult Check(long asked, long number)
        {
            var right = _sums.Where(s => s >= 1 && s <= number).Distinct().Count();
            var wrong = _sums.Count - right;
            var aWrong = wrong > 0 ? "an increment returned a duplicate result, or one above the final value"
                : number > asked
                    ? string.Create(CultureInfo.InvariantCulture, $"the counter is {number} after {asked} increments")
                : null;
            return new CheckResult(_sums.Count, right, wrong + (number > asked ? 1 : 0), aWrong);
        }
    }
}
