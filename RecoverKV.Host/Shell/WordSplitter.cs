using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Unicode;

namespace RecoverKV.Host.Shell;

/// <summary>
/// Splits a line into words. Spaces separate; between single quotes everything is literal; between double quotes too,
/// except the escapes of Go's strings, such as \" \\ \n \t \x41 \u00e9. A word may join quoted and unquoted parts.
/// Outside quotes a backslash is an ordinary character. A # at the start of a word begins a comment.
/// Typographic quotes and unusual spaces must be between quotes.
/// </summary>
internal static class WordSplitter
{
    /// <summary>The words of a line.</summary>
    /// <param name="line">The line.</param>
    /// <param name="quotes">What quotes; all is literal but between "".</param>
    /// <exception cref="UsageException">A quote is not closed, or a word is no UTF-8.</exception>
    public static IReadOnlyList<string> Split(string line, string quotes = "\"'")
    {
        var words = new List<string>();
        // As bytes, as escapes stand for bytes; all that separates is one.
        ReadOnlySpan<byte> bytes = Encoding.UTF8.GetBytes(line);
        List<byte>? word = null;
        for (var i = 0; i < bytes.Length; i++)
        {
            var c = bytes[i];
            if (IsSpace(c))
            {
                if (word is not null) words.Add(TextOf(word));
                word = null;
            }
            else if (c == '#' && word is null)
            {
                break;
            }
            else
            {
                word ??= [];
                i = quotes.Contains((char)c) ? Quoted(bytes, i, word) : Unquoted(bytes, i, word, quotes);
            }
        }

        if (word is not null) words.Add(TextOf(word));
        return words;
    }

    /// <summary>The words of a line as <c>etcdctl txn</c> takes them: a quote is one at the start of a word only, and
    /// so is part of <c>{"a":1}</c>; and there are no comments.</summary>
    /// <exception cref="UsageException">As above.</exception>
    public static IReadOnlyList<string> SplitRequest(string line)
    {
        var words = new List<string>();
        ReadOnlySpan<byte> bytes = Encoding.UTF8.GetBytes(line);
        for (var i = 0; i < bytes.Length; i++)
        {
            if (IsSpace(bytes[i])) continue;
            var word = new List<byte>();
            i = bytes[i] is (byte)'"' or (byte)'\'' ? Quoted(bytes, i, word) : Unquoted(bytes, i, word, "");
            words.Add(TextOf(word));
            if (i + 1 < bytes.Length && !IsSpace(bytes[i + 1])) PastedText.CheckRunOn(words[^1]);
        }

        return words;
    }

    private static bool IsSpace(byte c) => c is (byte)' ' or (byte)'\t' or (byte)'\r';

    private static string TextOf(List<byte> word)
    {
        var bytes = CollectionsMarshal.AsSpan(word);
        return Utf8.IsValid(bytes)
            ? Encoding.UTF8.GetString(bytes)
            : throw new UsageException("an argument is not valid UTF-8; pass binary data with --hex or --base64");
    }

    /// <summary>Appends the bytes up to a space or a quote; returns the place of the last one.</summary>
    private static int Unquoted(ReadOnlySpan<byte> line, int start, List<byte> word, string quotes)
    {
        var end = start;
        while (end < line.Length && !IsSpace(line[end]) && !quotes.Contains((char)line[end])) end++;
        PastedText.CheckUnquoted(Encoding.UTF8.GetString(line[start..end]));
        word.AddRange(line[start..end]);
        return end - 1;
    }

    /// <summary>Appends what stands between the quotes; returns the place of the closing one.</summary>
    private static int Quoted(ReadOnlySpan<byte> line, int open, List<byte> word)
    {
        var quote = line[open];
        for (var i = open + 1; i < line.Length; i++)
        {
            if (line[i] == quote) return i;
            if (quote == '"' && line[i] == '\\' && i + 1 < line.Length) i += Unescape(line[(i + 1)..], word);
            else word.Add(line[i]);
        }

        throw new UsageException($"missing closing quote ({(char)quote})");
    }

    /// <summary>Appends what an escape stands for, given from behind its backslash, and returns its length; 0 and the
    /// backslash if it is none.</summary>
    private static int Unescape(ReadOnlySpan<byte> escape, List<byte> word)
    {
        var plain = "abfnrtv\"\\"u8.IndexOf(escape[0]);
        if (plain >= 0)
        {
            word.Add("\a\b\f\n\r\t\v\"\\"u8[plain]);
            return 1;
        }

        if (escape is [>= (byte)'0' and <= (byte)'3', >= (byte)'0' and <= (byte)'7', >= (byte)'0' and <= (byte)'7', ..])
        {
            word.Add((byte)((escape[0] - '0' << 6) + (escape[1] - '0' << 3) + escape[2] - '0'));
            return 3;
        }

        var digits = escape[0] switch
        {
            (byte)'x' => 2,
            (byte)'u' => 4,
            (byte)'U' => 8,
            _ => 0,
        };
        if (digits > 0 && escape.Length > digits && uint.TryParse(
            escape.Slice(1, digits), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var number))
        {
            if (digits == 2) word.Add((byte)number);
            else if (Rune.TryCreate(number, out var rune)) word.AddRange(Encoding.UTF8.GetBytes(rune.ToString()));
            else throw new UsageException($"invalid escape: U+{number:X4} is not a valid Unicode character");
            return 1 + digits;
        }

        word.Add((byte)'\\');
        return 0;
    }
}
