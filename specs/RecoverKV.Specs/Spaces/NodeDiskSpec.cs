using static RecoverKV.Specs.Spaces.TestPool;

namespace RecoverKV.Specs.Spaces;

/// <summary>The claims on a node's volume are older than its measurements.</summary>
public sealed class NodeDiskSpec
{
    private const long TooMuch = long.MaxValue / 1024;

    [Fact]
    public async Task Only_growth_after_a_shortage_counts_and_a_written_checkpoint_is_no_longer_claimed()
    {
        await using var pool = await StartAsync(1, 0);
        var disk = pool["node1"].Server.Spaces.Host.Disk;
        var (bytes, forCheckpoint) = (0L, TooMuch);
        var (steady, other) = (disk.Open(() => (bytes, true)), disk.Open(() => (0, true)));
        steady.Claim(0, () => 0);
        bytes += 5 * MiB;

        other.Claim(0, () => forCheckpoint);

        Assert.Equal(0, steady.Claim(0, () => 0)!.Floor);
        bytes += 2 * MiB;
        Assert.True(steady.Claim(0, () => 0)!.Floor >= TooMuch);
        forCheckpoint = 0;
        Assert.Equal(0, steady.Claim(0, () => 0)!.Floor);
    }

    [Fact]
    public async Task A_claim_from_the_middle_of_a_checkpoint_is_measured_again()
    {
        await using var pool = await StartAsync(1, 0);
        var (disk, written) = (pool["node1"].Server.Spaces.Host.Disk, 0L);
        disk.Open(() => (0, true)).Claim(0, () => TooMuch - written, TooMuch);
        disk.Open(() => (0, true)).Claim(0, () => written, TooMuch);

        written = TooMuch;

        Assert.True(disk.Surplus() < 0);
    }
}
