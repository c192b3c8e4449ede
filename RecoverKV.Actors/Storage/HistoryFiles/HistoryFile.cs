using Microsoft.Win32.SafeHandles;
using RecoverKV.Actors.Serialization;

namespace RecoverKV.Actors.Storage.HistoryFiles;

/// <summary>A history file in its directory.</summary>
internal sealed record HistoryFile(string Directory, long Number, long After, uint Time, long Last, long Length)
    : IndexEntry(Number, After, Time, Last, Length)
{
    public const string Pattern = "*.changes";

    /// <summary>The names of older files sort first.</summary>
    public string Path => System.IO.Path.Combine(Directory, $"{After:D19}-{Number:D10}{Pattern[1..]}");

    public SafeFileHandle Open(FileMode mode = FileMode.Open, FileAccess access = FileAccess.Read) =>
        File.OpenHandle(Path, mode, access, FileShare.ReadWrite | FileShare.Delete);

    /// <summary>Whether an exception means that a file is missing, damaged or unusable.</summary>
    public static bool IsLoss(Exception e) => e is IOException or UnauthorizedAccessException or FormatException;
}

/// <summary>A history file cannot be read, which makes the older ones useless too.</summary>
internal sealed class HistoryLostException(HistoryFile file, Exception cause) : IOException(cause.Message, cause)
{
    public HistoryFile File => file;
}
