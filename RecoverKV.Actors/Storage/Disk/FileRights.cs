using System.Runtime.InteropServices;
using System.Text;

namespace RecoverKV.Actors.Storage.Disk;

/// <summary>Asks whether this process may write somewhere, without writing or locking. On Unix, the answer covers ACLs
/// and read-only mounts. On Windows, it covers only the read-only attribute of files.</summary>
internal static class FileRights
{
    private const int ReadWrite = 6, Search = 1, NoEntry = 2;

    /// <summary>Returns the directory, or if it is missing, the one in which it would be created.</summary>
    /// <exception cref="IOException">Files could not be created in it.</exception>
    public static string RequireDirectory(string path)
    {
        if (DurableFiles.FirstMissing(path) is { } missing)
        {
            if (File.Exists(missing)) throw new IOException($"{missing} is not a directory");
            path = Path.GetDirectoryName(missing) ?? throw new IOException($"{missing} does not exist");
        }

        Require(path, ReadWrite | Search);
        return path;
    }

    /// <exception cref="IOException">The file exists, and cannot be both read and written.</exception>
    public static void RequireFile(string path) => Require(path, ReadWrite);

    private static void Require(string path, int rights)
    {
        if (OperatingSystem.IsWindows())
        {
            if (new FileInfo(path) is { Exists: true, IsReadOnly: true }) throw new IOException($"{path} is read-only");
        }
        else if (Access(Encoding.UTF8.GetBytes(path + '\0'), rights) != 0
            && Marshal.GetLastPInvokeError() is not NoEntry and var error)
        {
            throw new IOException($"this user cannot read and write {path}: {Marshal.GetPInvokeErrorMessage(error)}");
        }
    }

    [DllImport("libc", EntryPoint = "access", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Access(byte[] path, int mode);
}
