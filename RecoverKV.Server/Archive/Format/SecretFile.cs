namespace RecoverKV.Server.Archive.Format;

/// <summary>Reads a small text file of secrets. No error repeats its contents.</summary>
internal static class SecretFile
{
    private const int MaxChars = 64 * 1024;

    /// <summary>Its lines with their numbers, trimmed, without empty lines and comments.</summary>
    /// <exception cref="ArchiveException">It cannot be read.</exception>
    public static List<(int Number, string Text)> Lines(string path, string what)
    {
        try
        {
            using var reader = new StreamReader(path);
            var buffer = new char[MaxChars + 1];
            var length = reader.ReadBlock(buffer);
            if (length > MaxChars) throw new ArchiveException($"the {what} {path} is larger than 64 KiB");
            return
            [
                .. new string(buffer, 0, length).ReplaceLineEndings("\n").Split('\n')
                    .Select((line, i) => (i + 1, Text: line.Trim('\uFEFF').Trim()))
                    .Where(line => line.Text is [not ('#' or ';'), ..]),
            ];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new ArchiveException($"cannot read the {what} {path}: {e.Message}");
        }
    }
}
