using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Replica;
using RecoverKV.Client;
using RecoverKV.Specs.Protocol;
using RecoverKV.Specs.Spaces;

namespace RecoverKV.Specs.Logs;

/// <summary>What a node that was killed logs at the default level.</summary>
public sealed class RecoveryLogSpec
{
    private const string Default = "log-level = WARNING";

    [Fact]
    public async Task It_names_its_addresses_its_checkpoint_its_gap_and_the_peer()
    {
        await using var pool = await TestPool.StartAsync(3, settings: Default);
        var checkpoint = await PutAsync(pool.Admin, 10);
        await UntilAllHaveAsync(pool, checkpoint);
        await pool.Admin.CheckpointAsync("node3");
        var before = await PutAsync(pool.Admin, 5);
        await UntilAllHaveAsync(pool, before);

        await pool["node3"].KillAsync();
        var last = await PutAsync(pool.Admin, 20);
        var lines = await RestartAsync(pool, "ReplicaInSync");

        Assert.Equal(["NodeListening", "JournalReplayed", "GapFilled", "ReplicaInSync"], lines.Select(l => l.Name));
        Assert.Contains($"serves clients and peers at {pool.AddressOf("node3")}, etcd's API at http", lines[0].Text);
        Assert.Matches(
            $@"^node3 loaded its checkpoint of 10 keys at uid {checkpoint}, and replayed [1-9]\d* events from SQLite "
            + $@"\(.*journal.db\); its log reaches uid {before}$",
            lines[1].Text);
        Assert.Matches(
            $"^node3 filled the gap of uids {before + 1} to {last} with entries from node[12]", lines[2].Text);
        Assert.Matches($"^node3 is in sync at uid {last}, and serves as a follower of node[12]$", lines[3].Text);
    }

    [Fact]
    public async Task It_names_the_peer_whose_checkpoint_it_has_copied()
    {
        await using var pool = await TestPool.StartAsync(3, settings: $"{Default}, log.keep = 0B, log-memory = 256KiB");
        var before = await PutAsync(pool.Admin, 1);
        await UntilAllHaveAsync(pool, before);

        await pool["node3"].KillAsync();
        for (var round = 0; round < 3; round++)
        {
            await PutAsync(pool.Admin, 20, bytes: 50_000);
            foreach (var node in new[] { "node1", "node2" }) await pool.Admin.CheckpointAsync(node);
        }

        var lines = await RestartAsync(pool, "ReplicaInSync");

        Assert.Single(lines, line => line.Name == "JournalReplayed");
        Assert.Matches(
            $@"^node3 filled the gap of uids {before + 1} to \d+ with the checkpoint of node[12]$",
            lines.First(line => line.Name == "GapFilled").Text);
    }

    [Fact]
    public async Task It_sums_up_its_key_spaces()
    {
        await using var pool = await TestPool.StartAsync(3, settings: Default);
        var spaces = new List<RecoverKvClient>();
        foreach (var name in new[] { "a", "b", "c", "d" })
        {
            spaces.Add(await pool.CreateAsync(name));
            await pool.NodesOfAsync(name);
            await PutAsync(spaces[^1], 1);
        }

        await pool["node3"].KillAsync();
        foreach (var space in spaces) await PutAsync(space, 5);
        var lines = await RestartAsync(pool, "SpacesRecovered");

        Assert.DoesNotContain(lines, line => line.Text.StartsWith("space ", StringComparison.Ordinal));
        Assert.Matches(
            @"^node3 has 4 key spaces in sync \(a, b, c, \.\.\.\): it loaded 0 checkpoints, replayed \d+ events from "
            + @"SQLite, and filled 4 gaps of 2\d uids from node[12]",
            Assert.Single(lines, line => line.Name == "SpacesRecovered").Text);
    }

    [Theory]
    [InlineData(false, "")]
    [InlineData(true, "n3 has caught up at uid 5, and serves outside the in-sync set")]
    public void A_member_outside_the_in_sync_set_has_recovered_only_if_it_is_to_stay_there(bool isSlow, string expected)
    {
        var kit = CoreKit.Start(3, 3, Given.Journal(Given.View1(1, 2), Given.Batch(1, 1, 5)));
        var lines = new List<string>();
        var log = new RecoveryLog(kit.Core, entry => lines.Add(entry.Message), summary: null);

        kit.Receive(1, Given.Beat(1, kit.Now, 5) with { Exclusion = isSlow ? Exclusion.Slow : Exclusion.None });
        log.Tick(kit.Now);

        Assert.Equal(expected, string.Concat(lines));
    }

    private static async Task<long> PutAsync(RecoverKvClient client, int count, int bytes = 1)
    {
        var uid = 0L;
        for (var i = 0; i < count; i++) uid = (await client.PutAsync($"key {i}", new string('v', bytes))).Uid;
        return uid;
    }

    private static Task UntilAllHaveAsync(TestPool pool, long uid) =>
        Network.RunningNodes.UntilAsync(pool.Admin, node => node.AppliedUid >= uid);

    private static async Task<List<(string? Name, string Text)>> RestartAsync(TestPool pool, string lastEvent)
    {
        using var log = new Lines();
        pool.Log = log;
        await pool.RestartAsync("node3");
        await Poll.UntilAsync(() => log.Any(line => line.Name == lastEvent), what: $"{lastEvent} is logged");
        return [.. log];
    }

    // Keeps what is no warning.
    private sealed class Lines : ConcurrentQueue<(string? Name, string Text)>, ILoggerFactory, ILogger
    {
        public ILogger CreateLogger(string categoryName) => this;

        public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

        public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel < LogLevel.Warning;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter) => Enqueue((eventId.Name, formatter(state, exception)));

        void IDisposable.Dispose()
        {
        }
    }
}
