using RecoverKV.Client;

namespace RecoverKV.Specs.Client;

public sealed class SleepingClientSpec
{
    [Fact]
    public void After_a_sleep_a_lease_is_invalid_at_once_and_lost_with_the_next_sweep_unless_it_has_time_left()
    {
        var client = new PipelineHarness();
        var expired = client.Leases.Keep(1, 1, 10_000, client.Now, keepAlive: true);
        var lasting = client.Leases.Keep(2, 2, 20_000, client.Now, keepAlive: true);

        client.Now += 10_000;

        Assert.Equal((false, true), (client.Leases.IsValid(expired), client.Leases.IsOverdue(expired)));
        Assert.Equal((true, false), (client.Leases.IsValid(lasting), client.Leases.IsOverdue(lasting)));
        client.Pass(Timing.Sweep);
        Assert.Equal((true, false), (expired.Lost.IsCancellationRequested, lasting.Lost.IsCancellationRequested));
    }
}
