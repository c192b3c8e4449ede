using System.Text;

namespace RecoverKV.Actors.Configuration;

/// <summary>
/// Reads a configuration file of limited size. The file is UTF-8, unless a byte order mark says UTF-16 or UTF-32.
/// Bytes that are invalid in that encoding are tolerated in comments only. Anywhere else, replacing them or guessing
/// a code page would silently turn a path or a secret into a different one.
/// </summary>
internal static class HoconFile
{
    private const int MaxBytes = 256 * 1024;

    // The byte order mark of UTF-32 LE begins with that of UTF-16 LE, so it is tested first.
    private static readonly Encoding[] EncodingsWithMark =
    [
        Encoding.UTF32, new UTF32Encoding(bigEndian: true, byteOrderMark: true), Encoding.Unicode,
        Encoding.BigEndianUnicode,
    ];

    /// <summary>The text of the file.</summary>
    /// <exception cref="InvalidSettingsException">The file cannot be read, is too large, or has invalid bytes outside
    /// its comments.</exception>
    public static string Read(string path)
    {
        try
        {
            using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
            return Read(file, path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new InvalidSettingsException($"Cannot read the configuration file: {e.Message}", e)
            {
                // An I/O error, as opposed to a wrong path.
                IsTransient = e is IOException and not (FileNotFoundException or DirectoryNotFoundException
                    or PathTooLongException),
            };
        }
    }

    /// <summary>The text of a stream, which errors call by this name.</summary>
    /// <exception cref="InvalidSettingsException">It is too large, or has invalid bytes outside comments.</exception>
    public static string Read(Stream file, string name)
    {
        try
        {
            var buffer = new byte[MaxBytes + 1];
            // Not by its length: a pipe and a device have none.
            var read = file.ReadAtLeast(buffer, buffer.Length, throwOnEndOfStream: false);
            if (read > MaxBytes)
                throw new InvalidSettingsException(
                    $"The configuration file is larger than {SettingsReader.ShowSize(MaxBytes)}.");
            return Decode(buffer[..read]);
        }
        catch (InvalidSettingsException e)
        {
            throw new InvalidSettingsException($"{name}: {e.Message}", e);
        }
    }

    private static string Decode(byte[] bytes)
    {
        var encoding = Array.Find(EncodingsWithMark, e => bytes.AsSpan().StartsWith(e.Preamble)) ?? Encoding.UTF8;
        // Two decodings with different replacement characters differ exactly where the bytes are invalid. Searching
        // for U+FFFD would also find those that the file really contains.
        var (text, other) = (Decode(bytes, encoding, "\uFFFD"), Decode(bytes, encoding, "?"));
        if (text == other) return text;

        var start = 0;
        foreach (var comment in HoconShape.Comments(text).Append(text.Length..text.Length))
        {
            var invalid = start + text.AsSpan(start).CommonPrefixLength(other.AsSpan(start..comment.Start));
            if (invalid < comment.Start.Value)
                throw new InvalidSettingsException(
                    $"Line {text.AsSpan(0, invalid).Count('\n') + 1} contains bytes that are not valid "
                    + $"{encoding.WebName.ToUpperInvariant()} outside a comment. Save the file as UTF-8.");
            start = comment.End.Value;
        }

        return text;
    }

    private static string Decode(byte[] bytes, Encoding encoding, string replacement) => Encoding
        .GetEncoding(encoding.CodePage, EncoderFallback.ExceptionFallback, new DecoderReplacementFallback(replacement))
        .GetString(bytes)
        .TrimStart('\uFEFF');
}
