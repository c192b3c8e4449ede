using RecoverKV.Chaos.Heap;
using Xunit.Abstractions;

namespace RecoverKV.Specs.Memory;

/// <summary>Short seeds of the heap check, which together remove data in every way.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class HeapSeedsSpec(ITestOutputHelper output)
{
    [LinuxTheory]
    // 0.6.0 ran out of heap in the delete.
    [InlineData(215, "Delete of 100%, then Revert")]
    // 0.6.0 ran out of heap by the stored results.
    [InlineData(30, "500 disposed sessions, 0 users, 1 spaces; Delete of 50%, then Expiry")]
    // Three nodes, of which one catches up.
    [InlineData(501, "Delete of 90% (a node misses: Removal), then Revocation of 100% (a node misses: Removal)")]
    public async Task Full_nodes_remove_and_replay_their_data_within_their_account(int seed, string drawn)
    {
        var plan = new HeapPlan(seed);
        Assert.Contains(drawn, $"{plan}", StringComparison.Ordinal);

        var (summary, violations) =
            await HeapRun.RunAsync(plan, new HeapOptions(Trace: output.WriteLine), CancellationToken.None);

        Assert.True(violations.Count == 0, string.Join('\n', [summary, .. violations]));
    }
}
