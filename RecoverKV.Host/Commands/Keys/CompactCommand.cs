using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Commands.Changes;

namespace RecoverKV.Host.Commands;

/// <summary><c>compact REVISION</c></summary>
internal static class CompactCommand
{
    public static Command Create(CommandContext context)
    {
        var revision = Arguments.Revision();
        var command = context.NewCommand(
            "compact", "Discard key history older than a revision",
            async (parsed, client, cancellation) =>
            {
                if (!await KeyRemoval.AnnounceAsync(context.Terminal, parsed, client, DescribeAsync, cancellation))
                    return ExitCode.Done;
                await client.CompactAsync(parsed.GetValue(revision), cancellation);
                JsonOutput.Print(
                    context.Terminal, parsed, null, json => json.WriteNumber("revision", parsed.GetValue(revision)));
                return ExitCode.Done;

                // The read fails, as the compaction would, if the revision is in the future or is gone.
                async Task<(long?, string)> DescribeAsync()
                {
                    var at = parsed.GetValue(revision);
                    var query = new RangeQuery { Range = KeyRange.Only("any"), Revision = at, CountOnly = true };
                    await client.RangeAsync(query, ReadConsistency.Linearizable, cancellation);
                    return (0, $"only the key history before revision {at}");
                }
            });
        return command.With(revision, ChangeSummary.NewOption(), JsonOutput.NewOption());
    }
}
