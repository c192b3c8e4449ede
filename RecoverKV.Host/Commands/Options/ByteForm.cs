using System.Buffers.Text;
using System.Text;
using RecoverKV.Client;

namespace RecoverKV.Host.Commands;

/// <summary>How the bytes of keys and values stand in words and in what is printed.</summary>
internal enum ByteForm
{
    /// <summary>UTF-8; printed byte by byte.</summary>
    Text,

    /// <summary>Hexadecimal digits, two a byte.</summary>
    Hex,

    /// <summary>Base64.</summary>
    Base64,
}

/// <summary>Reads and prints bytes.</summary>
internal static class ByteForms
{
    /// <summary>The bytes that a word stands for.</summary>
    /// <param name="form">Its form.</param>
    /// <param name="what">What the word is, to be named if it is wrong.</param>
    /// <param name="word">The word.</param>
    /// <exception cref="UsageException">It has another form.</exception>
    public static byte[] Read(this ByteForm form, string what, string word) => form switch
    {
        ByteForm.Hex => word.Length % 2 == 0 && word.All(char.IsAsciiHexDigit)
            ? Convert.FromHexString(word)
            : throw new UsageException($"--hex: expected {what} in hexadecimal, two digits per byte, got \"{word}\""),
        ByteForm.Base64 => Base64.IsValid(word)
            ? Convert.FromBase64String(word)
            : throw new UsageException($"--base64: expected {what} in base64, got \"{word}\""),
        _ => Encoding.UTF8.GetBytes(word),
    };

    /// <summary>The key that a word stands for; null if there is no word.</summary>
    /// <exception cref="UsageException">It has another form.</exception>
    public static Key? KeyOf(this ByteForm form, string what, string? word) =>
        word is null ? (Key?)null : new Key(form.Read(what, word));

    /// <summary>Bytes as they are printed.</summary>
    public static ReadOnlySpan<byte> Print(this ByteForm form, ReadOnlySpan<byte> bytes) => form switch
    {
        ByteForm.Hex => Encoding.ASCII.GetBytes(Convert.ToHexStringLower(bytes)),
        ByteForm.Base64 => Encoding.ASCII.GetBytes(Convert.ToBase64String(bytes)),
        _ => bytes,
    };

    /// <summary>Bytes as they are printed among others in a line: of text, a newline is <c>\n</c>.</summary>
    public static ReadOnlySpan<byte> PrintInLine(this ByteForm form, ReadOnlySpan<byte> bytes) =>
        form != ByteForm.Text || !bytes.Contains((byte)'\n')
            ? form.Print(bytes)
            // Latin-1 has a character for each byte.
            : Encoding.Latin1.GetBytes(
                Encoding.Latin1.GetString(bytes).Replace("\n", "\\n", StringComparison.Ordinal));
}
