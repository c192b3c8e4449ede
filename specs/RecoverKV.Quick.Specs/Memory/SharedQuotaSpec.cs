using RecoverKV.Actors.Accounting;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Specs.Memory;

/// <summary>How key spaces share a node with 200 MiB for keys and values.</summary>
public sealed class SharedQuotaSpec
{
    private const long MiB = 1024 * 1024;

    [Theory]
    [InlineData(1, 184, 36)]
    [InlineData(4, 724, 156)]
    public void The_factor_applies_to_quotas_and_not_to_the_overhead(int factor, int capacity, int defaultQuota)
    {
        var node = new MemoryShares(Settings(factor), Node());
        Assert.Equal(capacity * MiB, node.Capacity(0, replicas: 1));
        Assert.Equal(184 * MiB, node.Capacity(0, replicas: 46));
        Assert.Equal(defaultQuota * MiB, node.DefaultQuotaBeside([new(default, "a", SpacePhase.Open, 160 * MiB, [])]));
    }

    [Fact]
    public void Quotas_that_fit_are_allowed_in_full()
    {
        var node = Node();
        var (a, b) = (Open(node), Open(node));
        Assert.Equal([96, 96, 96], [Allowed(a, 96, 96), Allowed(b, 0, 96), Allowed(b, 95, 96)]);
    }

    [Fact]
    public void A_space_may_take_all_free_memory_before_its_next_report()
    {
        var node = Node();
        var (other, growing) = (Open(node), Open(node));
        for (var used = 50 * MiB; used < 192 * MiB; used += 100_000)
        {
            other.Hold(Use(used), 200 * MiB, hasServed: true);
            var allowed = growing.Hold(Use(0), 150 * MiB, hasServed: true).Allowed!.Value;
            Assert.InRange(allowed - node.SharedFree, MiB, 2 * MiB);
        }
    }

    [Fact]
    public void A_shortage_holds_each_space_to_its_size_until_memory_is_freed()
    {
        var node = Node();
        var (steady, growing) = (Open(node), Open(node));
        Allowed(steady, 100);
        Allowed(growing, 91);
        Assert.Equal([93, 102, 102], [Allowed(growing, 94), Allowed(steady, 100), Allowed(steady, 101)]);
        var logged = new List<LogEventType>();
        var warning = new UsageWarning("memory", entry => logged.Add(entry.Type));
        warning.Update(node.SharedUsed, node.SharedLimit);
        steady.Dispose();
        warning.Update(node.SharedUsed, node.SharedLimit);
        Assert.Equal((150, 102 * MiB), (Allowed(growing, 94), node.SharedFree));
        Assert.Equal([LogEvents.NodeNearlyFull, LogEvents.NodeHasCapacity], logged);
    }

    [Fact]
    public void What_a_replica_loads_is_not_growth()
    {
        var node = Node();
        Allowed(Open(node), 200, 200);
        var starting = Open(node);
        starting.Hold(Use(0), 150 * MiB, hasServed: false);
        Assert.Equal([12, 12], [Allowed(starting, 10), Allowed(starting, 11)]);
    }

    [Fact]
    public void A_repair_beyond_the_reservations_leaves_the_default_space_writable()
    {
        var node = Node();
        var shares = new MemoryShares(Settings(), node);
        Assert.Equal(200 * MiB, shares.DefaultQuotaBeside([new(default, "a", SpacePhase.Open, 300 * MiB, [])]));
        var first = node.OpenDefault();
        Open(node);
        Assert.Equal([100, 66, 66], [Allowed(first, 50, 100), Allowed(first, 50, 16), Allowed(first, 66, 16)]);
    }

    private static long Allowed(MemoryClaim claim, int used, int quota = 150) =>
        claim.Hold(Use(used * MiB), quota * MiB, hasServed: true).Allowed!.Value / MiB;

    // A replica counts from its first tick.
    private static MemoryClaim Open(MemoryAccount node)
    {
        var claim = node.Open();
        claim.Hold(Use(0), 150 * MiB, hasServed: false);
        return claim;
    }

    private static MemoryUse Use(long bytes) => new(bytes) { IsInSync = true };

    private static MemoryAccount Node() => Settings().NewAccount(long.MaxValue);

    private static NodeSettings Settings(int factor = 1) => NodeSettings.FromText($$"""
        recoverkv { node = a, members = ["a@127.0.0.1:1"], data = a, memory-limit = 628MiB }
        recoverkv.overbook.memory = {{factor}}
        """);
}
