using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Client.Spaces;

namespace RecoverKV.Host.Commands.Changes;

/// <summary>A command that removes a store or makes one from another, with what the pool says it would do.</summary>
/// <param name="Command">The command. It names the stores of the plan, and so cannot affect others.</param>
/// <param name="Plan">Those stores.</param>
/// <param name="Warnings">What the operator should know beforehand.</param>
internal sealed record PoolChange(PoolCommand Command, StorePlan Plan, IReadOnlyList<string> Warnings)
{
    /// <summary>Whether the pool has made the plan. Such a pool also compares a new store with its archive.</summary>
    public bool IsByPool { get; private init; }

    /// <summary>Warnings of the copies that an erasure would leave. Its result names those that it has left.</summary>
    public IReadOnlyList<string> Copies { get; init; } = [];

    public ChangeSummary Summary =>
        new(Verb, Command.To ?? Command.Space!, SummaryStore.Of(Plan.Removed), SummaryStore.Of(Plan.Source))
        {
            KeptUntil = Plan.KeptUntil,
            Evicted = [.. (Plan.Evicted ?? []).Select(store => SummaryStore.Of(store)!)],
            Warnings = [.. Warnings, .. Copies],
        };

    private string Verb => Command.Action switch
    {
        PoolAction.DeleteIfArchived => "delete",
        PoolAction.BeginRestore => "restore",
        PoolAction.BeginReplace => "replace",
        var action => action.ToString().ToLowerInvariant(),
    };

    public static Option<string?> ClusterOption() => Arguments.Text(
        "--cluster", "ID", "The ID of the store, or its first characters, if the name has several.");

    /// <summary>Changes nothing.</summary>
    /// <param name="client">A client of the default space.</param>
    /// <param name="command">The command, with any store that the operator has chosen.</param>
    /// <param name="cancellation">Ends the wait.</param>
    /// <param name="listed">The store that the caller has taken from the list of spaces, if any.</param>
    /// <exception cref="SpaceException">The command would be refused.</exception>
    public static async Task<PoolChange> PlanAsync(
        RecoverKvClient client, PoolCommand command, CancellationToken cancellation, Guid listed = default)
    {
        try
        {
            var result = await client.PlanAsync(
                listed == Guid.Empty ? command : command with { Store = $"{listed}" }, cancellation);
            var plan = result.Plan!;
            var pinned = command with
            {
                Store = (plan.Source ?? plan.Removed)?.Id.ToString(),
                Displaces = command.Action == PoolAction.Undo ? plan.Removed?.Id ?? Guid.Empty : null,
            };
            return await new PoolChange(pinned, plan, result.Warnings ?? []) { IsByPool = true }
                .ForecastCopiesAsync(client, cancellation);
        }
        catch (SpaceException e) when (e.Reason == SpaceError.NeedsUpgrade)
        {
            if (command.Store is not null || command.Action == PoolAction.Undo)
                throw new CommandFailedException(
                    $"{Failures.Describe(e).TrimEnd('.')}; --cluster and `space undo` need all nodes upgraded");
            return FromList(command, await client.ListSpacesAsync(cancellation));
        }
    }

    /// <summary>Shows the summary and sends the command. Returns null for a dry run.</summary>
    public async Task<PoolResult?> RunAsync(
        Terminal terminal, ParseResult parsed, RecoverKvClient client, CancellationToken cancellation)
    {
        if (!Summary.Announce(terminal, parsed)) return null;
        await EvictionGuard.AskAsync(terminal, Plan, cancellation);
        var result = await client.SendAsync(Command, cancellation);
        return Report(terminal, await this.AddCopiesAsync(result, client, cancellation));
    }

    /// <summary>Prints the new warnings of the result, and how to undo it. Returns it with all warnings.</summary>
    public PoolResult Report(Terminal terminal, PoolResult result)
    {
        Changes.Warnings.Print(terminal, result.Warnings?.Except(Warnings).Except(Copies));
        foreach (var kept in result.Kept ?? [])
            terminal.Error.WriteLine(
                $"{Failures.Prefix}the old data is kept"
                + (kept.KeptUntil is { } until ? $" until {ChangeSummary.Show(until)}" : "")
                + (Plan.Evicted?.Any(store => store.Id == kept.Id) == true ? ", unless it is evicted" : "")
                + $"; to undo, run: recoverkv space undo {kept.Name} --cluster {kept.Id}");
        return result with { Warnings = [.. Warnings.Union(result.Warnings ?? [])] };
    }

    // A sequencer of 0.4.0 makes no plans, and goes by the name alone.
    private static PoolChange FromList(PoolCommand command, IReadOnlyList<SpaceInfo> spaces)
    {
        if (command.Action == PoolAction.BeginRestore) return new PoolChange(command, new(null, null, null), []);
        var needsOrphan = command.Action == PoolAction.Adopt || command.To is not null;
        var stores = spaces.Where(space => space.Name == command.Space && (space.IsOrphaned || !needsOrphan))
            .Select(StoreOf).ToList();
        if (stores is not [var store])
            throw new SpaceException(
                stores.Count == 0 ? SpaceError.NotFound : SpaceError.NeedsUpgrade,
                stores.Count == 0 ? $"there is no {(needsOrphan ? "orphaned " : "")}key space \"{command.Space}\"."
                : $"{command.Space} can mean {string.Join(" or ", stores)}; upgrade all nodes, and use --cluster.");
        var plan = new StorePlan(
            command.Action == PoolAction.Adopt ? null : store,
            command.Action is PoolAction.Adopt or PoolAction.Rescue ? store : null, null);
        return new PoolChange(command, plan, ["a node runs an older release, so this cannot be undone"]);
    }

    // The list has no uid, for which the revision stands in.
    private static StoreInfo StoreOf(SpaceInfo space) => new(
        space.Name, space.Cluster, space.IsOrphaned ? StoreState.Orphaned : StoreState.Live,
        [.. space.Replicas.Select(replica => replica.Node)])
    {
        Figures = space.HasFigures ? new StoreFigures(space.Revision, space.Revision, space.Keys) : null,
    };
}
