using System.Collections.Concurrent;
using RecoverKV.Actors.Configuration;

namespace RecoverKV.Server.Archive.Format;

/// <summary>Reads a small text file of secrets. A pipe can be read only once, so its contents are kept for later calls.
/// No error repeats the contents. Thread-safe.</summary>
internal static class SecretFile
{
    private const int MaxChars = 64 * 1024;

    private static readonly ConcurrentDictionary<string, Source> Sources = [];

    /// <summary>Its lines with their numbers, trimmed, without empty lines and comments.</summary>
    /// <exception cref="ArchiveException">It cannot be read.</exception>
    public static List<(int Number, int Indent, string Text)> Lines(string path, string what)
    {
        try
        {
            var text = Sources.GetOrAdd(path, name => new Source(name)).Read();
            if (TextFile.LacksMark(text)) throw new ArchiveException($"the {what} {path} {TextFile.NoMark}");
            if (text.Length > MaxChars) throw new ArchiveException($"the {what} {path} is larger than 64 KiB");
            return
            [
                .. text.ReplaceLineEndings("\n").Split('\n').Select(line => line.Trim('\uFEFF'))
                    .Select((line, i) => (i + 1, line.Length - line.TrimStart().Length, Text: line.Trim()))
                    .Where(line => line.Text is [not ('#' or ';'), ..]),
            ];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new ArchiveException($"cannot read the {what} {path}: {e.Message}");
        }
    }

    private sealed class Source(string path)
    {
        private readonly Lock _gate = new();
        private string? _piped;

        public string Read()
        {
            lock (_gate)
            {
                if (_piped is not null) return _piped;
                using var file = File.OpenRead(path);
                // A character takes at most four bytes, and so does the byte order mark.
                var text = TextFile.Decode(TextFile.ReadBytes(file, (int)Math.Min(
                    4 * (MaxChars + 1), file.CanSeek && file.Length > 0 ? file.Length : int.MaxValue)));
                return file.CanSeek || text.Length == 0 ? text : _piped = text;
            }
        }
    }
}
