using System.Buffers;

namespace RecoverKV.Host.Records.Parsers;

/// <summary>
/// Parses <c>.env</c> files: <c>[export] NAME=VALUE</c> and <c>#</c> comments. A quoted value can span lines. Single
/// quotes are literal, and double quotes have backslash escapes. Variables are not expanded.
/// </summary>
internal sealed class EnvParser(byte lineEnd) : RecordParser
{
    private static readonly SearchValues<byte> NameBytes =
        SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_.-/"u8);

    /// <inheritdoc/>
    public override byte LineEnd => lineEnd;

    /// <inheritdoc/>
    public override bool CanSkipLines => false;

    private static ReadOnlySpan<byte> Spaces => " \t"u8;

    /// <inheritdoc/>
    public override int Read(ReadOnlySpan<byte> data, bool last, out InputRecord item)
    {
        item = InputRecord.Skipped(InputKind.Syntax);
        var length = LineLength(data, lineEnd, last);
        if (length < 0) return length;
        var line = TrimLineEnd(data[..length]);
        if (IsBlankOrComment(line)) return length;

        var equals = line.IndexOf((byte)'=');
        var name = line[..Math.Max(equals, 0)].Trim(Spaces);
        if (name.StartsWith("export "u8) || name.StartsWith("export\t"u8)) name = name[7..].TrimStart(Spaces);
        if (name.IsEmpty || name.ContainsAnyExcept(NameBytes))
        {
            item = InputRecord.Bad("expected NAME=VALUE, with a name of ASCII letters, digits and _ . - /");
            return length;
        }

        var value = line[(equals + 1)..];
        if (value.TrimStart(Spaces) is not ([(byte)'"' or (byte)'\'', ..] and var quoted))
        {
            item = InputRecord.Of(name.ToArray(), WithoutComment(value).Trim(Spaces).ToArray());
            return length;
        }

        var open = line.Length - quoted.Length;
        var close = ClosingQuote(data, open);
        if (close < 0)
        {
            item = InputRecord.Bad("missing closing quote");
            return last ? length : -1;
        }

        var tail = LineLength(data[close..], lineEnd, last);
        if (tail < 0) return -1;
        item = IsBlankOrComment(TrimLineEnd(data.Slice(close, tail))[1..])
            ? InputRecord.Of(name.ToArray(), Unescape(data[(open + 1)..close], escapes: data[open] == '"'))
            : InputRecord.Bad("unexpected text after a closing quote");
        return close + tail;
    }

    private static bool IsBlankOrComment(ReadOnlySpan<byte> text) => text.TrimStart(Spaces) is [] or [(byte)'#', ..];

    private static ReadOnlySpan<byte> WithoutComment(ReadOnlySpan<byte> value)
    {
        for (var i = 1; i < value.Length; i++)
        {
            if (value[i] == '#' && Spaces.Contains(value[i - 1])) return value[..i];
        }

        return value;
    }

    private static int ClosingQuote(ReadOnlySpan<byte> data, int open)
    {
        for (var i = open + 1; i < data.Length; i++)
        {
            if (data[i] == data[open]) return i;
            if (data[i] == '\\' && data[open] == '"') i++;
        }

        return -1;
    }

    private byte[] Unescape(ReadOnlySpan<byte> text, bool escapes)
    {
        var value = new List<byte>(text.Length);
        for (var i = 0; i < text.Length; i++)
        {
            if (text[i..].StartsWith("\r\n"u8)) continue;
            var escape = escapes && text[i] == '\\' ? "nrt\"\\$"u8.IndexOf(text[i + 1]) : -1;
            if (escape >= 0) i++;
            value.Add(escape >= 0 ? "\n\r\t\"\\$"u8[escape] : text[i] == lineEnd ? (byte)'\n' : text[i]);
        }

        return [.. value];
    }
}
