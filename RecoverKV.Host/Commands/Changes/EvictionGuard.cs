using RecoverKV.Client;
using RecoverKV.Client.Spaces;

namespace RecoverKV.Host.Commands.Changes;

/// <summary>Asks at a terminal before kept data gives way to a command.</summary>
internal static class EvictionGuard
{
    /// <summary>The <see cref="StoreFigures.FileBytes"/> of a backup. Its pages are full, and a replica's may be half
    /// empty.</summary>
    public static long FileBytesOf(string backup)
    {
        // Unlike FileInfo, this follows a link.
        using var file = File.OpenRead(backup);
        return 2 * file.Length;
    }

    /// <exception cref="CommandFailedException">The answer is not yes.</exception>
    public static Task AskAsync(Terminal terminal, StorePlan? plan, CancellationToken cancellation) =>
        plan?.Evicted is [_, ..]
            ? Confirmation.AskAsync(terminal, "Go on, and lose that data for an undo?", cancellation)
            : Task.CompletedTask;

    /// <summary>Sends a command that has no summary, and prints its warnings.</summary>
    public static async Task<PoolResult> SendAsync(
        Terminal terminal, RecoverKvClient client, PoolCommand command, CancellationToken cancellation)
    {
        var shown = await ConfirmAsync(terminal, client, command, cancellation);
        var result = await client.SendAsync(command, cancellation);
        Warnings.Print(terminal, result.Warnings?.Except(shown));
        return result;
    }

    /// <summary>Asks about such a command, and returns the warnings that it has printed.</summary>
    public static async Task<IReadOnlyList<string>> ConfirmAsync(
        Terminal terminal, RecoverKvClient client, PoolCommand command, CancellationToken cancellation)
    {
        if (command.IsDryRun || !Confirmation.IsPossible(terminal)) return [];
        try
        {
            var planned = await client.PlanAsync(command, cancellation);
            Warnings.Print(terminal, planned.Warnings);
            await AskAsync(terminal, planned.Plan, cancellation);
            return planned.Warnings ?? [];
        }
        catch (SpaceException)
        {
            // The command gives its own refusal.
            return [];
        }
    }
}
