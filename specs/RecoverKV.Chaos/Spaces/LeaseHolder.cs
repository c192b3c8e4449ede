using System.Diagnostics;
using RecoverKV.Chaos.Load;
using RecoverKV.Client;

namespace RecoverKV.Chaos.Spaces;

/// <summary>Holds one lease after another, and checks that each expires with its key, and not early.</summary>
internal sealed class LeaseHolder(RecoverKvClient client, Findings findings, TimeSpan timeToLive, int renewals)
{
    // Only rounds with a response count, because a space without a sequencer expires nothing.
    private static readonly TimeSpan Round = TimeSpan.FromMilliseconds(500), Lateness = TimeSpan.FromSeconds(20);

    public Task RunAsync(CancellationToken end) => ClientProcess.RepeatAsync(() => HoldAsync(end), end);

    private async Task HoldAsync(CancellationToken end)
    {
        var renewed = Stopwatch.StartNew();
        // Not disposed, because it must expire.
        var lease = await client.GrantLeaseAsync(timeToLive, keepAlive: false, cancellationToken: end);
        var key = $"{Words.Leases}{lease.Id}";
        await client.PutAsync(key, Words.Value(lease.Id, 0), new PutOptions { Lease = lease.Id }, end);
        for (var left = renewals; ; await Task.Delay(Round, end))
        {
            try
            {
                var sent = Stopwatch.StartNew();
                if (left > 0 && await client.KeepAliveAsync(lease.Id, end) is not null)
                {
                    renewed = sent;
                    findings.Count("Lease renewals");
                }
                else if (left > 0)
                {
                    RequireDue();
                    left = 0;
                }

                if ((await client.GetAsync(key, end)).Version is null) break;
            }
            catch (RecoverKvException)
            {
                continue;
            }

            if (--left < -(timeToLive + Lateness) / Round)
                throw new ChaosException($"{key} still exists {renewed.Elapsed} after its renewal for {timeToLive}");
        }

        RequireDue();
        findings.Count($"Leases of {timeToLive.TotalSeconds:F0} s that expired");

        void RequireDue()
        {
            if (renewed.Elapsed < timeToLive)
                throw new ChaosException($"{key} was lost {renewed.Elapsed} after its renewal for {timeToLive}");
        }
    }
}
