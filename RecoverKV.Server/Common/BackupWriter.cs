using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Checkpoints;
using RecoverKV.Actors.Storage.Disk;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Common;

/// <summary>Writes the backup of a running cluster to a file, for the commands and for applications.</summary>
internal static class BackupWriter
{
    private const string Partial = ".partial";
    private const int GuidLength = 32;
    private static readonly TimeSpan Abandoned = TimeSpan.FromDays(1);

    /// <summary>Writes all parts to a new file, and reports each one when it arrives.</summary>
    /// <exception cref="BadBackupException">The parts are not what the node announced.</exception>
    public static async Task<BackupInfo> WriteAsync(
        IAsyncEnumerable<(BackupInfo Info, StateChunk Chunk)> parts, string path, Action<StateChunk>? received = null)
    {
        using var file = await OwnThread.Run(() => CheckpointBuilder.Create(path));
        await foreach (var (part, chunk) in parts)
        {
            received?.Invoke(chunk);
            if (await OwnThread.Run(() => Save(file, part, chunk)) is { } info) return info;
        }

        throw new BadBackupException("the node did not send the last part of the backup");
    }

    /// <summary>Creates a backup under a temporary name, and renames it when it is complete.</summary>
    public static async Task<BackupInfo> SaveAsync(string name, Func<string, Task<BackupInfo>> create)
    {
        // Another backup to the same name may be in flight.
        var partial = $"{name}.{Guid.NewGuid():N}{Partial}";
        try
        {
            var info = await create(partial);
            File.Move(partial, name, overwrite: false);
            DurableFiles.FlushDirectory(Path.GetDirectoryName(name)!);
            return info;
        }
        finally
        {
            CheckpointFile.Delete(partial);
        }
    }

    /// <summary>Deletes the temporary files of killed backups. Those for another name must be old, because a complete
    /// file is closed just before it is renamed.</summary>
    public static void RemoveAbandoned(string name)
    {
        foreach (var file in Directory.GetFiles(Path.GetDirectoryName(name)!, $"*{Partial}*"))
        {
            var partial = file[..(file.LastIndexOf(Partial, StringComparison.Ordinal) + Partial.Length)];
            var (whole, id) = (Path.ChangeExtension(partial, null), Path.GetExtension(partial[..^Partial.Length]));
            if (id.Length < 2 || !id.Skip(1).All(char.IsAsciiHexDigit)) continue;
            var isAbandoned = whole[..^id.Length] == name || id.Length == GuidLength + 1 && IsOld(file);
            if (!isAbandoned || IsInUse(partial)) continue;
            try
            {
                CheckpointFile.Delete(partial);
            }
            catch (UnauthorizedAccessException)
            {
                // Somebody else's, in a folder of many.
            }
        }
    }

    // The last part completes the file; before it, the result is null.
    private static BackupInfo? Save(CheckpointBuilder file, BackupInfo info, StateChunk chunk)
    {
        file.Add(chunk.Part);
        // A replica sends large parts only while it has no other clients, or for a single large value.
        var hurries = chunk.Part is { Bytes: > 2 * BackupRequest.SmallPart, KeyCount: > 1 };
        file.WriteBack(hurries ? DiskPace.Hurried : DiskPace.Steady);
        return chunk.Next is null ? Backup.Finish(file, info) : null;
    }

    private static bool IsInUse(string path)
    {
        try
        {
            File.OpenHandle(path, share: FileShare.None).Dispose();
            return false;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return e is IOException failure && DurableFiles.IsHeld(failure);
        }
    }

    private static bool IsOld(string file) =>
        new FileInfo(file) is { Exists: true } left && left.LastWriteTimeUtc < DateTime.UtcNow - Abandoned;
}
