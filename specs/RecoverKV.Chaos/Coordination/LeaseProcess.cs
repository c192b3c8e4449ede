using RecoverKV.Chaos.Load;
using RecoverKV.Client;

namespace RecoverKV.Chaos.Coordination;

/// <summary>What a process of lease holders does: each makes one lease after the other, keeps it alive by hand for a
/// while, and leaves it to its end.</summary>
internal static class LeaseProcess
{
    private const int Holders = 4, MaxKeepAlives = 8;

    public static Task<int> RunAsync(string[] contacts) => ClientProcess.RunAsync(
        contacts, Holders, (client, end) => ClientProcess.RepeatAsync(
            () => HoldAsync(client, TimeSpan.FromSeconds(Random.Shared.Next(2, 7)), end), end));

    private static async Task HoldAsync(RecoverKvClient client, TimeSpan timeToLive, CancellationToken end)
    {
        var nanoseconds = (long)timeToLive.TotalNanoseconds;
        var sent = MonotonicClock.Now;
        // Not disposed: it has to end by itself.
        var lease = await client.GrantLeaseAsync(timeToLive, keepAlive: false, cancellationToken: end);
        var hold = new Hold($"{Words.Leases}{lease.Id}", nanoseconds, sent + nanoseconds);
        ReportingProcess.Tell(hold);
        try
        {
            await client.PutAsync(hold.Key, Words.Value(lease.Id, 0), new PutOptions { Lease = lease.Id }, end);
            for (var left = Random.Shared.Next(MaxKeepAlives); left > 0; left--)
            {
                await Task.Delay(timeToLive / 3, end);
                sent = MonotonicClock.Now;
                if (await client.KeepAliveAsync(lease.Id, end) is null)
                {
                    hold = hold with { EndedAt = MonotonicClock.Now };
                    break;
                }

                hold = hold with { SureUntil = sent + nanoseconds };
                ReportingProcess.Tell(hold);
            }
        }
        catch (LeaseUnknownException)
        {
            hold = hold with { EndedAt = MonotonicClock.Now };
        }
        finally
        {
            hold = hold with { KeptUntil = MonotonicClock.Now };
            ReportingProcess.Tell(hold);
        }
    }
}
