using System.CommandLine;
using System.Globalization;
using RecoverKV.Actors.Storage;

namespace RecoverKV.Host.Commands;

/// <summary><c>--bump-revision N</c> of <c>restore</c> and <c>rescue</c>.</summary>
internal sealed class BumpRevisionOption
{
    private const long Max = 1_000_000_000_000;

    /// <summary>The option to add to the command.</summary>
    public Option<string?> Option { get; } = new("--bump-revision")
    {
        Description = "Add N to the revision and the uid, and mark all earlier revisions as compacted. Choose more "
            + "than the number of writes that may have been lost, such as 1000000000. For an archive, that is the "
            + "default, and N counts from the highest revision and uid that it has for the key space.",
        HelpName = "N",
    };

    /// <summary>The value; 0 if the option is absent.</summary>
    /// <exception cref="UsageException">It is not a number in the allowed range.</exception>
    public long ValueOf(ParseResult parsed)
    {
        if (parsed.GetValue(Option) is not { } text) return 0;
        return long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var bump)
            && bump is > 0 and <= Max
                ? bump
                : throw new UsageException($"--bump-revision: expected an integer from 1 to {Max}, got \"{text}\"");
    }

    /// <summary>Says on standard error where the new cluster continues, with a warning if it was not bumped.</summary>
    public static void Report(Terminal terminal, BackupInfo source, long bump)
    {
        var start = source.Bumped(bump);
        var position = $"the new cluster continues from revision {start.Totals.Revision} and uid {start.At}";
        terminal.Error.WriteLine(bump > 0
            ? $"recoverkv: {position}; earlier revisions are compacted"
            : $"recoverkv: warning: {position}. If the old cluster got further, revisions, fencing tokens and uids "
                + "will repeat, and a resumed watch can miss changes. To prevent that, delete the new data "
                + "directories and run the command again with --bump-revision 1000000000");
    }
}
