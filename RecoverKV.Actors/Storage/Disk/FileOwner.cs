using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace RecoverKV.Actors.Storage.Disk;

/// <summary>The user and group of a node's files. A command that root runs gives them what it creates in a data
/// directory, because the node could not use it otherwise. This is done only on Linux, where the service runs.
/// </summary>
/// <remarks>That user can rename anything in its directory, so files are reached through descriptors, and no link is
/// followed. A file system that refuses the change is ignored: the node names a file that it cannot use.</remarks>
internal readonly record struct FileOwner(uint User, uint Group)
{
    private const int WorkingDirectory = -100, NoFollow = 0x100, EmptyPath = 0x1000, BasicFields = 0x7ff;
    private const int GroupAndOthers = 0x3f;

    /// <summary>The owner of a path, if this process is root's and the owner is another user; otherwise null.</summary>
    public static FileOwner? OtherThanRoot(string path) =>
        OperatingSystem.IsLinux() && Environment.IsPrivilegedProcess
        && StatusOf(WorkingDirectory, path, 0) is { User: not 0 } status
            ? new FileOwner(status.User, status.Group)
            : null;

    /// <summary>The warning for root if it runs nodes in another user's directory; otherwise null.</summary>
    public static string? Warning(string directory) => OtherThanRoot(directory) is { User: var user }
        ? $"running as root, but {directory} belongs to the user {user}, who cannot use the files that root creates "
            + "there. Run the command as that user, or give them the files afterwards with `chown -R`"
        : null;

    /// <summary>Gives an open file to this owner.</summary>
    public void Give(SafeFileHandle file) =>
        _ = ChangeOwner((int)file.DangerousGetHandle(), "", User, Group, EmptyPath);

    /// <summary>Gives all that is below a directory to this owner, if only root can enter it. Any other may contain
    /// a link of the owner's.</summary>
    /// <param name="directory">The directory.</param>
    /// <param name="move">Moves the contents out. It gets a path of the directory that cannot be redirected.</param>
    /// <exception cref="IOException">The directory has been replaced, for example by a link.</exception>
    public void GiveContents(string directory, Action<string> move)
    {
        var descriptor = UnlockedFile.OpenDescriptor(directory, FileAccess.Read);
        using var handle = new SafeFileHandle(descriptor, ownsHandle: descriptor >= 0);
        if (StatusOf(descriptor, "", EmptyPath) is not { } opened
            || StatusOf(WorkingDirectory, directory, NoFollow) is not { } named
            || (opened.Device, opened.Inode) != (named.Device, named.Inode))
            throw new IOException($"{directory} was replaced while it was being written");
        var held = $"/proc/self/fd/{descriptor}";
        if (opened.User == 0 && (opened.Mode & GroupAndOthers) == 0)
        {
            foreach (var entry in Directory.GetFileSystemEntries(held, "*", SearchOption.AllDirectories))
                _ = ChangeOwner(descriptor, Path.GetRelativePath(held, entry), User, Group, NoFollow);
        }

        move(held);
    }

    private static Status? StatusOf(int directory, string path, int flags)
    {
        try
        {
            return Statx(directory, path, flags, BasicFields, out var status) == 0 ? status : null;
        }
        catch (EntryPointNotFoundException)
        {
            // The C library is older than glibc 2.28 or musl 1.2.5.
            return null;
        }
    }

    [DllImport("libc", EntryPoint = "statx")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Statx(
        int directory, [MarshalAs(UnmanagedType.LPUTF8Str)] string path, int flags, int mask, out Status status);

    [DllImport("libc", EntryPoint = "fchownat")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int ChangeOwner(
        int directory, [MarshalAs(UnmanagedType.LPUTF8Str)] string path, uint user, uint group, int flags);

    // Unlike struct stat, struct statx is the same on every processor.
    [StructLayout(LayoutKind.Explicit, Size = 256)]
    private readonly struct Status
    {
        [FieldOffset(20)] public readonly uint User;
        [FieldOffset(24)] public readonly uint Group;
        [FieldOffset(28)] public readonly ushort Mode;
        [FieldOffset(32)] public readonly ulong Inode;
        [FieldOffset(136)] public readonly ulong Device;
    }
}
