using RecoverKV.Client;
using RecoverKV.Specs.Host;

namespace RecoverKV.Specs.Spaces;

/// <summary>The history files of key spaces on a small volume.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class HistoryDiskSpec
{
    private const long MiB = TestPool.MiB;

    [NamespaceFact("--mount")]
    public async Task A_busy_space_shortens_only_its_own_history_and_the_files_give_way_before_a_write_is_refused()
    {
        await using var node = new SmallVolumeNode(
            256, "history.keep-time = 7d, checkpoint.bytes = 4MiB, log.keep = 1MiB, log-memory = 1MiB");
        await node.StartAsync();
        var (quiet, busy) = (await node.CreateAsync("quiet", 16), await node.CreateAsync("busy", 16));
        await quiet.PutAsync("color", "good");
        var mistake = await quiet.PutAsync("color", "bad");
        await WriteAsync(node, quiet, 8);

        await WriteAsync(node, busy, 300);

        Assert.InRange((await busy.GetHistoryAsync(new())).OldestRevision, 2, long.MaxValue);
        Assert.InRange(node.HistoryBytes, 40 * MiB, 128 * MiB);
        await node.KillAsync();
        await node.StartAsync();
        await quiet.RevertAsync(KeyRange.Only("color"), RevertTarget.Undo(mistake.Revision));
        Assert.Equal("good", (await quiet.GetAsync("color")).Text);

        node.Leave(0);
        await WriteAsync(node, busy, 20);

        Assert.InRange(node.HistoryBytes, 0, 40 * MiB);
        Assert.DoesNotContain("The disk is full", node.Log);
    }

    // The files get half of what the journals leave. On a volume in memory, writes can outrun a journal's truncation.
    private static async Task WriteAsync(SmallVolumeNode node, RecoverKvClient client, int mebibytes)
    {
        for (var i = 0; i < 8 * mebibytes; i++)
        {
            await client.PutAsync("status", new byte[MiB / 8]);
            if (i % 8 == 0) await Poll.UntilAsync(() => node.JournalBytes < 32 * MiB);
        }
    }
}
