using System.Text.RegularExpressions;
using RecoverKV.Actors;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Checkpoints;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.MultiNode.Specs.Harness;
using RecoverKV.Specs;

namespace RecoverKV.MultiNode.Specs;

/// <summary>R10: nodes begin with a checkpoint and replay the end of their journal.</summary>
public sealed class CheckpointSpec : MultiNodeSpec
{
    private static async Task<AdminReply> CheckpointAsync(TestCluster cluster, TestNode node)
    {
        var reply = await cluster.Client.AskAsync<AdminReply>(node, new CheckpointNode(cluster.Client.NextId()));
        Assert.True(reply is { Done: true }, reply?.Text ?? "no answer");
        return reply!;
    }

    // Its memory of the log is empty, so that all that is in the checkpoint is not replayed.
    private Task<TestCluster> StartAsync() => StartClusterAsync(3, "recoverkv.log-memory = 0B");

    [Fact]
    public async Task All_nodes_come_back_from_their_checkpoints_with_all_that_was_written()
    {
        var cluster = await StartAsync();
        await Load.WriteAsync(cluster, "before", 2000);
        await cluster.AssertAllEqualAsync();
        foreach (var node in cluster.Nodes)
            Assert.Contains("keys at uid", (await CheckpointAsync(cluster, node)).Text, StringComparison.Ordinal);
        await Load.WriteAsync(cluster, "after", 300);
        foreach (var node in cluster.Nodes) await node.CrashAsync();

        // What the checkpoints stand for is not read: each node comes up without it.
        foreach (var node in cluster.Nodes) Journals.Blank(Path.Combine(node.Data, JournalFile.Name), upTo: 5);
        foreach (var node in cluster.Nodes) await cluster.StartAsync(node);
        await cluster.AssertAllEqualAsync();
        await Load.WriteAsync(cluster, "again", 300);
        await cluster.AssertAllEqualAsync();
    }

    [Fact]
    public async Task A_reader_keeps_its_checkpoint_while_another_client_gets_a_newer_one()
    {
        var cluster = await StartAsync();
        await Load.WriteAsync(cluster, "before", 300, valueLength: 1000);
        var node = cluster.Nodes[1];
        await using var client = await RecoverKvClient.ConnectAsync(node.Endpoint);
        await using var other = await RecoverKvClient.ConnectAsync(node.Endpoint);
        await client.CheckpointAsync(node.Name);
        var first = (await client.BackupPartAsync(node.Name, -1, default, default))!;
        var begun = StateCodec.DecodeChunk(first.Part);

        await Load.WriteAsync(cluster, "after", 10);
        await cluster.AssertAllEqualAsync();
        await other.CheckpointAsync(node.Name);

        Assert.True((await other.BackupPartAsync(node.Name, -1, default, default))!.At > first.At);
        var second = (await client.BackupPartAsync(node.Name, first.At, StateCodec.Encode(begun.Next!), default))!;
        Assert.Equal((first.At, begun.Totals), (second.At, StateCodec.DecodeChunk(second.Part).Totals));
    }

    [Fact]
    public async Task An_idle_node_sends_large_parts_in_rows_only_to_a_client_that_asks_for_them()
    {
        var cluster = await StartAsync();
        await Load.WriteAsync(cluster, "before", 300, valueLength: 1000);
        var node = cluster.Nodes[1];
        await using var client = await RecoverKvClient.ConnectAsync([$"{node.Host}:{node.Port}"]);
        await client.CheckpointAsync(node.Name);

        async Task<StatePart> FirstAsync(int maxBytes) => StateCodec.DecodeChunk(
            (await client.BackupPartAsync(node.Name, -1, default, default, maxBytes))!.Part).Part;
        var large = await Poll.UntilAsync(() => FirstAsync(int.MaxValue), part => part.KeyCount >= 300);
        var small = await FirstAsync(0);

        Assert.Empty(large.Keys);
        Assert.Empty(small.Rows);
        Assert.InRange(small.Keys.Count, 1, BackupRequest.SmallPart / 1000);
    }

    [Fact]
    public async Task A_node_returns_to_small_parts_while_the_cluster_has_writes()
    {
        var cluster = await StartAsync();
        await Load.WriteAsync(cluster, "before", 300, valueLength: 1000);
        var node = cluster.Nodes[1];
        await using var client = await RecoverKvClient.ConnectAsync([$"{node.Host}:{node.Port}"]);
        await client.CheckpointAsync(node.Name);
        async Task<int> PartBytesAsync() =>
            (await client.BackupPartAsync(node.Name, -1, default, default, int.MaxValue))!.Part.Length;
        await Poll.UntilAsync(PartBytesAsync, bytes => bytes > 2 * BackupRequest.SmallPart);

        var round = 0;
        await Poll.UntilAsync(
            async () =>
            {
                await Load.WriteAsync(cluster, $"during {round++}", 100);
                return await PartBytesAsync();
            },
            bytes => bytes is > BackupRequest.SmallPart / 2 and <= BackupRequest.SmallPart + 1000);
    }

    [Fact]
    public async Task A_checkpoint_that_a_reader_finds_damaged_is_made_anew_while_the_node_runs()
    {
        var cluster = await StartAsync();
        await Load.WriteAsync(cluster, "before", 300);
        var node = cluster.Nodes[1];
        await using var client = await RecoverKvClient.ConnectAsync([$"{node.Host}:{node.Port}"]);
        await client.CheckpointAsync(node.Name);
        // What a client asks for says nothing of it.
        await client.BackupPartAsync(node.Name, -1, new byte[] { 99 }, CancellationToken.None);
        Assert.Null((await cluster.Client.StatusAsync(node))!.Reason);
        DamageFirstPart(Path.Combine(node.Data, CheckpointFile.Name));

        Task<BackupPart?> ReadAsync() => client.BackupPartAsync(node.Name, -1, default, CancellationToken.None);
        Assert.Equal(-1, (await ReadAsync())!.At);
        await Poll.UntilAsync(ReadAsync, part => part is { At: > 0 });
    }

    [Fact]
    public async Task What_history_has_given_up_leaves_the_checkpoint_though_nothing_is_written_any_more()
    {
        const int Many = 1500;
        // In quiet times a tenth of these is enough.
        var cluster = await StartClusterAsync(3, $"recoverkv.checkpoint.writes = {5 * Many}");
        await Load.WriteAsync(cluster, "before", Many);
        await cluster.AssertAllEqualAsync();
        foreach (var node in cluster.Nodes) await CheckpointAsync(cluster, node);

        var session = await TestSession.OpenAsync(cluster);
        var last = await session.WriteAsync(new WriteOperation(OperationKind.Put, "last", default));
        await session.SendAsync(session.Next(new Compact(last.Revision)));

        await cluster.WaitUntilAsync(
            "no checkpoint has the history before",
            _ => cluster.Nodes.All(n => ChangesIn(Path.Combine(n.Data, CheckpointFile.Name)) < Many));
    }

    private static long ChangesIn(string store)
    {
        var totals = CheckpointFile.HeadOf(store)!.Totals;
        return totals.LastChange - totals.FirstChange + 1;
    }

    [Fact]
    public async Task A_node_with_a_checkpoint_serves_gaps_from_the_journal_before_it()
    {
        var cluster = await StartAsync();
        await Load.WriteAsync(cluster, "before", 1500);
        var sequencer = await cluster.SequencerAsync();
        var down = cluster.Nodes.First(n => n != sequencer);
        await down.CrashAsync();
        Directory.Delete(down.Data, recursive: true);
        foreach (var node in cluster.Nodes.Where(n => n.IsRunning).ToArray())
        {
            await CheckpointAsync(cluster, node);
            await node.CrashAsync();
            await cluster.StartAsync(node);
        }

        await cluster.StartAsync(down);
        await cluster.AssertAllEqualAsync();
        Assert.True(await down.FetchedUidsAsync() >= 1500);
    }

    [Fact]
    public async Task A_checkpoint_that_is_damaged_is_set_aside_and_the_journal_replayed()
    {
        var cluster = await StartAsync();
        await Load.WriteAsync(cluster, "before", 500);
        await cluster.AssertAllEqualAsync();
        var node = cluster.Nodes[0];
        await CheckpointAsync(cluster, node);
        await node.CrashAsync();
        var store = Path.Combine(node.Data, CheckpointFile.Name);
        DamageFirstPart(store);

        await cluster.StartAsync(node);
        await cluster.AssertAllEqualAsync();
        Assert.True(File.Exists(store + CheckpointSnapshotStore.Damaged));
        await CheckpointAsync(cluster, node);
        await node.CrashAsync();
        await cluster.StartAsync(node);
        await cluster.AssertAllEqualAsync();
    }

    [Fact]
    public async Task A_checkpoint_of_another_node_or_store_is_set_aside_if_the_journal_has_everything()
    {
        var cluster = await StartAsync();
        using var copies = new TemporaryFolder();
        var node = cluster.Nodes[0];
        var store = Path.Combine(node.Data, CheckpointFile.Name);
        foreach (var other in await CheckpointsOfOthersAsync(cluster, copies))
        {
            await node.CrashAsync();
            var whose = PutInPlace(other, store);
            await cluster.StartAsync(node);
            await cluster.WaitUntilAsync("it is said", _ => MemoryLogger.Lines(node.Log).Any(l => l.Contains(whose)));
            Assert.EndsWith(
                $"{store} cannot be used: it belongs to {whose}. Quarantining it as store.db.damaged and replaying "
                + "the whole journal [4205 CheckpointUnusable]",
                Assert.Single(MemoryLogger.Lines(node.Log), l => l.Contains(whose)), StringComparison.Ordinal);
            await cluster.AssertAllEqualAsync();
            Assert.Equal(whose, CheckpointFile.HeadOf(store + CheckpointSnapshotStore.Damaged)!.Replica);
            Assert.Empty(Directory.GetDirectories(node.Data));
        }
    }

    [Fact]
    public async Task A_checkpoint_of_another_node_or_store_is_refused_if_the_journal_needs_its_own()
    {
        var cluster = await StartClusterAsync(3, TransferSpec.Forgetful);
        using var copies = new TemporaryFolder();
        var node = cluster.Nodes[0];
        var store = Path.Combine(node.Data, CheckpointFile.Name);
        var others = await CheckpointsOfOthersAsync(cluster, copies);
        await CheckpointAsync(cluster, node);
        await node.ForgetsAsync();
        await node.CrashAsync();
        var own = Copy(node, copies.File("own"));
        foreach (var other in others)
        {
            var whose = PutInPlace(other, store);
            await node.StartAsync();
            var failure = await Assert.ThrowsAnyAsync<NodeFailedException>(
                () => node.Run!.Completion.WaitAsync(TestCluster.Timeout));
            await node.CrashAsync();
            Assert.Equal(
                $"{store} is the checkpoint of {whose}, not of {CheckpointFile.HeadOf(own)!.Replica}, whose journal "
                + $"begins at event N. Restore this node's own checkpoint. {JournalFile.HowToStartOver(store)}",
                Regex.Replace(failure.Message, @"event \d+", "event N"));
            Assert.Equal(whose, CheckpointFile.HeadOf(store)!.Replica);
            Assert.Empty(Directory.GetDirectories(node.Data));
        }

        PutInPlace(own, store);
        await cluster.StartAsync(node);
        await cluster.AssertAllEqualAsync();
    }

    // After some writes: that of the second node, and that of a node of another store that has the first one's name.
    private static async Task<string[]> CheckpointsOfOthersAsync(TestCluster cluster, TemporaryFolder copies)
    {
        await using var other = await TestCluster.StartAsync(1);
        await Load.WriteAsync(other, "foreign", 20);
        await CheckpointAsync(other, other.Nodes[0]);
        await Load.WriteAsync(cluster, "before", 200);
        await cluster.AssertAllEqualAsync();
        await CheckpointAsync(cluster, cluster.Nodes[1]);
        return [Copy(cluster.Nodes[1], copies.File("peer")), Copy(other.Nodes[0], copies.File("stranger"))];
    }

    private static string Copy(TestNode node, string to)
    {
        File.Copy(Path.Combine(node.Data, CheckpointFile.Name), to);
        return to;
    }

    private static void DamageFirstPart(string store)
    {
        using var file = new FileStream(store, FileMode.Open, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete);
        file.Position = PartFormat.Preamble.Length + PartFormat.HeaderBytes;
        file.Write(new byte[512]);
    }

    // Gives the replica whose checkpoint it is.
    private static string PutInPlace(string checkpoint, string store)
    {
        JournalFile.Delete(store);
        File.Copy(checkpoint, store);
        return CheckpointFile.HeadOf(checkpoint)!.Replica;
    }

    [Fact]
    public async Task A_journal_that_lost_what_the_checkpoint_has_seen_is_not_trusted()
    {
        var cluster = await StartAsync();
        await Load.WriteAsync(cluster, "before", 200);
        await cluster.AssertAllEqualAsync();
        var sequencer = await cluster.SequencerAsync();
        var node = cluster.Nodes.First(n => n != sequencer);
        await CheckpointAsync(cluster, node);
        await node.CrashAsync();
        var head = CheckpointFile.HeadOf(Path.Combine(node.Data, CheckpointFile.Name))!;
        Journals.Cut(Path.Combine(node.Data, JournalFile.Name), from: head.Base.Fact);
        // Nothing but the checkpoint tells of it.
        File.Delete(Path.Combine(node.Data, JournalCount.Name));

        await cluster.StartAsync(node);
        Assert.Equal(NodeExit.Restart, await node.Run!.Completion.WaitAsync(TestCluster.Timeout));
        Assert.Single(Directory.GetFiles(Path.Combine(node.Data, "retired-1"), CheckpointFile.Name));
        await node.CrashAsync();
        await cluster.StartAsync(node);
        await cluster.AssertAllEqualAsync();
    }
}
