using System.Buffers;
using System.Globalization;
using System.Text;

namespace RecoverKV.Server;

/// <summary>Replaces the characters that a terminal would act on with visible escapes: C0 and C1 controls, DEL, Unicode
/// line separators, bidirectional formatting characters, and bytes that are not valid UTF-8.</summary>
internal static class ControlCharacters
{
    /// <summary>Escapes text that must stay within one line.</summary>
    public static string Escape(string text) =>
        Encoding.UTF8.GetString(Escape(Encoding.UTF8.GetBytes(text), keepLayout: false));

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
            escaped.Write(Encoding.ASCII.GetBytes(length == 1 ? EscapeOf(bytes[at]) : EscapeOf(rune)));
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

    private static string EscapeOf(byte single) => single switch
    {
        (byte)'\n' => "\\n",
        (byte)'\r' => "\\r",
        (byte)'\t' => "\\t",
        _ => "\\x" + single.ToString("x2", CultureInfo.InvariantCulture),
    };

    // This is also JSON's escape, so JSON that is shown on a terminal stays valid.
    private static string EscapeOf(Rune rune) => "\\u" + rune.Value.ToString("x4", CultureInfo.InvariantCulture);
}
