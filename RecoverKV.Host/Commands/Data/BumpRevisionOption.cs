using System.CommandLine;
using System.Globalization;
using RecoverKV.Actors.Storage;
using RecoverKV.Host.Commands.Changes;
using RecoverKV.Server.Archive.Restoring;

namespace RecoverKV.Host.Commands;

/// <summary><c>--bump-revision N</c> of <c>restore</c> and <c>rescue</c>.</summary>
internal sealed class BumpRevisionOption
{
    private const long Max = 1_000_000_000_000;

    /// <summary>The option to add to the command.</summary>
    public Option<string?> Option { get; } = new("--bump-revision")
    {
        Description = "Add N to the highest known revision and uid. 0 keeps them, the key history and the leases, for "
            + "a look at the data. Default: continue above all that clients can have seen.",
        HelpName = "N",
    };

    /// <exception cref="UsageException">It is not a number in the allowed range.</exception>
    public RevisionBump ValueOf(ParseResult parsed)
    {
        if (parsed.GetValue(Option) is not { } text) return default;
        return long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var bump) && bump <= Max
            ? new RevisionBump(bump)
            : throw new UsageException($"--bump-revision: expected an integer from 0 to {Max}, got \"{text}\"");
    }

    /// <summary>Says on standard error where the new cluster continues, and the risk of a given number.</summary>
    public static void Report(Terminal terminal, BackupInfo source, RestoreEdit edit, RevisionBump bump)
    {
        var start = edit.StartOf(source);
        terminal.Error.WriteLine(
            $"{Failures.Prefix}the new cluster continues from revision {start.Totals.Revision} and uid {start.At}"
            + (edit.Bump > 0 ? "; earlier revisions are compacted" : ""));
        if (bump.WarningOf(edit) is { } warning) Warnings.Print(terminal, [warning]);
    }
}
