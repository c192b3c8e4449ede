using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Host.Commands.Changes;

/// <summary>The summary of a command that removes data inside a key space. It costs a read, so a real run shows it only
/// on a terminal.</summary>
internal static class KeyRemoval
{
    /// <summary>Returns whether the command is to go on.</summary>
    public static async Task<bool> AnnounceAsync(
        Terminal terminal, ParseResult parsed, RecoverKvClient client, Func<Task<(long? Keys, string Detail)>> read,
        CancellationToken cancellation, Func<ChangeSummary, Task<ChangeSummary>>? addUndo = null)
    {
        var isDryRun = ChangeSummary.IsDryRun(parsed);
        if (!isDryRun && !terminal.ErrorIsTerminal) return true;
        try
        {
            var (keys, detail) = await read();
            var view = await client.ReadViewAsync(ReadConsistency.Stale, cancellation);
            var removed = new SummaryStore(client.Space, view.Cluster, keys, detail);
            // "delete" alone is the deletion of a whole space.
            var action = parsed.CommandResult.Command.Name is not "delete" and var name ? name : "delete-keys";
            var summary = new ChangeSummary(action, client.Space, removed);
            if (addUndo is not null) summary = isDryRun ? await addUndo(summary) : summary with { Undo = "" };
            return summary.Announce(terminal, parsed);
        }
        catch (PermissionDeniedException) when (!isDryRun)
        {
            // The user may be allowed to write the keys, but not to read them.
            return true;
        }
    }
}
