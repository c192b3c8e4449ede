using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using RecoverKV.Client;

namespace RecoverKV.Server.Http.WebConsole;

/// <summary>
/// Keys as the page shows them and as users type them: text with the escapes of <see cref="Printable"/>, and
/// with backslashes doubled, so that no two keys have the same text. A slash within a setting's name is <c>\/</c>.
/// </summary>
internal static partial class KeyText
{
    /// <summary>In settings, this byte is a null value, and marks a slash that belongs to a name.</summary>
    public const byte Mark = 0xFF;

    /// <summary>The text of a key, or of a part of a key or a value.</summary>
    public static string Of(ReadOnlySpan<byte> bytes)
    {
        var text = new StringBuilder();
        foreach (var part in bytes.Split((byte)'\\'))
        {
            if (part.Start.Value > 0) text.Append(@"\\");
            text.Append(Printable.Escape(bytes[part]).Replace(@"\xff/", @"\/", StringComparison.Ordinal));
        }

        return text.ToString();
    }

    /// <summary>The text of at most the first <paramref name="maxBytes"/>, which does not end within a UTF-8
    /// sequence.</summary>
    public static string StartOf(ReadOnlySpan<byte> bytes, int maxBytes)
    {
        if (bytes.Length <= maxBytes) return Of(bytes);
        var length = maxBytes;
        while (length > maxBytes - 3 && (bytes[length] & 0xc0) == 0x80) length--;
        return Of(bytes[..length]);
    }

    /// <summary>The key that a text stands for.</summary>
    /// <exception cref="InvalidRequestException">It has an invalid escape.</exception>
    public static Key Parse(string text) =>
        Escape().Split(text).SelectMany((part, i) => i % 2 == 0 ? Encoding.UTF8.GetBytes(part) : Unescape(part))
            .ToArray();

    private static byte[] Unescape(string escape) => escape switch
    {
        @"\\" => [(byte)'\\'],
        @"\/" => [Mark, (byte)'/'],
        @"\n" => [(byte)'\n'],
        @"\r" => [(byte)'\r'],
        @"\t" => [(byte)'\t'],
        [_, 'x', _, _] => Convert.FromHexString(escape[2..]),
        [_, 'u', _, _, _, _] when Rune.TryCreate(
            int.Parse(escape[2..], NumberStyles.HexNumber, CultureInfo.InvariantCulture), out var rune) =>
            Encoding.UTF8.GetBytes(rune.ToString()),
        _ => throw new InvalidRequestException(
            $"""Invalid escape "{escape}": expected \\, \/, \n, \r, \t, \xHH or \uHHHH."""),
    };

    [GeneratedRegex(@"(\\(?:x[0-9a-fA-F]{2}|u[0-9a-fA-F]{4}|.?))")]
    private static partial Regex Escape();
}
