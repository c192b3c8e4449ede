using System.Text;

namespace RecoverKV.Actors.Configuration;

/// <summary>Reads text that is UTF-8, or UTF-16 or UTF-32 with a byte order mark.</summary>
internal static class TextFile
{
    /// <summary>What to say about an input for which <see cref="LacksMark"/> holds.</summary>
    public const string NoMark = "starts like UTF-16 or UTF-32 without a byte order mark; save it as UTF-8";

    /// <summary>The bytes of a stream; one more than the limit if it is longer. A pipe has no length to check.
    /// </summary>
    public static byte[] ReadBytes(Stream stream, int limit)
    {
        var buffer = new byte[limit + 1];
        return buffer[..stream.ReadAtLeast(buffer, buffer.Length, throwOnEndOfStream: false)];
    }

    /// <summary>The same for the next line with its end, without reading beyond it.</summary>
    public static byte[] ReadLineBytes(Stream stream, int limit)
    {
        List<byte> line = [];
        byte[]? end = null;
        while (line.Count <= limit && stream.ReadByte() is >= 0 and var next)
        {
            line.Add((byte)next);
            if (next == '\n') end ??= EncodingOf([.. line]).GetBytes("\n");
            if (end is not null && line.Count % end.Length == 0 && line[^end.Length..].SequenceEqual(end)) break;
        }

        return [.. line];
    }

    /// <summary>The text without its byte order mark, and with a replacement for each invalid sequence.</summary>
    public static string Decode(byte[] bytes, string replacement = "\uFFFD") => Encoding
        .GetEncoding(
            EncodingOf(bytes).CodePage, EncoderFallback.ExceptionFallback, new DecoderReplacementFallback(replacement))
        .GetString(bytes)
        .TrimStart('\uFEFF');

    /// <summary>The name of the encoding, for errors.</summary>
    public static string EncodingName(byte[] bytes) => EncodingOf(bytes).WebName.ToUpperInvariant();

    /// <summary>Whether decoded text has a NUL where a wide encoding pads its first character.</summary>
    public static bool LacksMark(string text) => text is ['\0', ..] or [_, '\0', ..];

    /// <summary>What the byte order mark names, if that is not UTF-8. It throws on invalid bytes.</summary>
    public static Encoding? WideEncoding(ReadOnlySpan<byte> start)
    {
        using var reader = new StreamReader(new MemoryStream(start[..Math.Min(start.Length, 4)].ToArray()));
        reader.Peek();
        return reader.CurrentEncoding is UTF8Encoding ? null : Encoding.GetEncoding(
            reader.CurrentEncoding.CodePage, EncoderFallback.ExceptionFallback, DecoderFallback.ExceptionFallback);
    }

    private static Encoding EncodingOf(byte[] bytes) => WideEncoding(bytes) ?? Encoding.UTF8;
}
