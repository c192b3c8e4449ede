using RecoverKV.Chaos.Heap;
using RecoverKV.Chaos.Heap.Requests;
using Xunit.Abstractions;

namespace RecoverKV.Specs.Memory;

/// <summary>The floods of the heap check.</summary>
public sealed class RequestFloodSpec(ITestOutputHelper output)
{
    [Fact]
    public void Every_method_of_every_front_has_a_flood()
    {
        var names = FloodedMethod.All().Select(method => method.Name).ToList();

        Assert.Distinct(names);
        Assert.Subset(
            names.ToHashSet(),
            new HashSet<string>
            {
                "etcd Lease/LeaseKeepAlive", "json lease/keepalive", "original RecoverKV/setValue", "console revert",
                "native ScanRequest", "actor Transact",
            });
    }

    [LinuxFact]
    [Trait(Tier.Name, Tier.Slow)]
    public async Task A_node_that_is_full_of_leases_outlives_their_renewal_by_hundreds_of_clients()
    {
        await using var run = new FloodRun(new FloodPlan(1), new HeapOptions(Trace: output.WriteLine), default);
        var keepAlive = FloodedMethod.All().Single(method => method.Name == "etcd Lease/LeaseKeepAlive");

        var (summary, violations) = await run.RunAsync([keepAlive], TimeSpan.FromSeconds(3));

        Assert.True(violations.Count == 0, string.Join('\n', [summary, .. violations]));
    }
}
