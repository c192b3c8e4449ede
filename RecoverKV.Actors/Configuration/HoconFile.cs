using RecoverKV.Client;

namespace RecoverKV.Actors.Configuration;

/// <summary>
/// Reads a configuration file of limited size, in one of the encodings of <see cref="TextFile"/>.
/// Bytes that are invalid in that encoding are tolerated in comments only. Anywhere else, replacing them or guessing
/// a code page would silently turn a path or a secret into a different one.
/// </summary>
internal static class HoconFile
{
    private const int MaxBytes = 256 * 1024;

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
            var bytes = TextFile.ReadBytes(file, MaxBytes);
            if (bytes.Length > MaxBytes)
                throw new InvalidSettingsException(
                    $"The configuration file is larger than {ByteSize.Exact(MaxBytes)}.");
            return Decode(bytes);
        }
        catch (InvalidSettingsException e)
        {
            throw new InvalidSettingsException($"{name}: {e.Message}", e);
        }
    }

    private static string Decode(byte[] bytes)
    {
        // Two decodings with different replacement characters differ exactly where the bytes are invalid. Searching
        // for U+FFFD would also find those that the file really contains.
        var (text, other) = (TextFile.Decode(bytes), TextFile.Decode(bytes, "?"));
        if (TextFile.LacksMark(text)) throw new InvalidSettingsException($"The file {TextFile.NoMark}.");
        if (text == other) return text;

        var start = 0;
        foreach (var comment in HoconShape.Comments(text).Append(text.Length..text.Length))
        {
            var invalid = start + text.AsSpan(start).CommonPrefixLength(other.AsSpan(start..comment.Start));
            if (invalid < comment.Start.Value)
                throw new InvalidSettingsException(
                    $"Line {text.AsSpan(0, invalid).Count('\n') + 1} contains bytes that are not valid "
                    + $"{TextFile.EncodingName(bytes)} outside a comment. Save the file as UTF-8.");
            start = comment.End.Value;
        }

        return text;
    }
}
