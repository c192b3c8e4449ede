using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Planning;
using static RecoverKV.Specs.Spaces.TestPool;

namespace RecoverKV.Specs.Spaces;

/// <summary>The accounts of a node with 200 MiB for keys and values.</summary>
public sealed class NodeMemorySpec
{
    private readonly List<LogEventType> _logged = [];

    [Theory]
    [InlineData(1, 184, 36)]
    [InlineData(4, 724, 156)]
    public void The_factor_applies_to_quotas_and_not_to_the_overhead(int factor, int capacity, int defaultQuota)
    {
        var node = Node(factor);
        Assert.Equal(capacity * MiB, node.Capacity(0, replicas: 1));
        Assert.Equal(184 * MiB, node.Capacity(0, replicas: 46));
        Assert.Equal(defaultQuota * MiB, node.DefaultQuotaBeside([new(default, "a", SpacePhase.Open, 160 * MiB, [])]));
    }

    [Fact]
    public void Quotas_that_fit_are_allowed_in_full()
    {
        var node = Node();
        var (a, b) = (node.Open(), node.Open());
        Assert.Equal([96, 96, 96], [Allowed(a, 96, 96), Allowed(b, 0, 96), Allowed(b, 95, 96)]);
    }

    [Fact]
    public void A_space_may_take_all_free_memory_before_its_next_report()
    {
        var node = Node();
        var (other, growing) = (node.Open(), node.Open());
        for (var used = 50 * MiB; used < 192 * MiB; used += 100_000)
        {
            other.Update(used, 200 * MiB, hasServed: true);
            var allowed = growing.Update(0, 150 * MiB, hasServed: true).Allowed!.Value;
            Assert.InRange(allowed - node.Free, MiB, 2 * MiB);
        }
    }

    [Fact]
    public void A_shortage_holds_each_space_to_its_size_until_memory_is_freed()
    {
        var node = Node();
        var (steady, growing) = (node.Open(), node.Open());
        Allowed(steady, 100);
        Allowed(growing, 91);
        Assert.Equal([93, 102, 102], [Allowed(growing, 94), Allowed(steady, 100), Allowed(steady, 101)]);
        steady.Close();
        Assert.Equal((150, 102 * MiB), (Allowed(growing, 94), node.Free));
        Assert.Equal([LogEvents.NodeNearlyFull, LogEvents.NodeHasCapacity], _logged);
    }

    [Fact]
    public void What_a_replica_loads_is_not_growth()
    {
        var node = Node();
        Allowed(node.Open(), 200, 200);
        var starting = node.Open();
        starting.Update(0, 150 * MiB, hasServed: false);
        Assert.Equal([12, 12], [Allowed(starting, 10), Allowed(starting, 11)]);
    }

    [Fact]
    public void A_repair_beyond_the_reservations_leaves_the_default_space_writable()
    {
        var node = Node();
        Assert.Equal(200 * MiB, node.DefaultQuotaBeside([new(default, "a", SpacePhase.Open, 300 * MiB, [])]));
        var first = node.OpenDefault();
        node.Open();
        Assert.Equal([100, 66, 66], [Allowed(first, 50, 100), Allowed(first, 50, 16), Allowed(first, 66, 16)]);
    }

    private static long Allowed(NodeMemory.Account account, int used, int quota = 150) =>
        account.Update(used * MiB, quota * MiB, hasServed: true).Allowed!.Value / MiB;

    private NodeMemory Node(int factor = 1) => new(
        NodeSettings.FromText($$"""
            recoverkv { node = a, members = ["a@127.0.0.1:1"], data = a, memory-limit = 628MiB }
            recoverkv.overbook.memory = {{factor}}
            """),
        logged => _logged.Add(logged.Type));
}
