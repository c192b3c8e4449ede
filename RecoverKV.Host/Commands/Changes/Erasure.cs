using RecoverKV.Client;

namespace RecoverKV.Host.Commands.Changes;

/// <summary>Warns of the copies that <c>--erase</c> leaves. The catalogue forgets the nodes of an erased store, so they
/// come from the plan.</summary>
internal static class Erasure
{
    /// <summary>The plan, with the copies that would remain.</summary>
    public static async Task<PoolChange> ForecastCopiesAsync(
        this PoolChange change, RecoverKvClient client, CancellationToken cancellation) =>
        change with { Copies = await FindAsync(change, client, true, cancellation) };

    /// <summary>The result, with the copies that do remain.</summary>
    public static async Task<PoolResult> AddCopiesAsync(
        this PoolChange change, PoolResult result, RecoverKvClient client, CancellationToken cancellation) =>
        result with { Warnings = [.. result.Warnings ?? [], .. await FindAsync(change, client, false, cancellation)] };

    private static async Task<IReadOnlyList<string>> FindAsync(
        PoolChange change, RecoverKvClient client, bool isDryRun, CancellationToken cancellation)
    {
        if (change is not { Command.IsErasure: true, Plan.Removed: { } store }) return [];
        var query = new PoolCommand.FindCopies(store.Name, store.Nodes) { Store = $"{store.Id}", IsDryRun = isDryRun };
        try
        {
            return (await client.SendAsync(query, cancellation)).Warnings ?? [];
        }
        catch (RecoverKvException e)
        {
            var places = string.Join(", ", store.Nodes.Append("any archive"));
            return [$"not checked for copies of {store.Name}: {places} ({e.Message.TrimEnd('.')})"];
        }
    }
}
