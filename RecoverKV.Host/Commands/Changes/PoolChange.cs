using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Client.Spaces;

namespace RecoverKV.Host.Commands.Changes;

/// <summary>A command that removes a store or makes one from another, with what the pool says it would do.</summary>
/// <param name="Command">The command. It names the stores of the plan, and so cannot affect others.</param>
/// <param name="Plan">Those stores.</param>
/// <param name="Warnings">What the operator should know beforehand.</param>
internal sealed record PoolChange(PoolCommand.OnSpace Command, StorePlan Plan, IReadOnlyList<string> Warnings)
{
    /// <summary>Warnings of the copies that an erasure would leave. Its result names those that it has left.</summary>
    public IReadOnlyList<string> Copies { get; init; } = [];

    public ChangeSummary Summary =>
        new(Command.Verb, Name, SummaryStore.Of(Plan.Removed), SummaryStore.Of(Plan.Source))
        {
            KeptUntil = Plan.KeptUntil,
            Evicted = Plan.Evicted,
            Warnings = [.. Warnings, .. Copies],
        };

    private string Name => (Command as PoolCommand.Revive)?.NewName ?? Command.Space;

    /// <summary>The command of a restore, once the size of its data is known.</summary>
    public PoolCommand.BeginRestore RestoreOf(long fileBytes) =>
        (PoolCommand.BeginRestore)Command with { FileBytes = fileBytes };

    public static Option<string?> ClusterOption() => Arguments.Text(
        "--cluster", "ID", "The ID of the store, or its first characters, if the name has several.");

    /// <summary>Changes nothing.</summary>
    /// <param name="client">A client of the default space.</param>
    /// <param name="command">The command, with any store that the operator has chosen.</param>
    /// <param name="cancellation">Ends the wait.</param>
    /// <param name="listed">The store that the caller has taken from the list of spaces, if any.</param>
    /// <exception cref="SpaceException">The command would be refused.</exception>
    public static async Task<PoolChange> PlanAsync(
        RecoverKvClient client, PoolCommand.OnSpace command, CancellationToken cancellation, Guid listed = default)
    {
        var result = await client.PlanAsync(
            listed == Guid.Empty ? command : command with { Store = $"{listed}" }, cancellation);
        var plan = result.Plan!;
        var pinned = command with { Store = (plan.Source ?? plan.Removed)?.Id.ToString() };
        if (pinned is PoolCommand.Undo undo) pinned = undo with { Displaces = plan.Removed?.Id ?? Guid.Empty };
        return await new PoolChange(pinned, plan, result.Warnings ?? []).ForecastCopiesAsync(client, cancellation);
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
}
