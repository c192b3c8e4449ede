using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Commands.Changes;
using RecoverKV.Host.Commands.Keys;

namespace RecoverKV.Host.Commands;

/// <summary><c>compact REVISION</c></summary>
internal static class CompactCommand
{
    public static Command Create(CommandContext context)
    {
        var revision = Arguments.Revision();
        var erase = new Option<bool>("--erase")
        {
            Description = "Also remove the discarded history from the checkpoints and journals of all nodes.",
        };
        var command = context.NewCommand(
            "compact", "Discard key history older than a revision",
            async (parsed, client, cancellation) =>
            {
                if (!await KeyRemoval.AnnounceAsync(context.Terminal, parsed, client, DescribeAsync, cancellation))
                    return ExitCode.Done;
                try
                {
                    await client.CompactAsync(parsed.GetValue(revision), cancellation);
                }
                catch (CompactedException) when (parsed.GetValue(erase))
                {
                    // The command is repeated for a node that was down.
                }

                if (parsed.GetValue(erase) && !await DiskErasure.RunAsync(context.Terminal, client, cancellation))
                    return ExitCode.NotDone;
                if (parsed.GetValue(erase))
                    context.Terminal.Error.WriteLine(
                        $"{Failures.Prefix}note: values that revision {parsed.GetValue(revision)} or a later one has "
                        + "overwritten or deleted are not erased");
                JsonOutput.Print(
                    context.Terminal, parsed, null, json => json.WriteNumber("revision", parsed.GetValue(revision)));
                return ExitCode.Done;

                async Task<(long?, string)> DescribeAsync()
                {
                    var at = parsed.GetValue(revision);
                    if (ChangeSummary.IsDryRun(parsed)) await CheckAsync(client, at, cancellation);
                    return (0, $"only the key history before revision {at}");
                }
            });
        return command.With(revision, erase, ChangeSummary.NewOption(), JsonOutput.NewOption());
    }

    // Fails as the compaction would. A revision that is only in the history files can still be compacted.
    private static async Task CheckAsync(RecoverKvClient client, long at, CancellationToken cancellation)
    {
        await AccessDryRun.RequireRootAsync(client, "compact the key history", cancellation);
        var (_, _, newest, oldest, _) = await client.History.WindowAsync(KeyRange.All, cancellation);
        if (at > newest)
            throw new RevisionUnknownException($"Revision {at} does not exist yet; the newest is {newest}.");
        if (at <= oldest && oldest > 1)
            throw new CompactedException($"The key history is already compacted up to revision {oldest}.", oldest);
    }
}
