using System.Collections.Concurrent;
using Akka.Configuration;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Testing;
using Xunit.Abstractions;
using Xunit.Sdk;
using static RecoverKV.Specs.Fronts.NodeWithUsers;

namespace RecoverKV.Specs.Reverts;

/// <summary>Checks history and reverts against <see cref="HistoryModel"/>, while users write through every front, keys
/// expire, the key history is compacted and sequencers are killed.</summary>
public sealed class RevertModelSpec(ITestOutputHelper output)
{
    private const string Reverter = "reverter";
    private static readonly string[] Prefixes = ["m/", "m/a", "m/b", "m/a1"];

    private static readonly Config ActorSettings = ConfigurationFactory
        .ParseString("akka { loggers = [], loglevel = OFF, stdout-loglevel = OFF }")
        .WithFallback(RecoverKV.Client.Akka.RecoverKvStore.RemoteConfig);

    private readonly ConcurrentQueue<SeenChange> _log = new();
    private readonly ConcurrentDictionary<long, string> _authors = new();
    private readonly ConcurrentQueue<SeenRevert> _reverts = new();
    private readonly ConcurrentQueue<(string Prefix, HistoryResult Result)> _histories = new();
    private RecoverKvClient _root = null!, _native = null!, _reverter = null!;
    private long _watched = 1, _compacted = 1, _needed = 1, _serial;

    private long Watched => Volatile.Read(ref _watched);

    [Fact]
    public async Task History_and_reverts_agree_with_the_model_which_detects_writes_without_conditions()
    {
        var start = DateTimeOffset.UtcNow;
        await using var cluster = await RecoverKvTestCluster.StartAsync(3, FrontWriters.Settings);
        foreach (var user in FrontWriters.Users.Append(Reverter))
            await AddUserAsync(cluster.Client, user, KeyRange.Prefix("m/"));
        await EnableAsync(cluster.Client);
        await using var root = _root = await ConnectAsync("root");
        await using var native = _native = await ConnectAsync("native");
        await using var reverter = _reverter = await ConnectAsync(Reverter);
        using var end = new CancellationTokenSource();
        var watch = WatchAsync(end.Token);

        for (var round = 0; round < 2; round++) await FailOverAsync(cluster, round);

        var model = await ModelAsync();
        foreach (var revert in _reverts) model.Check(revert);
        foreach (var (prefix, history) in _histories) model.Check(prefix, history, _authors, start);
        output.WriteLine(
            $"{_log.Count} changes, {_histories.Count} histories, {_reverts.Count} reverts, "
            + $"{_reverts.Sum(r => r.Result.Raced.Count)} raced keys, compacted to {_compacted}, "
            + string.Join(' ', _reverts.SelectMany(r => r.Steps).CountBy(step => step.Action)));

        var wrong = await _native.PutAsync("m/broken", "native:wrong");
        var broken = await RevertAsync("m/", isUndo: true, wrong.Revision, races: 1, dropsConditions: true);
        model = await ModelAsync();
        Assert.Contains(HistoryModel.Overwritten, Assert.Throws<TrueException>(() => model.Check(broken)).Message);
        await end.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => watch);

        Task<RecoverKvClient> ConnectAsync(string user) => RecoverKvClient.ConnectAsync(
            cluster.Endpoints,
            new RecoverKvClientOptions { User = user, Password = Password, Deadline = TimeSpan.FromMinutes(1) });
    }

    private static string KeyOf(Random random) => $"m/{"ab"[random.Next(2)]}{random.Next(24)}";

    private async Task FailOverAsync(RecoverKvTestCluster cluster, int round)
    {
        var sequencer = await cluster.WaitUntilReadyAsync();
        var node = cluster.Nodes.Last(each => each != sequencer).Server;
        // A system of its own has no connection to an earlier run of the node.
        using var system = Akka.Actor.ActorSystem.Create("writer", ActorSettings);
        using var fronts = new FrontWriters(node, _native, system.ActorSelection(node.ActorPath!));
        await fronts.LoginAsync();
        using var end = new CancellationTokenSource();
        Func<Random, Task>[] actions =
        [
            DeleteOrExpireAsync, CompactAsync, ReadHistoryAsync, RevertAsync,
            .. FrontWriters.Users.Select(user =>
                (Func<Random, Task>)(random => fronts.TryPutAsync(user, KeyOf(random), ValueOf(user)))),
        ];
        var loops = actions.Select((action, i) => LoopAsync(action, new Random(round * 100 + i))).ToList();
        try
        {
            await ProgressAsync();
            await sequencer.KillAsync();
            await ProgressAsync();
            await sequencer.StartAsync();
            await cluster.WaitUntilReadyAsync();
        }
        finally
        {
            await end.CancelAsync();
            await Task.WhenAll(loops);
        }

        async Task LoopAsync(Func<Random, Task> action, Random random)
        {
            for (; !end.IsCancellationRequested; await Task.Delay(random.Next(80))) await action(random);
        }

        // Waits until there are new cases of every kind: each user, an expiry, each action, a race and a compaction.
        Task ProgressAsync()
        {
            var (reverts, since, compacted) = (_reverts.Skip(_reverts.Count), Watched, Volatile.Read(ref _compacted));
            var entries = _histories.SelectMany(each => each.Result.Entries).Where(entry => entry.Revision > since);
            return Poll.UntilAsync(() => loops.Exists(loop => loop.IsFaulted)
                || (reverts.Count() >= 15 && reverts.Any(r => r.Result.Raced.Count > 0)
                    && reverts.SelectMany(r => r.Steps).DistinctBy(step => step.Action).Count() == 4
                    && entries.DistinctBy(entry => entry.User).Count() == FrontWriters.Users.Length + 2
                    && Volatile.Read(ref _compacted) > compacted));
        }
    }

    private string ValueOf(string user) => $"{user}:{Interlocked.Increment(ref _serial)}";

    private async Task DeleteOrExpireAsync(Random random)
    {
        if (random.Next(2) > 0)
        {
            await DeleteAsync(KeyRange.Prefix(KeyOf(random)));
            return;
        }

        var key = random.Next(2) == 0 ? KeyOf(random) : $"m/t{random.Next(24)}";
        await _native.PutAsync(key, ValueOf("native"), new PutOptions { TimeToLive = TimeSpan.FromMilliseconds(300) });
    }

    private async Task DeleteAsync(KeyRange range)
    {
        var deleted = await _native.ExecuteAsync(new Transaction([], [Operation.Delete(range)], []), default);
        if (deleted.Transaction!.Changed) _authors[deleted.Revision] = "native";
    }

    // It overtakes plans that are being read, but spares what a commit needs to notice a put and a delete.
    private async Task CompactAsync(Random random)
    {
        var revision = Volatile.Read(ref _needed) - random.Next(40, 200);
        if (revision <= _compacted) return;
        Volatile.Write(ref _compacted, revision);
        await _root.CompactAsync(revision);
    }

    private async Task ReadHistoryAsync(Random random)
    {
        var prefix = Prefixes[random.Next(Prefixes.Length)];
        var history = await _reverter.GetHistoryAsync(new() { Range = KeyRange.Prefix(prefix), Limit = 100_000 });
        Assert.InRange(history.OldestRevision, 1, Volatile.Read(ref _compacted));
        _histories.Enqueue((prefix, history));
    }

    private async Task RevertAsync(Random random)
    {
        Volatile.Write(ref _needed, Watched);
        var (revision, isUndo) = (Math.Max(1, Watched - random.Next(80)), random.Next(3) > 0);
        try
        {
            _reverts.Enqueue(
                await RevertAsync(Prefixes[random.Next(Prefixes.Length)], isUndo, revision, random.Next(3)));
        }
        catch (CompactedException)
        {
            Assert.True((isUndo ? revision - 1 : revision) < Volatile.Read(ref _compacted));
        }
    }

    // Just before the first write, one race is a put of one of its keys, and two are a put and a delete.
    private async Task<SeenRevert> RevertAsync(
        string prefix, bool isUndo, long revision, int races, bool dropsConditions = false)
    {
        using var plan = await _reverter.PlanRevertAsync(
            KeyRange.Prefix(prefix), isUndo ? RevertTarget.Undo(revision) : RevertTarget.ToRevision(revision));
        var (write, revisions) = (plan.Run!.Write, new List<long>());
        plan.Run.Write = async operations =>
        {
            if (races > 0) await _native.PutAsync(operations[0].Key, ValueOf("native"));
            if (races > 1) await DeleteAsync(KeyRange.Only(operations[0].Key));
            races = 0;
            if (dropsConditions) operations = [.. operations.Select(each => each with { ExpectedUid = null })];
            var written = await write(operations);
            if (written.Applied) revisions.Add(written.Revision);
            return written;
        };
        var result = await plan.CommitAsync();
        foreach (var written in revisions) _authors[written] = Reverter;
        return new SeenRevert(prefix, isUndo, revision, plan.ReadRevision, [.. plan.Steps], [.. revisions], result);
    }

    private async Task WatchAsync(CancellationToken end)
    {
        await foreach (var each in _root.WatchAsync(KeyRange.Prefix("m/"), new() { FromRevision = 1 }, end))
        {
            _log.Enqueue(new(each.Revision, $"{each.Key}", each.Text, each.Item.Lease, DateTimeOffset.UtcNow));
            if (each.IsLast) Volatile.Write(ref _watched, each.Revision);
        }
    }

    private async Task<HistoryModel> ModelAsync()
    {
        var last = await _native.PutAsync("m/last", ValueOf("native"));
        await Poll.UntilAsync(() => Watched >= last.Revision);
        return new HistoryModel([.. _log]);
    }
}
