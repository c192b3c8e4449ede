using System.Diagnostics;
using System.Text.Json;
using RecoverKV.Chaos.History;
using RecoverKV.Chaos.Load;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Simulation.Linearizability;

namespace RecoverKV.Chaos.Spaces;

/// <summary>Creates, loads, moves and deletes one key space after another, all with the same name.</summary>
internal sealed class Tenant(int number, RecoverKvClient admin, string[] contacts, Random random)
{
    public const int Count = 3;

    private const int Workers = 3;
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3), Think = TimeSpan.FromMilliseconds(100);

    private readonly string _name = $"tenant{number}";

    /// <summary>Runs all tenants until standard input ends, and reports each <see cref="SpaceLife"/>.</summary>
    public static Task<int> RunAllAsync(string[] contacts, string folder, int seed) => ClientProcess.RunAsync(
        contacts, 1, (client, end) => Task.WhenAll(Enumerable.Range(1, Count).Select(
            n => new Tenant(n, client, contacts, new Random(seed * Count + n)).RunAsync(folder, end))));

    private async Task RunAsync(string folder, CancellationToken end)
    {
        for (var round = 1; ; round++)
        {
            var life = new SpaceLife(_name, Path.Combine(folder, $"{_name}-{round}.json"));
            try
            {
                life = await LiveAsync(life, end);
            }
            catch (ChaosException e)
            {
                life = life with { Failure = e.Message };
            }

            ReportingProcess.Tell(life);
            if (life.Failure is not null || life.Nodes.Length > 0) return;
        }
    }

    private async Task<SpaceLife> LiveAsync(SpaceLife life, CancellationToken end)
    {
        await CommandAsync(
            "create", () => admin.CreateSpaceAsync(_name, new() { QuotaBytes = 16 << 20 }, null, CancellationToken.None),
            SpaceError.InUse);
        await using (var client = await RetryAsync(
            "connect", () => RecoverKvClient.ConnectAsync(contacts, new RecoverKvClientOptions { Space = _name })))
        {
            Key[] mark = ["used"];
            if ((await RetryAsync("read", async () => await client.GetManyAsync(mark)))[0].Version is not null)
                throw new ChaosException("a new space has the data of another");
            await RetryAsync(
                "write", async () => await client.WriteAsync([new WriteOperation(OperationKind.Put, "used", default)]));
            life = life with { Moves = await MoveUnderLoadAsync(client, life.History, end) };
            await AppendFinalReadsAsync(client, life.History);
        }

        if (end.IsCancellationRequested) return life with { Nodes = await ReadyNodesAsync() };
        await CommandAsync(
            "delete", () => admin.DeleteSpaceAsync(_name, _name, CancellationToken.None), SpaceError.NotFound);
        return life;
    }

    private async Task<int> MoveUnderLoadAsync(RecoverKvClient client, string path, CancellationToken end)
    {
        using var history = new HistoryFile.Writer(path);
        using var stop = new CancellationTokenSource();
        // All spaces use the same keys, but each tenant has its own values.
        var load = Task.WhenAll(Enumerable.Range(0, Workers).Select(i => new Worker(
                number * Workers + i, readsOnly: i == 0, new NativeLoadClient(client), history, Think, 400,
                random.Next())
            .RunAsync(stop.Token)));
        try
        {
            // The first tenant keeps its space for the whole run.
            var (moves, wanted) = (0, number == 1 ? int.MaxValue : random.Next(3));
            while (true)
            {
                await Task.Delay(random.Next(1000, 6000), CancellationToken.None);
                if (moves == wanted || end.IsCancellationRequested) return moves;
                var nodes = await ReadyNodesAsync();
                var from = nodes[random.Next(nodes.Length)];
                await CommandAsync(
                    "move", () => admin.MoveSpaceAsync(_name, from, null, CancellationToken.None), SpaceError.Invalid);
                // Some spaces are deleted during a move.
                if (number > 1 && random.Next(4) == 0) return moves;
                await ReadyNodesAsync(without: from);
                moves++;
            }
        }
        finally
        {
            await stop.CancelAsync();
            await load;
            history.End();
        }
    }

    // With a read of every key at its end, a history that lost an acknowledged write is not linearizable.
    private static async Task AppendFinalReadsAsync(RecoverKvClient client, string path)
    {
        var history = HistoryFile.Read(path);
        foreach (var key in history.SelectMany(entry => entry.Actions).Select(action => action.Key).ToHashSet())
        {
            var call = MonotonicClock.Now;
            Key[] keys = [Words.Key(key)];
            var read = await RetryAsync("read", async () => await client.GetManyAsync(keys));
            var (uid, value) = read[0].Version is { } found ? (found.Uid, Words.Number(found.Value.Span)) : (0, 0);
            var action = new KeyAction(ActionKind.Get, key) { Observed = value };
            history.Add(new HistoryEntry(0, call, MonotonicClock.Now, Outcome.Applied, 0, [action], [uid]));
        }

        using var file = new HistoryFile.Writer(path);
        history.ForEach(file.Add);
        file.End();
    }

    private Task<string[]> ReadyNodesAsync(string? without = null) => RetryAsync("become ready", async () =>
    {
        var space = await admin.GetSpaceAsync(_name);
        var nodes = space.Replicas.Select(replica => replica.Node).ToArray();
        return space.State == SpaceState.Ready && nodes.Length == 3 && nodes.All(node => node != without)
            ? nodes
            : throw new SpaceException(SpaceError.Unavailable, JsonSerializer.Serialize(space));
    });

    private static async Task CommandAsync(string what, Func<Task> send, SpaceError ifRepeated)
    {
        var attempts = 0;
        await RetryAsync(what, async () =>
        {
            try
            {
                attempts++;
                await send();
            }
            catch (SpaceException e) when (e.Reason == ifRepeated)
            {
                // Only an earlier attempt can have carried the command out.
                if (attempts == 1) throw new ChaosException($"the first attempt to {what} was refused: {e.Message}");
            }

            return true;
        });
    }

    private static async Task<T> RetryAsync<T>(string what, Func<Task<T>> call)
    {
        for (var clock = Stopwatch.StartNew(); ; await Task.Delay(300))
        {
            try
            {
                return await call();
            }
            catch (RecoverKvException e)
            {
                if (clock.Elapsed > Patience) throw new ChaosException($"could not {what} in {Patience}: {e.Message}");
            }
        }
    }
}
