using RecoverKV.Client;

namespace RecoverKV.Specs.Spaces;

/// <summary>The spaces of a pool with the data that they must have, for the procedures of the manual.</summary>
internal sealed class Tenants(TestPool pool)
{
    private readonly Dictionary<string, List<string>> _values = new() { ["default"] = [] };

    /// <summary>Creates spaces on certain nodes, as <c>"a:node1,node2"</c>, and writes to all.</summary>
    public static async Task<Tenants> CreateAsync(TestPool pool, params string[] spaces)
    {
        var tenants = new Tenants(pool);
        foreach (var parts in spaces.Select(space => space.Split(':', ',')))
        {
            // A drain would move the spaces that exist, so a wrong replica is moved instead.
            await (await pool.CreateAsync(parts[0], parts.Length - 1)).DisposeAsync();
            var placed = await pool.NodesOfAsync(parts[0]);
            foreach (var (from, to) in placed.Except(parts).Zip(parts[1..].Except(placed)))
                await pool.Admin.MoveSpaceAsync(parts[0], from, to);
            tenants._values[parts[0]] = [];
        }

        await tenants.UntilReadyAsync();
        await tenants.CheckAsync();
        return tenants;
    }

    /// <summary>Waits until each space is ready, and no other is listed.</summary>
    public Task UntilReadyAsync() => Poll.UntilAsync(
        async () => string.Join(' ', (await pool.Admin.ListSpacesAsync()).Select(space =>
            $"{space.Name}={space.State}" + (space.State == SpaceState.Ready
                ? ""
                : string.Concat(space.Replicas.Select(replica => $" ({replica.Node}: {replica.Problem})"))))),
        all => all == string.Join(' ', _values.Keys.Skip(1).Order().Select(name => $"{name}=Ready")));

    /// <summary>Compares the data of these spaces or of all, and adds a key to each.</summary>
    public Task CheckAsync(params string[] spaces) =>
        Task.WhenAll((spaces.Length > 0 ? spaces : [.. _values.Keys]).Select(async space =>
        {
            var running = pool.Nodes.Where(node => node.IsRunning).Select(node => node.Server.Endpoint);
            await using var client = await RecoverKvClient.ConnectAsync(running, pool.Options with { Space = space });
            var values = _values[space];
            Assert.Equal(values, (await client.RangeAsync(KeyRange.Prefix("k"))).Items.Select(item => item.Text));
            values.Add($"{space} {Guid.NewGuid()}");
            await client.PutAsync($"k{values.Count:D3}", values[^1]);
        }));

    /// <summary>Runs a command that must end with this code, and returns all that it has printed.</summary>
    public async Task<string> RunAsync(string line, int code = 0)
    {
        var run = await pool.RunAsync($"{line} --timeout 30");
        Assert.True(run.Code == code, $"{line}: {run}");
        return run.Output + run.Error;
    }

    /// <summary>The manual's wait between two nodes.</summary>
    public Task UntilReadyAsync(string node) =>
        Poll.UntilAsync(() => pool.RunAsync($"status {node}"), run => run.Code == 0);

    /// <summary>Stops a node, and deletes its data directory.</summary>
    public async Task WipeAsync(string node)
    {
        await pool[node].StopAsync();
        Directory.Delete(pool[node].Settings.Data, recursive: true);
    }
}
