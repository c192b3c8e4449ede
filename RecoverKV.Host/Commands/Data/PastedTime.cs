using System.Globalization;
using System.Text.RegularExpressions;
using RecoverKV.Actors.Configuration;
using RecoverKV.Server.Archive.Format;

namespace RecoverKV.Host.Commands.Data;

/// <summary>
/// Reads <c>--time</c> as other programs print it. They differ mostly in the order of the fields, so each field is taken
/// out of the text in turn, and nothing may remain. A missing field is never guessed, because that would restore
/// another point.
/// </summary>
internal sealed class PastedTime
{
    private const string Months = "JAN|FEB|MAR|APR|MAY|JUN|JUL|AUG|SEP|OCT|NOV|DEC";

    // The abbreviations of the tz database, with their offsets in hours. Some have several.
    private static readonly (double Hours, string Names)[] Zones =
    [
        (-10, "HST"), (-9, "AKST HDT"), (-8, "PST AKDT"), (-7, "MST PDT"), (-6, "CST MDT"), (-5, "EST CDT CST"),
        (-4, "AST EDT CDT"), (-3.5, "NST"), (-3, "ADT"), (-2.5, "NDT"), (0, "Z UT UTC GMT WET"),
        (1, "CET WEST BST WAT IST"), (2, "CEST EET CAT SAST IST"), (3, "EEST MSK EAT IDT"), (5, "PKT"), (5.5, "IST"),
        (7, "WIB"), (8, "HKT AWST WITA CST PST"), (9, "JST KST WIT"), (9.5, "ACST"), (10, "AEST"), (10.5, "ACDT"),
        (11, "AEDT"), (12, "NZST"), (13, "NZDT"),
    ];

    private readonly string _text, _option;
    private string _rest;

    private PastedTime(string text, string option) => (_text, _option, _rest) =
        (text, option, Regex.Replace(text, @"\s+", " ").Trim(' ', '"', '\'', '[', ']').Replace('\u2212', '-'));

    /// <exception cref="UsageException">It is not one moment in the past.</exception>
    public static DateTimeOffset Parse(string text, DateTimeOffset now, string option = "--time")
    {
        var pasted = new PastedTime(text, option);
        if (Units.Seconds(Regex.Replace(pasted._rest, " ago$", "")) is >= 0 and < 1e9 and { } seconds)
            return now.AddSeconds(-seconds);
        var time = pasted.UnixTime() ?? pasted.CalendarTime();
        return time <= now.AddMinutes(15)
            ? time
            : throw pasted.Refuse($"is in the future; it is now {Point.Show(now.ToUnixTimeMilliseconds())}");
    }

    private static int Number(Match match, string group) =>
        match.Groups[group] is { Success: true } digits ? int.Parse(digits.Value, CultureInfo.InvariantCulture) : 0;

    private static long Ticks(Match match) =>
        long.Parse(match.Groups["fraction"].Value.PadRight(7, '0')[..7], CultureInfo.InvariantCulture);

    // Seconds, milliseconds, microseconds or nanoseconds.
    private DateTimeOffset? UnixTime() =>
        Take(@"^@?(?<seconds>1\d{9}|20\d{8})(\.(?<fraction>\d+)|(?<fraction>(\d{3}){0,3}))$") is { } unix
            ? DateTimeOffset.FromUnixTimeSeconds(Number(unix, "seconds")).AddTicks(Ticks(unix))
            : null;

    private DateTimeOffset CalendarTime()
    {
        _rest = _rest.ToUpperInvariant();
        // Go's monotonic clock.
        Take(@" M=[+-][\d.]+$");
        if (Take(@"^\d\d?[/.-]\d\d?[/.-]\d\d") is not null)
            throw Refuse("is ambiguous, because the day or the month may come first; write the date as 2026-03-01");
        var date = Take(@"(?<year>\d{4})[-/](?<month>\d\d)[-/](?<day>\d\d)T?");
        var clock = Take(@"(?<![\d+-])(?<h>\d\d?):(?<m>\d\d)(:(?<s>\d\d)([.,](?<fraction>\d+))?)?( ?(?<half>[AP])M\b)?");
        var weekday = Take(@"\b(SUN|MON|TUE|WED|THU|FRI|SAT)([A-Z]*DAY)?\b");
        var month = date is null ? Take($@"\b({Months})[A-Z]*") : null;
        // In other languages, a weekday can look like a month.
        if (date is null && month is null || Take($@"\b({Months})") is not null) throw Unreadable();
        if (clock is null) throw Refuse("has no time of day; add one with its zone, such as 14:30Z");
        var offset = TakeZone();
        var (day, year) = (date ?? Take(@"\b(?<day>\d\d?)\b"), date ?? Take(@"\b(?<year>\d{4})\b"));
        if (day is null || _rest.Trim(' ', ',', '(', ')').Length > 0) throw Unreadable();
        if (year is null)
            throw Refuse(
                $"has no year{(offset is null ? " and no time zone" : "")}; `journalctl -o short-iso` prints whole times");
        if (offset is null) throw Refuse("has no time zone; give it with its zone, such as UTC or +01:00");

        var hour = Number(clock, "h");
        if (clock.Groups["half"] is { Success: true } half)
            hour = hour is >= 1 and <= 12 ? hour % 12 + (half.Value == "P" ? 12 : 0) : -1;
        try
        {
            var time = new DateTimeOffset(
                Number(year, "year"),
                month is null ? Number(day, "month") : Array.IndexOf(Months.Split('|'), month.Groups[1].Value) + 1,
                Number(day, "day"), hour, Number(clock, "m"), Number(clock, "s"), offset.Value).AddTicks(Ticks(clock));
            return $"{time.DayOfWeek}".StartsWith(weekday?.Value ?? "", StringComparison.OrdinalIgnoreCase)
                ? time
                : throw Refuse($"is ambiguous, because that date is a {time.DayOfWeek}");
        }
        catch (ArgumentException)
        {
            throw Refuse("has a date, a time or an offset that does not exist");
        }
    }

    private TimeSpan? TakeZone()
    {
        // Go prints the offset and then the zone's name, which may be a number too.
        var number = Take(
            @"(GMT|UTC)?(?<sign>[+-])(?<h>\d\d?)(:?(?<m>[0-5]\d))?\b( \k<sign>\k<h>(\k<m>)?\b| \(?[A-Z]{3,5}\b)?");
        if (number is not null)
            return new TimeSpan(Number(number, "h"), Number(number, "m"), 0) * (number.Value.Contains('-') ? -1 : 1);
        if (Take(@"\b[A-Z]{1,5}\b")?.Value is not { } name) return null;
        var offsets = Zones.Where(zone => zone.Names.Split(' ').Contains(name))
            .Select(zone => TimeSpan.FromHours(zone.Hours)).ToList();
        return offsets switch
        {
            [var only] => only,
            [] => throw Refuse($"has the unknown time zone {name}; replace it with its offset, such as +01:00"),
            _ => throw Refuse(
                $"is ambiguous, because {name} names several time zones; replace it with "
                + string.Join(" or ", offsets.Select(o => $@"{(o < TimeSpan.Zero ? '-' : '+')}{o:hh\:mm}"))),
        };
    }

    // With the ECMAScript option, \d means only ASCII digits.
    private Match? Take(string pattern)
    {
        if (Regex.Match(_rest, pattern, RegexOptions.ECMAScript) is not { Success: true } match) return null;
        _rest = $"{_rest[..match.Index]} {_rest[(match.Index + match.Length)..]}";
        return match;
    }

    private UsageException Refuse(string problem) => new($"{_option}: \"{_text}\" {problem}");

    private UsageException Unreadable() => new(
        $"{_option}: expected a time with its zone, such as 2026-03-01T14:30:00Z or the output of `date -R`, or an age "
        + $"such as 10m, got \"{_text}\"");
}
