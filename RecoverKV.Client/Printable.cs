using System.Buffers;
using System.Globalization;
using System.Text;

namespace RecoverKV.Client;

/// <summary>Replaces the characters that a terminal would act on with visible escapes: C0 and C1 controls, DEL, Unicode
/// line separators, bidirectional formatting characters, and bytes that are not valid UTF-8.</summary>
internal static class Printable
{
    private const int MaxQuoted = 60;

    /// <summary>Escapes text that must stay within one line.</summary>
    public static string Escape(string text) => Escape(Encoding.UTF8.GetBytes(text));

    /// <inheritdoc cref="Escape(string)"/>
    public static string Escape(ReadOnlySpan<byte> bytes) => Encoding.UTF8.GetString(Escape(bytes, keepLayout: false));

    /// <summary>Joins the lines of a text with spaces, and escapes it.</summary>
    public static string Line(string text) => Escape(string.Join(
        ' ', text.Split(['\r', '\n'], StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)));

    /// <summary>The start of a key or a value, in quotes.</summary>
    public static string Quote(ReadOnlySpan<byte> bytes) => $"\"{Excerpt(bytes, MaxQuoted)}\"";

    /// <inheritdoc cref="Excerpt(string, int, string?)"/>
    public static string Excerpt(ReadOnlySpan<byte> bytes, int limit) =>
        Excerpt(Escape(bytes[..Math.Min(bytes.Length, 4 * (limit + 1))]), limit);

    /// <summary>The start of untrusted text, for a message or a log. It also escapes all that is invisible.</summary>
    /// <param name="text">The text.</param>
    /// <param name="limit">The length after which "..." stands for the rest.</param>
    /// <param name="mask">What to write in place of each escape.</param>
    public static string Excerpt(string text, int limit, string? mask = null)
    {
        if (text.Length <= limit && !text.AsSpan().ContainsAnyExceptInRange(' ', '~')) return text;
        var shown = new StringBuilder();
        foreach (var rune in text.EnumerateRunes())
        {
            if (shown.Length >= limit) return shown.Append("...").ToString();
            var isHidden = IsControl(rune.Value) || Rune.GetUnicodeCategory(rune)
                is UnicodeCategory.Format or UnicodeCategory.OtherNotAssigned or UnicodeCategory.PrivateUse;
            shown.Append(isHidden ? mask ?? EscapeOf(rune.Value, isByte: false) : rune.ToString());
        }

        return shown.ToString();
    }

    /// <summary>Escapes bytes. The result is valid UTF-8.</summary>
    /// <param name="bytes">The bytes.</param>
    /// <param name="keepLayout">Whether newlines and tabs stay as they are.</param>
    public static ReadOnlySpan<byte> Escape(ReadOnlySpan<byte> bytes, bool keepLayout)
    {
        ArrayBufferWriter<byte>? escaped = null;
        var copied = 0;
        for (int at = 0, length; at < bytes.Length; at += length)
        {
            length = 1;
            if (bytes[at] is >= 0x20 and < 0x7f || keepLayout && bytes[at] is (byte)'\n' or (byte)'\t') continue;
            var isValid = Rune.DecodeFromUtf8(bytes[at..], out var rune, out length) == OperationStatus.Done;
            if (isValid && !IsControl(rune.Value)) continue;
            if (!isValid) length = 1;
            escaped ??= new ArrayBufferWriter<byte>();
            escaped.Write(bytes[copied..at]);
            escaped.Write(Encoding.ASCII.GetBytes(EscapeOf(isValid ? rune.Value : bytes[at], isByte: !isValid)));
            copied = at + length;
        }

        if (escaped is null) return bytes;
        escaped.Write(bytes[copied..]);
        return escaped.WrittenSpan;
    }

    // Other format characters, such as the zero-width joiner, are part of ordinary text and of emoji.
    private static bool IsControl(int character) => character
        is < 0x20 or (>= 0x7f and <= 0x9f)
        or 0x061c or 0x200e or 0x200f or (>= 0x2028 and <= 0x202e) or (>= 0x2066 and <= 0x2069);

    private static string EscapeOf(int code, bool isByte) => code switch
    {
        '\n' => "\\n",
        '\r' => "\\r",
        '\t' => "\\t",
        _ when isByte || code < 0x80 => $"\\x{code:x2}",
        // This is also JSON's escape, so JSON that is shown on a terminal stays valid.
        _ => $"\\u{code:x4}",
    };
}
