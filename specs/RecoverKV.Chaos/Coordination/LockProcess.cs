using RecoverKV.Chaos.Load;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Coordination;

namespace RecoverKV.Chaos.Coordination;

/// <summary>What a lock user does: it has the lock for a moment, again and again, and says all the time
/// that it has it. It may be killed at any time.</summary>
internal static class LockProcess
{
    /// <summary>How long the lock stays after the death of who has it.</summary>
    public static readonly TimeSpan TimeToLive = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(20), LongestHold = TimeSpan.FromSeconds(1);

    /// <summary>No process sees what happens while it stands still: see <see cref="HeldLock"/>. Who looks so late
    /// believes nothing until it has looked again.</summary>
    private static readonly TimeSpan StoodStill = TimeSpan.FromMilliseconds(200);

    public static Task<int> RunAsync(string[] contacts) => ClientProcess.RunAsync(
        contacts, 1, (client, end) => ClientProcess.RepeatAsync(() => UseAsync(client, end), end));

    private static async Task UseAsync(RecoverKvClient client, CancellationToken end)
    {
        var options = new LockOptions { TimeToLive = TimeToLive };
        await using var held = await client.LockAsync(Words.Lock, options, end);
        await HoldAsync(client, held);
    }

    private static async Task HoldAsync(RecoverKvClient client, HeldLock held)
    {
        var since = MonotonicClock.Now;
        var hold = new Hold(
            held.Key, (long)TimeToLive.TotalNanoseconds, since, Token: held.Token, Since: since);
        ReportingProcess.Tell(hold);
        try
        {
            var time = LongestHold.TotalNanoseconds * Random.Shared.NextDouble();
            for (var last = since; last < since + time && !held.Lost.IsCancellationRequested;)
            {
                await Task.Delay(Tick);
                var now = MonotonicClock.Now;
                if (now - last < StoodStill.TotalNanoseconds && !held.Lost.IsCancellationRequested)
                    ReportingProcess.Tell(hold = hold with { SureUntil = now });
                last = now;
            }

            var called = MonotonicClock.Now;
            var write = await client.Transaction()
                .If(held.IsOwner)
                .Then(Operation.Put(Words.Token, Words.Value(held.Token, 0)))
                .CommitAsync();
            if (write.Succeeded) hold = hold with { SureUntil = called };
        }
        finally
        {
            ReportingProcess.Tell(hold with { KeptUntil = MonotonicClock.Now });
        }
    }
}
