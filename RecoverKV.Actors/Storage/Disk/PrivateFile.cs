using System.Runtime.Versioning;
using System.Security.AccessControl;
using System.Security.Principal;

namespace RecoverKV.Actors.Storage;

/// <summary>Files that nobody but their owner may read.</summary>
internal static class PrivateFile
{
    private const UnixFileMode ReadWrite = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    /// <summary>Opens a file for writing. A new file is private, but an existing one keeps its permissions.</summary>
    public static StreamWriter Open(string path, FileMode mode) =>
        new(Open(path, new FileStreamOptions { Mode = mode, Access = FileAccess.Write })) { NewLine = "\n" };

    /// <summary>
    /// Creates an empty private file. On Unix, SQLite gives a database's auxiliary files the same permissions.
    /// </summary>
    public static FileStream Create(string path) =>
        Open(path, new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write });

    /// <summary>Creates an empty private file for reads and writes at any position.</summary>
    public static FileStream CreateUnbuffered(string path) => Open(path, new FileStreamOptions
    {
        Mode = FileMode.CreateNew,
        Access = FileAccess.ReadWrite,
        Share = FileShare.Read | FileShare.Delete,
        BufferSize = 0,
    });

    /// <summary>Creates a private directory. An existing one keeps its permissions.</summary>
    public static void CreateDirectory(string path)
    {
        if (OperatingSystem.IsWindows()) CreateDirectoryWithAcl(path);
        else Directory.CreateDirectory(path, ReadWrite | UnixFileMode.UserExecute);
    }

    private static FileStream Open(string path, FileStreamOptions options)
    {
        if (OperatingSystem.IsWindows()) return OpenWithAcl(path, options);
        options.UnixCreateMode = ReadWrite;
        return new FileStream(path, options);
    }

    [SupportedOSPlatform("windows")]
    private static FileStream OpenWithAcl(string path, FileStreamOptions options) => new FileInfo(path).Create(
        options.Mode, FileSystemRights.Read | FileSystemRights.Write | FileSystemRights.Synchronize, options.Share,
        Math.Max(1, options.BufferSize), FileOptions.None, ForThisUser(new FileSecurity(), InheritanceFlags.None));

    [SupportedOSPlatform("windows")]
    private static void CreateDirectoryWithAcl(string path) =>
        ForThisUser(new DirectorySecurity(), InheritanceFlags.ContainerInherit | InheritanceFlags.ObjectInherit)
            .CreateDirectory(path);

    [SupportedOSPlatform("windows")]
    private static T ForThisUser<T>(T security, InheritanceFlags inheritance)
        where T : FileSystemSecurity
    {
        using var identity = WindowsIdentity.GetCurrent();
        security.SetAccessRuleProtection(isProtected: true, preserveInheritance: false);
        security.AddAccessRule(new FileSystemAccessRule(
            identity.User!, FileSystemRights.FullControl, inheritance, PropagationFlags.None, AccessControlType.Allow));
        return security;
    }
}
