using RecoverKV.Client;
using RecoverKV.Host.Commands.Changes;

namespace RecoverKV.Host.Commands.Spaces;

/// <summary>Looks after the key spaces on nodes that are stopped, removed or replaced.</summary>
internal sealed class LeavingNodes(RecoverKvClient client, Terminal terminal, params string[] nodes)
{
    private IReadOnlyList<string>? _confirmed;

    /// <summary>The spaces that need the nodes now.</summary>
    public async Task<IReadOnlyList<SpaceRisk>> RisksAsync(CancellationToken cancellation)
    {
        var result = await client.SendAsync(new PoolCommand.CheckStop(nodes), cancellation);
        Warnings.Print(terminal, result.Warnings);
        return result.Risks ?? [];
    }

    /// <summary>The spaces with replicas on the nodes, other than the default one.</summary>
    public async Task<List<string>> SpacesAsync(CancellationToken cancellation)
    {
        // The status needs no support for key spaces.
        if (!(await client.GetStatusAsync(cancellation)).Nodes.Any(node => node.Figures is { HasSpaces: true }))
            return [];
        return
        [
            .. (await client.ListSpacesAsync(cancellation))
                .Where(space => space.Replicas.Any(replica => nodes.Contains(replica.Node)))
                .Select(space => space.Name),
        ];
    }

    /// <summary>Moves all replicas that other nodes can take, waits for that, and warns of the rest.</summary>
    /// <param name="isLasting">Whether the nodes get no new replicas until they have left the pool.</param>
    /// <param name="cancellation">Ends the wait.</param>
    /// <exception cref="SpaceException">A space would still need the nodes. Nothing has moved.</exception>
    public async Task<IReadOnlyList<SpaceMove>> VacateAsync(bool isLasting, CancellationToken cancellation)
    {
        var shown = await ConfirmAsync(cancellation);
        var result = await client.SendAsync(new PoolCommand.Vacate(nodes, isLasting), cancellation);
        Warnings.Print(terminal, result.Warnings?.Except(shown));
        await new MoveWaiter(terminal).WaitAsync(
            client, space => space.Replicas.Any(replica => nodes.Contains(replica.Node)), cancellation);
        WarnOfStaying(await SpacesAsync(cancellation));
        return result.Moves ?? [];
    }

    /// <summary>The dry run of <see cref="VacateAsync"/>.</summary>
    public async Task<IReadOnlyList<SpaceMove>> PlanAsync(CancellationToken cancellation)
    {
        var plan = await client.PlanAsync(new PoolCommand.Vacate(nodes), cancellation);
        var moved = plan.Moves!.ToLookup(move => move.Space, move => move.From);
        Warnings.Print(terminal, plan.Warnings);
        // A space that is already moving may be leaving the nodes.
        WarnOfStaying((await client.ListSpacesAsync(cancellation))
            .Where(space => space.State != SpaceState.Moving
                && space.Replicas.Select(replica => replica.Node).Intersect(nodes).Except(moved[space.Name]).Any())
            .Select(space => space.Name).ToList());
        return plan.Moves!;
    }

    /// <summary>The same as a step of another command, if the nodes have replicas.</summary>
    /// <param name="onlyIfNeeded">Whether the replicas stay if every space has a quorum without them.</param>
    /// <param name="cancellation">Ends the wait.</param>
    public async Task ClearAsync(bool onlyIfNeeded, CancellationToken cancellation)
    {
        if (await SpacesAsync(cancellation) is []) return;
        await ConfirmAsync(cancellation);
        if (onlyIfNeeded && (await RisksAsync(cancellation)).All(risk => risk.Space == SpaceName.Default)) return;
        foreach (var (space, from, to) in await VacateAsync(isLasting: false, cancellation))
            terminal.Error.WriteLine($"{Failures.Prefix}moved the key space {space} from {from} to {to}");
    }

    // Only before the first step, because the pool clears a replaced member by itself.
    private async Task<IReadOnlyList<string>> ConfirmAsync(CancellationToken cancellation) =>
        _confirmed ??= await EvictionGuard.ConfirmAsync(terminal, client, new PoolCommand.Vacate(nodes), cancellation);

    private void WarnOfStaying(List<string> spaces)
    {
        if (spaces.Count > 0)
            terminal.Error.WriteLine(
                $"{Failures.Prefix}warning: no other node can take the replicas on {string.Join(", ", nodes)}, so "
                + $"these key spaces keep their quorum, but will be short of replicas: {string.Join(", ", spaces)}. "
                + "Add a node, or use `recoverkv space set --replicas`");
    }
}
