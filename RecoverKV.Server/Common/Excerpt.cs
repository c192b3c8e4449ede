using System.Globalization;
using System.Text;

namespace RecoverKV.Server.Common;

/// <summary>Text from a file, made short and safe for a message on a terminal.</summary>
internal static class Excerpt
{
    private const int MaxLength = 60;

    /// <summary>The start of the bytes, in quotes.</summary>
    public static string Of(ReadOnlySpan<byte> bytes) =>
        $"\"{Escape(Encoding.UTF8.GetString(bytes[..Math.Min(bytes.Length, 4 * MaxLength)]), MaxLength)}\"";

    /// <summary>The start of a text, with control and formatting characters escaped.</summary>
    public static string Escape(string text, int maxLength)
    {
        if (text.Length <= maxLength && !text.AsSpan().ContainsAnyExceptInRange(' ', '~')) return text;
        var escaped = new StringBuilder();
        foreach (var rune in text.EnumerateRunes())
        {
            if (escaped.Length >= maxLength) return escaped.Append("...").ToString();
            escaped.Append(rune.Value switch
            {
                '\t' => "\\t",
                '\r' => "\\r",
                '\n' => "\\n",
                _ => Rune.GetUnicodeCategory(rune) is UnicodeCategory.Control or UnicodeCategory.Format
                    ? $"\\u{rune.Value:x4}"
                    : rune.ToString(),
            });
        }

        return escaped.ToString();
    }
}
