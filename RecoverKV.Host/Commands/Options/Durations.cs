using System.Globalization;

namespace RecoverKV.Host.Commands;

/// <summary>Parses durations: a plain number of seconds, or numbers with units such as <c>500ms</c> or
/// <c>1h30m</c>.</summary>
internal static class Durations
{
    /// <summary>The duration in seconds; null if the text is not a duration or is out of range.</summary>
    public static double? Parse(string text, double min, double max)
    {
        var seconds = double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var plain)
            ? plain
            : WithUnits(text);
        return seconds >= min && seconds <= max ? seconds : null;
    }

    /// <summary>The seconds of a duration in which every number has a unit; null for any other text.</summary>
    public static double? WithUnits(ReadOnlySpan<char> text)
    {
        double milliseconds = 0;
        do
        {
            var number = Take(ref text, c => char.IsAsciiDigit(c) || c == '.');
            if (!double.TryParse(number, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var count)
                || MillisecondsOf(Take(ref text, char.IsAsciiLetter)) is not { } unit)
                return null;
            milliseconds += count * unit;
        }
        while (!text.IsEmpty);

        return milliseconds / 1000;
    }

    private static ReadOnlySpan<char> Take(ref ReadOnlySpan<char> text, Func<char, bool> belongs)
    {
        var length = 0;
        while (length < text.Length && belongs(text[length])) length++;
        var taken = text[..length];
        text = text[length..].TrimStart(' ');
        return taken;
    }

    private static double? MillisecondsOf(ReadOnlySpan<char> unit) => unit switch
    {
        "ms" or "millisecond" or "milliseconds" => 1,
        "s" or "sec" or "second" or "seconds" => 1000,
        "m" or "min" or "minute" or "minutes" => 60_000,
        "h" or "hour" or "hours" => 3_600_000,
        "d" or "day" or "days" => 86_400_000,
        _ => null,
    };
}
