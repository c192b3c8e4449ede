using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using RecoverKV.Actors.Configuration;
using RecoverKV.Host.Commands.Options;

namespace RecoverKV.Host.Commands;

/// <summary>Arguments and options that several commands take.</summary>
internal static class Arguments
{
    /// <summary>The name of a duration in help pages.</summary>
    public const string Duration = "DURATION";

    /// <summary>A key.</summary>
    /// <param name="mayBeEmpty">Whether the command checks for an empty key itself.</param>
    public static Argument<string> Key()
    {
        var argument = new Argument<string>("KEY")
        {
            Description = "The key. Put -- before a key that starts with a dash.",
        };
        argument.Validators.Add(result =>
        {
            if (result.GetValueOrDefault<string>() is "") result.AddError("the key must not be empty");
        });
        return argument;
    }

    /// <summary>A node id.</summary>
    public static Argument<string> Node() => Text("NODE", "The node ID, as shown by `status`.");

    /// <summary>Adds arguments and options to a command, and returns it.</summary>
    public static Command With(this Command command, params IEnumerable<Symbol> symbols)
    {
        foreach (var symbol in symbols)
        {
            if (symbol is Argument argument) command.Add(argument);
            else command.Add((Option)symbol);
        }

        return command;
    }

    /// <summary>An argument that takes any text but an empty one.</summary>
    public static Argument<string> Text(string name, string description) =>
        NeverEmpty(new Argument<string>(name) { Description = description });

    /// <summary>An option that takes any text but an empty one.</summary>
    public static Option<string?> Text(string name, string value, string description) =>
        NeverEmpty(new Option<string?>(name) { Description = description, HelpName = value });

    /// <summary>An argument that names something.</summary>
    public static Argument<T> NeverEmpty<T>(Argument<T> argument)
    {
        argument.Validators.Add(result =>
        {
            if (result.Tokens is [{ Value: "" }]) result.AddError($"{argument.Name} must not be empty");
        });
        return argument;
    }

    /// <summary>An option that names something.</summary>
    public static Option<T> NeverEmpty<T>(Option<T> option)
    {
        option.Validators.Add(result =>
        {
            if (result.Tokens is [{ Value: "" }]) result.AddError($"{option.Name} must not be empty");
        });
        return option;
    }

    /// <summary>An option without a value: the word behind it is the next one, also if it is "true".</summary>
    public static Option<bool> Flag(string name, string description) =>
        new(name) { Description = description, Arity = ArgumentArity.Zero };

    /// <summary>Whether the pages of a read may show different revisions.</summary>
    public static Option<bool> MixedRevisions() => Flag(
        "--mixed-revisions",
        "Read each page of keys at the newest revision. No compaction can fail the read, but it may show a part of a "
        + "transaction.");

    /// <summary>Whether a write prints what it has replaced.</summary>
    public static Option<bool> Previous() =>
        Flag("--previous", "Also print the previous value, which needs read permission.");

    /// <summary>Whether reads may be old.</summary>
    public static Option<bool> Stale() => Flag(
        "--stale", "Allow stale data: any node may respond, even one that is partitioned from the others.");

    /// <summary>A whole number within bounds.</summary>
    public static Option<int> Number(string name, int defaultValue, int min, int max, string description)
    {
        var option = Parsed<int>(name, description, "N", $"an integer from {min} to {max}",
            text => int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
                && number >= min && number <= max
                    ? number
                    : null);
        option.DefaultValueFactory = _ => defaultValue;
        return option;
    }

    /// <summary>A positive number of bytes, written as in a configuration file.</summary>
    public static Option<int> Size(string name, string description) =>
        Parsed<int>(name, description, "SIZE", "a size such as 4096, 64KiB or 2MiB",
            text => (Units.Bytes(text) ?? PositiveOf(text)) is >= 1 and <= int.MaxValue and var bytes
                ? (int)bytes
                : null);

    /// <summary>A duration, in seconds.</summary>
    public static Option<double> Seconds(
        string name, double defaultValue, string description, double min = 0.001, double max = Day)
    {
        var option = Parsed<double>(
            name, description, Duration, DurationText(min, max), text => SecondsOf(text, min, max));
        option.DefaultValueFactory = _ => defaultValue;
        return option;
    }

    /// <summary>How long to wait, in seconds; may be 0.</summary>
    public static Option<double> Wait(string description) =>
        Parsed<double>("--wait", description, Duration, DurationText(0, 1e9), text => SecondsOf(text, 0, 1e9));

    /// <summary>A time to live, in seconds; 0 if it is not given.</summary>
    public static Option<double> TimeToLive(string description) =>
        Parsed<double>("--ttl", description, Duration, TimeToLiveText, TimeToLiveOf);

    /// <summary>The same as an argument.</summary>
    public static Argument<double> TimeToLive() => new(Duration)
    {
        Description = "The time to live (TTL) of the lease.",
        CustomParser = result => Parse(result, Duration, TimeToLiveText, TimeToLiveOf),
    };

    /// <summary>A whole number of days, with or without a unit.</summary>
    public static Option<int> Days(string name, int defaultValue, int max, string description)
    {
        var option = Parsed<int>(name, description, "N", $"a whole number of days from 1 to {max}", text =>
            (RealOf(text, 1, max) ?? Units.Seconds(text) / Day) is >= 1 and var days
            && days <= max && double.IsInteger(days)
                ? (int)days
                : null);
        option.DefaultValueFactory = _ => defaultValue;
        return option;
    }

    /// <summary>A number within bounds, not necessarily a whole one.</summary>
    public static Option<double> Real(
        string name, double defaultValue, double min, double max, string helpName, string description)
    {
        var option = Parsed<double>(name, description, helpName,
            string.Create(CultureInfo.InvariantCulture, $"a number from {min} to {max}"),
            text => RealOf(text, min, max));
        option.DefaultValueFactory = _ => defaultValue;
        return option;
    }

    /// <summary>Operations per second; 0 if it is not given.</summary>
    public static Option<double> Rate(string description) =>
        Parsed<double>("--rate", description, "OPERATIONS", "a number above 0 and at most 10000000",
            text => RealOf(text, double.Epsilon, 10_000_000));

    /// <summary>The uid of a version.</summary>
    public static Option<long> Uid(string name, string description) =>
        Parsed<long>(name, description, "N", "a uid (a positive integer)", PositiveOf);

    /// <summary>A revision; 0 if it is not said.</summary>
    public static Option<long> Revision(string description) => Revision("--revision", description);

    /// <summary>The same under another name.</summary>
    public static Option<long> Revision(string name, string description) =>
        Parsed<long>(name, description, "N", RevisionText, PositiveOf);

    /// <summary>The same as a word of its own.</summary>
    public static Argument<long> Revision() => new("REVISION")
    {
        Description = "The oldest revision to keep.",
        CustomParser = result => Parse(result, "REVISION", RevisionText, PositiveOf),
    };

    /// <summary>The id of a lease; 0 if it is not said.</summary>
    public static Option<long> Lease(string name, string description) => new LeaseIds.IdOption(name)
    {
        Description = description,
        HelpName = "ID",
        CustomParser = result => Parse(result, name, LeaseText, text => LeaseOf(text, least: 0)),
    };

    /// <summary>The same as a word of its own.</summary>
    public static Argument<long> Lease() => new LeaseIds.IdArgument
    {
        Description = $"The lease ID: {LeaseIds.Spellings}.",
        CustomParser = result => Parse(result, "ID", LeaseText, text => LeaseOf(text, least: 1)),
    };

    /// <summary>A whole number of 64 bits.</summary>
    public static Option<long> Whole(string name, long defaultValue, string description)
    {
        var option = Parsed<long>(name, description, "N", "a 64-bit integer",
            text => long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
                ? number
                : null);
        option.DefaultValueFactory = _ => defaultValue;
        return option;
    }

    /// <summary>How many at most.</summary>
    public static Option<long> Limit(string description)
    {
        var option = Parsed<long>("--limit", description, "N", "a non-negative integer",
            text => long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var limit) ? limit : null);
        option.DefaultValueFactory = _ => long.MaxValue;
        return option;
    }

    /// <summary>Whether a word stands behind <c>--</c>, where no option can be.</summary>
    public static bool IsBehindDashes(ParseResult parsed, Token word) =>
        parsed.Tokens.SkipWhile(t => t.Type != TokenType.DoubleDash).Any(t => ReferenceEquals(t, word));

    private const double Day = 86_400;
    private const string DurationExamples = "a duration such as 30, 500ms or 1h30m";
    private const string TimeToLiveText = $"{DurationExamples}, from 0.001 to 9000000000 seconds";
    private const string RevisionText = "a revision (a positive integer)";
    private const string LeaseText = $"a lease ID ({LeaseIds.Spellings})";

    private static long? LeaseOf(string text, long least) => LeaseIds.Parse(text) is { } id && id >= least ? id : null;

    /// <summary>A plain number of seconds, or a duration with units; null if it is neither or out of range.</summary>
    public static double? SecondsOf(string text, double min, double max) =>
        RealOf(text, min, max) ?? (Units.Seconds(text) is { } total && total >= min && total <= max ? total : null);

    private static double? TimeToLiveOf(string text) => SecondsOf(text, 0.001, 9e9);

    private static string DurationText(double min, double max) =>
        $"{DurationExamples}, from {min.ToString(CultureInfo.InvariantCulture)} to {(long)max} seconds";

    private static double? RealOf(string text, double min, double max) =>
        double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var number)
            && number >= min && number <= max
                ? number
                : null;

    private static long? PositiveOf(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number > 0
            ? number
            : null;

    private static Option<T> Parsed<T>(
        string name, string description, string helpName, string wanted, Func<string, T?> parse)
        where T : struct => new(name)
        {
            Description = description,
            HelpName = helpName,
            CustomParser = result => Parse(result, name, wanted, parse),
        };

    private static T Parse<T>(ArgumentResult result, string name, string wanted, Func<string, T?> parse)
        where T : struct
    {
        var text = result.Tokens is [var token] ? token.Value : "";
        if (parse(text) is { } value) return value;
        result.AddError($"{name}: expected {wanted}, got \"{text}\"");
        return default;
    }
}
