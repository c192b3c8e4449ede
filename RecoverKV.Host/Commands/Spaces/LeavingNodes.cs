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
        var result = await client.SendAsync(New(PoolAction.CheckStop), cancellation);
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
        IReadOnlyList<SpaceMove> moves;
        try
        {
            var shown = await ConfirmAsync(cancellation);
            var result = await client.SendAsync(New(PoolAction.Vacate) with { IsLasting = isLasting }, cancellation);
            Warnings.Print(terminal, result.Warnings?.Except(shown));
            moves = result.Moves ?? [];
        }
        catch (SpaceException e) when (e.Reason == SpaceError.NeedsUpgrade)
        {
            if (await SpacesAsync(cancellation) is not [_, ..] spaces) return [];
            throw new SpaceException(
                e.Reason,
                $"the sequencer runs an older release, so move the key spaces {string.Join(", ", spaces)} with "
                + "`recoverkv pool drain`");
        }

        await new MoveWaiter(terminal).WaitAsync(
            client, space => space.Replicas.Any(replica => nodes.Contains(replica.Node)), cancellation);
        if (await SpacesAsync(cancellation) is [_, ..] left)
            terminal.Error.WriteLine(
                $"{Failures.Prefix}warning: no other node can take the replicas on {string.Join(", ", nodes)}, so "
                + $"these key spaces keep their quorum, but will be short of replicas: {string.Join(", ", left)}. "
                + "Add a node, or use `recoverkv space set --replicas`");
        return moves;
    }

    /// <summary>The same as a step of another command, if the nodes have replicas.</summary>
    /// <param name="onlyIfNeeded">Whether the replicas stay if every space has a quorum without them.</param>
    /// <param name="cancellation">Ends the wait.</param>
    public async Task ClearAsync(bool onlyIfNeeded, CancellationToken cancellation)
    {
        if (await SpacesAsync(cancellation) is []) return;
        await ConfirmAsync(cancellation);
        try
        {
            if (onlyIfNeeded && (await RisksAsync(cancellation)).All(risk => risk.Space == SpaceName.Default)) return;
            foreach (var (space, from, to) in await VacateAsync(isLasting: false, cancellation))
                terminal.Error.WriteLine($"{Failures.Prefix}moved the key space {space} from {from} to {to}");
        }
        catch (SpaceException e) when (e.Reason == SpaceError.NeedsUpgrade)
        {
            terminal.Error.WriteLine(
                $"{Failures.Prefix}warning: the sequencer runs an older release, and leaves the key spaces on "
                + $"{string.Join(", ", nodes)}; run `recoverkv pool drain` before you stop the node");
        }
    }

    // Only before the first step, because the pool clears a replaced member by itself.
    private async Task<IReadOnlyList<string>> ConfirmAsync(CancellationToken cancellation) =>
        _confirmed ??= await EvictionGuard.ConfirmAsync(terminal, client, New(PoolAction.Vacate), cancellation);

    private PoolCommand New(PoolAction action) => new(action, Guid.NewGuid()) { Nodes = nodes };
}
