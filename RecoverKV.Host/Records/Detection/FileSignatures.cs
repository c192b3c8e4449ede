using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Text;
using RecoverKV.Actors.Storage;

namespace RecoverKV.Host.Records.Detection;

/// <summary>Recognizes compression, text encodings and foreign files by their first bytes.</summary>
internal static class FileSignatures
{
    private const string Export = "export the keys and values as CSV or JSON";
    private const string Decompress = "decompress it and pipe the result to `recoverkv load -`";

    /// <summary>Each character of a signature stands for one byte.</summary>
    private static readonly (int Offset, string Signature, string What)[] Foreign =
    [
        (0, "PK\u0003\u0004", "a zip archive or a spreadsheet (.xlsx, .ods); extract it, or save the sheet as CSV"),
        (0, "PK\u0005\u0006", "an empty zip archive"),
        (0, "\u00D0\u00CF\u0011\u00E0", "an Office document (.xls); save the sheet as CSV"),
        (0, "SQLite format 3\0", $"an SQLite database; {Export}"),
        (16, "\u00ED\u00DA\u000C\u00ED",
            "an etcd snapshot; run etcd on it and use `recoverkv import`, or load the output of "
            + "`etcdctl get \"\" --prefix -w json`"),
        (0, "REDIS00", $"a Redis snapshot; {Export}"),
        (0, "PAR1\u0015", $"a Parquet file; {Export}"),
        (257, "ustar\0", "a tar archive; extract it first"),
        (257, "ustar  \0", "a tar archive; extract it first"),
        (0, "7z\u00BC\u00AF\u0027\u001C", "a 7z archive; extract it first"),
        (0, "Rar!\u001A\u0007", "a RAR archive; extract it first"),
        (4, "1AY&SY", $"compressed with bzip2; {Decompress}"),
        (0, "\u00FD7zXZ\0", $"compressed with xz; {Decompress}"),
        (0, "(\u00B5/\u00FD", $"compressed with zstd; {Decompress}"),
        (0, "\u0004\"M\u0018", $"compressed with lz4; {Decompress}"),
        (0, "\u001F\u008B\u0008", $"compressed with gzip twice; {Decompress}"),
        (0, "%PDF-", $"a PDF document; {Export}"),
        (0, "{\\rtf", "an RTF document; save it as plain text"),
        (0, "\u0089PNG", "a PNG image"),
        (0, "\u00FF\u00D8\u00FF", "a JPEG image"),
        (0, "\u007FELF", "a program"),
        (0, "<?xml ", $"an XML document; {Export}"),
        (0, "<!DOCTYPE ", $"an HTML or XML document; {Export}"),
        (0, "<!doctype ", $"an HTML document; {Export}"),
        (0, "<html", $"an HTML document; {Export}"),
        (0, "```", "in a Markdown code fence; remove the lines with ```"),
    ];

    public static bool IsGzip(ReadOnlySpan<byte> start) => start is [0x1F, 0x8B, 0x08, ..];

    /// <summary>Mostly ASCII in two bytes each, and no tab or LF of one byte. A NUL proves nothing, because keys and
    /// values may have any bytes.</summary>
    public static bool LooksLikeUtf16(ReadOnlySpan<byte> start)
    {
        var units = MemoryMarshal.Cast<byte, ushort>(start[..Math.Min(start.Length, 2048)]).ToArray();
        return units.Length >= 3 && (IsText(units) || IsText([.. units.Select(BinaryPrimitives.ReverseEndianness)]));

        static bool IsText(ushort[] units) =>
            units.Count(unit => unit is >= 0x20 and < 0x7F or '\t' or '\r' or '\n') * 2 > units.Length
            && !units.Any(unit => unit == 0 || unit > 0xFF && (unit >> 8 is '\t' or '\n' || (byte)unit == '\n'));
    }

    /// <summary>What the input is and what to do with it, or null if it is not known to be foreign.</summary>
    public static string? DescribeForeign(ReadOnlySpan<byte> start)
    {
        // SQLite keeps the application id at offset 68.
        if (start.StartsWith("SQLite format 3\0"u8) && start.Length >= 72
            && BinaryPrimitives.ReadInt32BigEndian(start[68..]) == CheckpointFile.ApplicationId)
            return "a RecoverKV backup or checkpoint; use `recoverkv restore` for a backup";
        var text = Encoding.Latin1.GetString(start[..Math.Min(start.Length, 512)]);
        foreach (var (offset, signature, what) in Foreign)
        {
            if (text.Length > offset && text.AsSpan(offset).StartsWith(signature, StringComparison.Ordinal))
                return what;
        }

        return null;
    }
}
