using System.Text;

namespace RecoverKV.Actors.Configuration;

/// <summary>Reads text as editors and shells save it: UTF-8 or UTF-16, with or without a byte order mark, or UTF-32
/// with one.</summary>
internal static class TextFile
{
    /// <summary>The text of a file.</summary>
    public static string Read(string path) => Decode(File.ReadAllBytes(path));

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

    /// <summary>UTF-16 or UTF-32, or null for an encoding in which ASCII takes one byte.</summary>
    public static Encoding? WideEncoding(ReadOnlySpan<byte> start) => start switch
    {
        [0xFF, 0xFE, 0, 0, ..] => new UTF32Encoding(bigEndian: false, false, throwOnInvalidCharacters: true),
        [0, 0, 0xFE, 0xFF, ..] => new UTF32Encoding(bigEndian: true, false, throwOnInvalidCharacters: true),
        _ when start is [0xFF, 0xFE, ..] || IsUtf16(start, low: 0) =>
            new UnicodeEncoding(bigEndian: false, false, throwOnInvalidBytes: true),
        _ when start is [0xFE, 0xFF, ..] || IsUtf16(start, low: 1) =>
            new UnicodeEncoding(bigEndian: true, false, throwOnInvalidBytes: true),
        _ => null,
    };

    private static Encoding EncodingOf(byte[] bytes) => WideEncoding(bytes) ?? Encoding.UTF8;

    /// <summary>UTF-16 without a byte order mark: mostly ASCII, and no delimiter or LF that takes only one byte.
    /// </summary>
    private static bool IsUtf16(ReadOnlySpan<byte> start, int low)
    {
        var units = Math.Min(start.Length / 2, 1024);
        var ascii = 0;
        for (var i = 0; i < units; i++)
        {
            var (lowByte, highByte) = (start[(2 * i) + low], start[(2 * i) + 1 - low]);
            if (highByte != 0 && (highByte is (byte)'\t' or (byte)'\n' || lowByte == '\n')) return false;
            if (highByte == 0 && lowByte == 0) return false;
            if (highByte == 0 && lowByte is >= 0x20 and < 0x7F or (byte)'\t' or (byte)'\r' or (byte)'\n') ascii++;
        }

        return units >= 3 && ascii * 2 > units;
    }
}
