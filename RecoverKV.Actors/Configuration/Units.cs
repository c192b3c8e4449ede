using System.Globalization;
using System.Text.RegularExpressions;

namespace RecoverKV.Actors.Configuration;

/// <summary>
/// Parses durations and sizes with HOCON's units, in any letter case. The unit is required, because the writer of a
/// bare <c>300</c> may mean seconds where HOCON means milliseconds.
/// </summary>
internal static partial class Units
{
    private static readonly Dictionary<string, decimal> Durations = Table(
    [
        (0.000_001m, "ns nano nanos nanosecond nanoseconds"),
        (0.001m, "us micro micros microsecond microseconds"),
        (1, "ms milli millis millisecond milliseconds"),
        (1000, "s sec secs second seconds"),
        (60_000, "m min mins minute minutes"),
        (3_600_000, "h hour hours"),
        (86_400_000, "d day days"),
    ]);

    private static readonly Dictionary<string, decimal> Sizes = Table(
    [
        (1, "B byte bytes"),
        (1e3m, "kB kilobyte kilobytes"),
        (1e6m, "MB megabyte megabytes"),
        (1e9m, "GB gigabyte gigabytes"),
        (1e12m, "TB terabyte terabytes"),
        (1e15m, "PB petabyte petabytes"),
        (1e18m, "EB exabyte exabytes"),
        (1e21m, "ZB zettabyte zettabytes"),
        (1e24m, "YB yottabyte yottabytes"),
        (1L << 10, "K Ki KiB kibibyte kibibytes"),
        (1L << 20, "M Mi MiB mebibyte mebibytes"),
        (1L << 30, "G Gi GiB gibibyte gibibytes"),
        (1L << 40, "T Ti TiB tebibyte tebibytes"),
        (1L << 50, "P Pi PiB pebibyte pebibytes"),
        (1L << 60, "E Ei EiB exbibyte exbibytes"),
        ((1L << 60) * 1024m, "Z Zi ZiB zebibyte zebibytes"),
        ((1L << 60) * 1024m * 1024, "Y Yi YiB yobibyte yobibytes"),
    ]);

    /// <summary>The milliseconds of a duration such as <c>2 seconds</c>; null if the text is not a duration.</summary>
    public static decimal? Milliseconds(string text) => Parse(text, Durations);

    /// <summary>The seconds of a duration on a command line, such as <c>1h30m</c>; null for any other text.</summary>
    public static double? Seconds(string text) => Terms.Match(text) is { Success: true } match
        ? (double?)match.Groups["term"].Captures.Aggregate((decimal?)0, (sum, term) => sum + Milliseconds(term.Value))
            / 1000
        : null;

    /// <summary>The bytes of a size such as <c>16MB</c>; null if the text is not a size. 0 needs no unit.</summary>
    public static decimal? Bytes(string text) => text == "0" ? 0 : Parse(text, Sizes);

    // In lower case only, because 1M may mean a month.
    [GeneratedRegex(@"^(?<term>[0-9.]+ *(ms|milliseconds?|s|sec|seconds?|m|min|minutes?|h|hours?|d|days?) *)+\z")]
    private static partial Regex Terms { get; }

    private static decimal? Parse(string text, Dictionary<string, decimal> units)
    {
        var digits = text.TakeWhile(c => char.IsAsciiDigit(c) || c == '.').Count();
        return decimal.TryParse(
                text[..digits], NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var number)
            && units.TryGetValue(text[digits..].Trim(), out var factor)
            // A larger product could overflow, and is far beyond the range of every setting.
            && (double)number * (double)factor < 1e20
            ? number * factor
            : null;
    }

    private static Dictionary<string, decimal> Table((decimal Factor, string Names)[] units)
    {
        var table = new Dictionary<string, decimal>(StringComparer.OrdinalIgnoreCase);
        foreach (var (factor, names) in units)
        {
            foreach (var name in names.Split(' ')) table.Add(name, factor);
        }

        return table;
    }
}
