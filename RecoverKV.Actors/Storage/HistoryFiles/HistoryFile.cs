using Microsoft.Win32.SafeHandles;
using RecoverKV.Actors.Serialization;

namespace RecoverKV.Actors.Storage.HistoryFiles;

/// <summary>A history file in its directory.</summary>
internal sealed record HistoryFile(string Directory, long Number, long After, uint Time, long Last, long Length)
    : IndexEntry(Number, After, Time, Last, Length)
{
    public const string Pattern = "0??????????????????-*.changes";

    private const int InputOutputError = 5, Attempts = 20;

    /// <summary>The names of older files sort first.</summary>
    public string Path => System.IO.Path.Combine(Directory, $"{After:D19}-{Number:D10}.changes");

    /// <summary>Whether a failure means that a file is missing or damaged. Others, such as a lack of file descriptors,
    /// may pass.</summary>
    public static bool IsLoss(Exception e) => e is FormatException or FileNotFoundException
        or DirectoryNotFoundException or IOException { HResult: InputOutputError };

    /// <summary>Opens it, and tries again for two seconds after a failure that may pass. Unlike
    /// <see cref="DurableFiles.WhenClosed"/>, it does so on every system, because a failed append costs all
    /// files.</summary>
    public SafeFileHandle Open(FileMode mode = FileMode.Open, FileAccess access = FileAccess.Read)
    {
        for (var attempt = 1; ; attempt++, Thread.Sleep(100))
        {
            try
            {
                return File.OpenHandle(Path, mode, access, FileShare.ReadWrite | FileShare.Delete);
            }
            catch (IOException e) when (attempt < Attempts && !IsLoss(e))
            {
                // For example, a virus scanner has it open.
            }
        }
    }

    public void Delete() => DurableFiles.WhenClosed(() => File.Delete(Path));
}

/// <summary>A history file is missing or damaged, which makes the older ones useless too.</summary>
internal sealed class HistoryLostException(HistoryFile file, Exception cause) : IOException(cause.Message, cause)
{
    public HistoryFile File => file;
}
