using System.Collections.Concurrent;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Testing;
using Xunit.Abstractions;

namespace RecoverKV.Specs.Reverts;

/// <summary>Checks history and reverts against <see cref="HistoryModel"/> with little memory and small history files,
/// while nodes are killed, replaced and lose their files. Every undo that was promised must work.</summary>
public sealed class UndoModelSpec(ITestOutputHelper output)
{
    private const string Settings = """
        recoverkv {
          history { keep-time = 7d, keep-bytes = 32KiB, keep-disk = 4MiB }
          checkpoint.bytes = 1MiB, log.keep = 0
        }
        """;

    private const int FillerBytes = 10_000;
    private static readonly KeyRange Modelled = KeyRange.Prefix("m/");

    private readonly ConcurrentQueue<SeenChange> _log = new();
    private readonly Dictionary<string, string> _present = [];
    private readonly List<SeenRevert> _reverts = [];

    // Each promise holds until so many bytes have been written in all.
    private readonly List<(long Revision, long UntilBytes)> _promises = [];
    private readonly Random _random = new(1);
    private RecoverKvClient _client = null!;
    private long _bytes, _fromFiles, _beyondFiles;

    [Fact]
    public async Task Every_promised_undo_works_through_kills_and_replaced_nodes()
    {
        await using var cluster = await RecoverKvTestCluster.StartAsync(3, Settings);
        await using var client = _client =
            await RecoverKvClient.ConnectAsync(cluster.Endpoints, new() { Deadline = TimeSpan.FromMinutes(1) });
        var (first, second) = (cluster.Nodes[0], cluster.Nodes[1]);
        Func<Task>[] faults =
        [
            () => RestartAsync(cluster.Nodes, static _ => { }),
            () => RestartAsync([first], data => Directory.Delete(data, recursive: true)),
            () => RestartAsync([second], data => Directory.Delete(Path.Combine(data, "history"), recursive: true)),
            () => RestartAsync(cluster.Nodes, static _ => { }),
            () => Task.CompletedTask,
            () => Task.CompletedTask,
        ];

        foreach (var fault in faults)
        {
            for (var i = 0; i < 12; i++) await ChangeAsync();
            await fault();
            await cluster.WaitUntilReadyAsync();
            foreach (var (revision, until) in _promises.OrderBy(_ => _random.Next()).Take(12).ToList())
                await RevertAsync(revision, isPromised: _bytes < until);
        }

        var model = new HistoryModel([.. _log]);
        _reverts.ForEach(model.Check);
        output.WriteLine($"{_reverts.Count} reverts, {_fromFiles} from the files, {_beyondFiles} beyond them");
        Assert.True(_fromFiles >= 30 && _beyondFiles > 0);
    }

    [Fact]
    public async Task A_compaction_erases_a_secret_also_on_a_node_that_was_away()
    {
        await using var cluster = await RecoverKvTestCluster.StartAsync(3, Settings);
        _client = cluster.Client;
        await _client.PutAsync("password", "leaked-secret");
        var rotated = (await _client.PutAsync("password", "rotated")).Revision;
        await FillAsync(10);
        await Poll.UntilAsync(() => cluster.Nodes.All(HasSecret));
        foreach (var node in cluster.Nodes) await _client.CheckpointAsync(node.Name);
        await cluster.Nodes[2].KillAsync();
        await Assert.ThrowsAsync<CompactedException>(
            () => _client.RangeAsync(new RangeQuery { Range = KeyRange.All, Revision = rotated }));

        await _client.CompactAsync(rotated);
        await cluster.Nodes[2].StartAsync();

        await Poll.UntilAsync(() => !cluster.Nodes.Any(HasSecret));
        var history = await _client.GetHistoryAsync(new());
        Assert.Equal((rotated, 10), (history.OldestRevision, history.Entries.Count));
        Assert.InRange(history.CompactedRevision, rotated + 1, history.Revision);
        await Assert.ThrowsAsync<CompactedException>(() => _client.CompactAsync(rotated));

        static bool HasSecret(RecoverKvTestNode node)
        {
            try
            {
                return Directory.GetFiles(Path.Combine(node.Settings.Data, "history"))
                    .Any(file => File.ReadAllBytes(file).AsSpan().IndexOf("leaked-secret"u8) >= 0);
            }
            catch (IOException)
            {
                return false;
            }
        }
    }

    [Fact]
    public async Task History_that_is_older_than_its_time_leaves_the_files()
    {
        const string settings = $"{Settings}\nrecoverkv.history.keep-time = 4s";
        await using var cluster = await RecoverKvTestCluster.StartAsync(1, settings);
        _client = cluster.Client;
        var directory = Path.Combine(cluster.Nodes[0].Settings.Data, "history");
        await FillAsync(10);

        await Poll.UntilAsync(() => Directory.Exists(directory));
        await Poll.UntilAsync(() => !Directory.Exists(directory));
    }

    private static async Task RestartAsync(IReadOnlyList<RecoverKvTestNode> nodes, Action<string> change)
    {
        foreach (var node in nodes) await node.KillAsync();
        foreach (var node in nodes) change(node.Settings.Data);
        await Task.WhenAll(nodes.Select(node => node.StartAsync()));
    }

    private async Task FillAsync(int count)
    {
        for (var i = 0; i < count; i++) await _client.PutAsync("busy", new byte[FillerBytes]);
        _bytes += count * (FillerBytes + UndoRoom.KeyOverhead + 4);
    }

    private async Task ChangeAsync()
    {
        var key = $"m/{_random.Next(40)}";
        var value = _present.ContainsKey(key) && _random.Next(3) == 0 ? null : $"v{_log.Count}";
        var written = value is null ? await _client.DeleteAsync(key) : await _client.PutAsync(key, value);
        Record(written.Revision, key, value);
        var query = new HistoryQuery(HistoryQuestion.Window, After: written.Revision - 1);
        var (page, _) = await _client.History.AskAsync(Modelled, query, default);
        Assert.False(page.Room.IsOutgrown);
        _promises.Add((written.Revision, _bytes + page.Room.Bytes));
        await FillAsync(8);
    }

    // A watch would fall behind so short a history in memory.
    private void Record(long revision, string key, string? value)
    {
        _log.Enqueue(new SeenChange(revision, key, value, 0, DateTimeOffset.UtcNow));
        if (value is null) _present.Remove(key);
        else _present[key] = value;
        _bytes += 100;
    }

    private async Task RevertAsync(long revision, bool isPromised)
    {
        var isUndo = _random.Next(3) > 0;
        try
        {
            using var plan = await _client.PlanRevertAsync(
                Modelled, isUndo ? RevertTarget.Undo(revision) : RevertTarget.ToRevision(revision));
            var result = await plan.CommitAsync();
            foreach (var step in plan.Steps.Where(step => step.IsWrite))
                Record(result.LastRevision, $"{step.Key}", (await _client.GetAsync(step.Key)).Text);
            _reverts.Add(
                new("m/", isUndo, revision, plan.ReadRevision, [.. plan.Steps], [result.LastRevision], result));
            var history = await _client.GetHistoryAsync(new() { Range = Modelled, Limit = 1000 });
            Assert.Equal(
                _log.Select(change => change.Revision).Distinct().Where(r => r > history.OldestRevision).Reverse(),
                history.Entries.Select(entry => entry.Revision));
            if (revision < history.CompactedRevision) _fromFiles++;
        }
        catch (CompactedException) when (!isPromised)
        {
            _beyondFiles++;
        }
    }
}
