using RecoverKV.Client;

namespace RecoverKV.Host.Commands.Spaces;

/// <summary>Looks after the key spaces on nodes that are stopped, removed or replaced.</summary>
internal sealed class LeavingNodes(RecoverKvClient client, Terminal terminal, params string[] nodes)
{
    /// <summary>The spaces that need the nodes now.</summary>
    public async Task<IReadOnlyList<SpaceRisk>> RisksAsync(CancellationToken cancellation) =>
        (await SendAsync(PoolAction.CheckStop, cancellation)).Risks ?? [];

    /// <summary>The spaces with replicas on the nodes, other than the default one.</summary>
    public async Task<List<string>> SpacesAsync(CancellationToken cancellation)
    {
        // The status needs no support for key spaces.
        if (!(await client.GetStatusAsync(cancellation)).Nodes.Any(node => node.Figures is { HasSpaces: true }))
            return [];
        return
        [
            .. (await client.ListSpacesAsync(cancellation))
                .Where(space => space.Replicas.Any(replica => nodes.Contains(replica.Node))).Select(space => space.Name),
        ];
    }

    /// <summary>Moves all replicas that other nodes can take, waits for that, and warns of the rest.</summary>
    /// <exception cref="SpaceException">A space would still need the nodes. Nothing has moved.</exception>
    public async Task<IReadOnlyList<SpaceMove>> VacateAsync(CancellationToken cancellation)
    {
        var moves = (await SendAsync(PoolAction.Vacate, cancellation)).Moves ?? [];
        await new MoveWaiter(terminal).WaitAsync(
            client, space => space.Replicas.Any(replica => nodes.Contains(replica.Node)), cancellation);
        if (await SpacesAsync(cancellation) is [_, ..] left)
            terminal.Error.WriteLine(
                $"{Failures.Prefix}warning: no other node can take the replicas on {string.Join(", ", nodes)}, so these "
                + $"key spaces keep their quorum, but will be short of replicas: {string.Join(", ", left)}. Add a node, "
                + "or use `recoverkv space set --replicas`");
        return moves;
    }

    /// <summary>The same as a step of another command, if the nodes have replicas.</summary>
    public async Task ClearAsync(CancellationToken cancellation)
    {
        if (await SpacesAsync(cancellation) is []) return;
        foreach (var move in await VacateAsync(cancellation))
            terminal.Error.WriteLine($"{Failures.Prefix}moved the key space {move.Space} from {move.From} to {move.To}");
    }

    private Task<PoolResult> SendAsync(PoolAction action, CancellationToken cancellation) =>
        client.SendAsync(new PoolCommand(action, Guid.NewGuid()) { Nodes = nodes }, cancellation);
}
