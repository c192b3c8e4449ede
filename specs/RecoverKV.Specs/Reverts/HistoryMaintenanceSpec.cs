using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Specs.Host;
using RecoverKV.Specs.Spaces;

namespace RecoverKV.Specs.Reverts;

/// <summary>R13: an undo outlasts maintenance, because a replica copies the history files that it lacks.</summary>
public sealed class HistoryMaintenanceSpec
{
    private const string Settings = """
        history { keep-time = 7d, keep-bytes = 32KiB, keep-disk = 8MiB }
        checkpoint.bytes = 1MiB, log.keep = 0, log-memory = 256KiB
        """;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_delete_can_be_undone_after_each_node_has_taken_the_state_of_a_peer(bool losesDisk)
    {
        await using var pool = await TestPool.StartAsync(3, settings: Settings);
        RecoverKvClient[] spaces = [pool.Admin, await pool.CreateAsync("shop")];
        await pool.NodesOfAsync("shop");
        var before = new List<long>();
        foreach (var space in spaces)
        {
            before.Add((await space.PutAsync("precious", "value")).Revision);
            await space.DeleteAsync("precious");
            await FillAsync(space);
        }

        foreach (var node in pool.Nodes.ToList())
        {
            await node.StopAsync();
            if (losesDisk) Directory.Delete(node.Settings.Data, recursive: true);
            foreach (var space in spaces) await OutrunAsync(pool, space, node.Name);
            await pool.RestartAsync(node.Name);
            var next = pool.Nodes.First(other => other.Name != node.Name).Name;
            await Poll.UntilAsync(async () => (await pool.RunAsync($"pool ok-to-stop {next}")).Code == 0);
        }

        foreach (var (space, revision) in spaces.Zip(before))
        {
            await space.RevertAsync(KeyRange.Only("precious"), RevertTarget.ToRevision(revision));
            Assert.Equal("value", (await space.GetAsync("precious")).Text);
        }
    }

    [Fact]
    public async Task It_can_be_undone_after_the_only_replica_has_moved()
    {
        await using var pool = await TestPool.StartAsync(3, settings: Settings);
        var space = await pool.CreateAsync("shop", replicas: 1);
        var from = Assert.Single(await pool.NodesOfAsync("shop"));
        var before = (await space.PutAsync("precious", "value")).Revision;
        await space.DeleteAsync("precious");
        await FillAsync(space);
        await FillAsync(space);
        await space.CheckpointAsync(from);

        Assert.Equal(0, (await pool.RunAsync($"space move shop {from}")).Code);
        await pool.UntilEmptyAsync(from);

        await space.RevertAsync(KeyRange.Only("precious"), RevertTarget.ToRevision(before));
        Assert.Equal("value", (await space.GetAsync("precious")).Text);
    }

    [Fact]
    public async Task Verify_reports_the_files_of_a_stopped_node_and_their_damage()
    {
        await using var pool = await TestPool.StartAsync(1, settings: Settings);
        await FillAsync(pool.Admin);
        await pool.Admin.CheckpointAsync("node1");
        await pool["node1"].StopAsync();
        var data = pool["node1"].Settings.Data;
        var intact = await CommandRun.OfAsync(["verify", data]);
        Assert.Contains("its history files reach back to revision 1", intact.Output, StringComparison.Ordinal);

        var file = Directory.GetFiles(Path.Combine(data, "history"), "*.changes").Min()!;
        var bytes = await File.ReadAllBytesAsync(file);
        bytes[bytes.Length / 2] ^= 1;
        await File.WriteAllBytesAsync(file, bytes);

        var damaged = await CommandRun.OfAsync(["verify", data]);
        Assert.Equal((0, true), (intact.Code, damaged.Code != 0));
        Assert.Contains($"{file} cannot be used", damaged.Output + damaged.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_compaction_that_a_node_has_missed_erases_the_secret_and_no_later_change()
    {
        await using var pool = await TestPool.StartAsync(3, settings: Settings);
        await pool.Admin.PutAsync("password", "leaked-secret");
        var rotated = (await pool.Admin.PutAsync("password", "rotated")).Revision;
        await FillAsync(pool.Admin);
        var history = Path.Combine(pool["node3"].Settings.Data, "history");
        await Poll.UntilAsync(async () => await OldestAsync() is { Revision: 1, DiskBytes: > 0 });
        await pool.Admin.CheckpointAsync("node3");
        await pool["node3"].StopAsync();
        Assert.True(HasSecret());

        await pool.Admin.CompactAsync(rotated);
        await OutrunAsync(pool, pool.Admin, "node3");
        await pool.RestartAsync("node3");

        await Poll.UntilAsync(async () => await OldestAsync() is { IsCopying: false } at && at.Revision == rotated);
        await pool["node3"].StopAsync();
        Assert.False(HasSecret());

        async Task<HistoryFigures?> OldestAsync() =>
            (await pool.Admin.GetStatusAsync()).Nodes.Single(node => node.Node == "node3").Figures?.History;

        bool HasSecret() => Directory.GetFiles(history)
            .Any(file => File.ReadAllBytes(file).AsSpan().IndexOf("leaked-secret"u8) >= 0);
    }

    // Afterwards, all earlier changes have left the memory.
    private static async Task FillAsync(RecoverKvClient space)
    {
        var last = 0L;
        for (var i = 0; i < 25; i++) last = (await space.PutAsync("busy", new byte[30_000])).Revision;
        await Poll.UntilAsync(async () => (await space.GetHistoryAsync(new())).CompactedRevision > last - 5);
    }

    // The others truncate their journals, so the absent node needs a state transfer.
    private static async Task OutrunAsync(TestPool pool, RecoverKvClient space, string absent)
    {
        await FillAsync(space);
        foreach (var other in pool.Nodes.Where(node => node.Name != absent)) await space.CheckpointAsync(other.Name);
    }
}
