using RecoverKV.Client;

namespace RecoverKV.Chaos.Spaces;

/// <summary>Creates, loads, moves and deletes one key space after another, all with the same name.</summary>
internal sealed class Tenant(int number, ChaosPool pool, Findings findings, Random random) : IDisposable
{
    // The tenant holds it, except while its space is loaded and does not move.
    private readonly SemaphoreSlim _managing = new(0);
    private SpaceLoad? _load;

    public string Name { get; } = $"tenant{number}";

    /// <summary>Runs until the end, and leaves the last space in the pool.</summary>
    public async Task RunAsync(string folder, CancellationToken end)
    {
        try
        {
            for (var round = 1; ; round++)
            {
                await CommandAsync("create", CreateAsync, SpaceError.InUse);
                findings.Count("Spaces created");
                using (_load = new SpaceLoad(pool, findings, Name, Path.Combine(folder, $"{Name}-{round}.json")))
                    await _load.RunAsync(number, random, () => MoveAsync(end));
                if (end.IsCancellationRequested) return;
                await CommandAsync("delete", DeleteAsync, SpaceError.NotFound);
                findings.Count("Spaces deleted");
            }
        }
        finally
        {
            _load = null;
            _managing.Release();
        }
    }

    /// <summary>Keeps the space from being moved or deleted until <see cref="Release"/>. Its load continues.</summary>
    public Task HoldAsync() => _managing.WaitAsync();

    public void Release() => _managing.Release();

    /// <summary>Reads the whole space into its history, while it is held.</summary>
    public Task ReadAllAsync() => _load?.ReadAllAsync() ?? throw new ChaosException($"{Name} has given up");

    public void Dispose()
    {
        _load?.Dispose();
        _managing.Dispose();
    }

    private async Task CreateAsync() => await pool.Admin.CreateSpaceAsync(Name, new() { QuotaBytes = 16 << 20 });

    private Task DeleteAsync() => pool.Admin.DeleteSpaceAsync(Name, Name);

    private async Task MoveAsync(CancellationToken end)
    {
        // The first tenant keeps its space for the whole run.
        for (var left = number == 1 ? int.MaxValue : random.Next(3); ; left--)
        {
            Release();
            await Task.Delay(random.Next(1000, 6000), CancellationToken.None);
            await HoldAsync();
            if (left == 0 || end.IsCancellationRequested) return;
            var from = (await pool.NodesOfAsync(Name))[random.Next(ChaosPool.Replicas)];
            await CommandAsync(
                "move", () => pool.Admin.MoveSpaceAsync(Name, from.Name, null, CancellationToken.None),
                SpaceError.Invalid);
            // Some spaces are deleted during a move.
            if (number > 1 && random.Next(4) == 0) return;
            await pool.NodesOfAsync(Name, without: from);
            findings.Count("Spaces moved");
        }
    }

    private async Task CommandAsync(string what, Func<Task> send, SpaceError ifRepeated)
    {
        var attempts = 0;
        await pool.RetryAsync(what, async () =>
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
}
