using RecoverKV.Actors.Common;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.Server.Etcd.Snapshots;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Hosting;

/// <summary>Creates and deletes the data directory of a replica, each in one step. The work in between is done in a
/// directory beside it.</summary>
internal static class SpaceFiles
{
    /// <summary>Whether anything of a replica is on the disk.</summary>
    public static bool Exist(string data) => Directory.Exists(data) || Directory.Exists(ScratchOf(data));

    /// <summary>The spaces that have a replica in a directory, as far as the names tell.</summary>
    public static IEnumerable<SpaceRecord> List(string root)
    {
        foreach (var path in Directory.Exists(root) ? Directory.GetDirectories(root) : [])
        {
            var parts = DeviceNames.Unescape(Path.GetFileName(path)).Split('.');
            if (parts is [not SpaceName.Default and var name, { Length: 12 } start]
                && SpaceName.IsValid(name) && Guid.TryParseExact(start.PadRight(32, '1'), "N", out var id))
                yield return new SpaceRecord(id, name, SpacePhase.Open, 0, []);
        }
    }

    /// <summary>The size of a stopped replica, and of a backup that has been received for it.</summary>
    public static long SizeOf(string data) => new[] { data, ScratchOf(data) }.Where(Directory.Exists)
        .Sum(SizeOfDirectory);

    /// <summary>The same for a caller that must not wait for a hung disk.</summary>
    public static Task<long> MeasureAsync(string data, CancellationToken stop) =>
        OwnThread.Run(() => SizeOf(data), stop).WaitAsync(Formation.Patience(0), stop);

    public static void Delete(string data)
    {
        var scratch = ScratchOf(data);
        if (Directory.Exists(scratch)) Directory.Delete(scratch, recursive: true);
        if (!Directory.Exists(data)) return;
        DurableFiles.WhenClosed(() => Directory.Move(data, scratch));
        Directory.Delete(scratch, recursive: true);
    }

    /// <summary>Writes a part of the backup for <see cref="Restore"/>.</summary>
    public static void Receive(string data, SpaceRecord space, long offset, byte[] part)
    {
        // A backup also has the key history, the sessions and free pages.
        if (offset + part.Length > 3 * space.Quota + 128 * 1024 * 1024)
            throw new SpaceException(
                SpaceError.NoCapacity, "the backup is too large for the quota of the space; give a larger --quota");
        DurableFiles.CreateDirectory(ScratchOf(data));
        var path = BackupOf(data);
        using var file = File.Exists(path) ? File.OpenWrite(path) : PrivateFile.Create(path);
        file.Position = offset;
        file.Write(part);
    }

    /// <summary>Writes a backup without keys for <see cref="Restore"/>.</summary>
    public static void ReceiveEmpty(string data, NodeSettings settings)
    {
        if (Directory.Exists(data)) return;
        Delete(data);
        DurableFiles.CreateDirectory(ScratchOf(data));
        var state = KeyValueState.Offline();
        Backup.Write(BackupOf(data), state, new(Guid.Empty, state.Applied, state.Totals, settings.FrameSize));
    }

    /// <summary>Checks the received backup.</summary>
    /// <exception cref="BadBackupException">It is damaged, or does not suit this node.</exception>
    public static BackupInfo Verify(string data, NodeSettings settings, long? memory)
    {
        var path = BackupOf(data);
        if (EtcdDatabase.IsIn(path)) ExtractBackup(path);
        var info = File.Exists(path) ? Backup.Verify(path) : throw new BadBackupException("the backup is empty");
        if (info.FrameSize > settings.FrameSize)
            throw new BadBackupException($"the backup needs a recoverkv.frame-size of {info.FrameSize} bytes");
        if (memory is not null) CheckSize(path, memory.Value);
        return info;
    }

    /// <summary>Makes the verified backup the data of a new cluster, with this node as its only member.</summary>
    public static void Restore(string data, NodeSettings settings, BackupInfo info, RestoreEdit edit)
    {
        Backup.Restore(BackupOf(data), info, ScratchOf(data), [$"{settings.Self}"], edit);
        PutInPlace(data, settings);
    }

    /// <summary>Where the backup for a replica is received.</summary>
    public static string BackupOf(string data) => Path.Combine(ScratchOf(data), "backup.rkv");

    private static void ExtractBackup(string path)
    {
        var extracted = $"{path}.extracted";
        File.Delete(extracted);
        if (SnapshotFile.Read(path, static (_, _) => { }, snapshot => snapshot.TryExtractBackup(extracted)))
            File.Move(extracted, path, overwrite: true);
    }

    // A replica cannot refuse the data that it starts with. The estimate is a lower bound.
    private static void CheckSize(string path, long memory)
    {
        const int LeastPerKey = 48;
        using var backup = CheckpointFile.Open(path);
        var bytes = backup.Keys().Sum(row => (long)row.Key.Length + row.Value.Length + LeastPerKey);
        if (bytes > memory)
            throw new SpaceException(
                SpaceError.NoCapacity,
                $"the data needs {ByteSize.Up(bytes)} of memory, but one of its nodes has "
                + $"{ByteSize.Down(memory)} left");
    }

    /// <summary>Reads a stopped replica, including what it has quarantined. Null if nothing is usable.</summary>
    public static Remains? Inspect(string data, byte[]? view, Action<MemoryUse>? loaded = null)
    {
        var newest = Decode(view);
        return SourcesIn(data).Select(Read).OfType<Remains>().MaxBy(found => (found.Uid, found.Epoch));

        Remains? Read(string path)
        {
            using var source = RescueSource.Open(path);
            var found = source.Read(ScratchOf(data), newest, loaded);
            if (found is not { Core: { } core, View.Epoch.Value: > 0 and var epoch, Member: { } member }) return null;
            var current = newest ?? found.View;
            return new Remains(
                epoch, FactCodec.Encode(new ViewAccepted(found.View, [], Uid.Zero)), found.View.Members.Length,
                found.Usable.Value, found.IsWhole && !found.IsOfOtherHistory && !current.IsJoint
                    && current.HasMember(member),
                core.Space.Usage.Memory, core.State.Revision, core.State.Count)
            {
                FileBytes = core.State.FileBytes,
                Users = core.State.Access,
            };
        }
    }

    /// <summary>Like <see cref="Restore"/>, with the data of a stopped replica, which is not changed.</summary>
    public static void RescueFrom(
        string source, byte[]? view, string data, NodeSettings settings, RestoreEdit edit, Action<MemoryUse> loaded)
    {
        Delete(data);
        Rescue.Run(
            ScratchOf(data), SourcesIn(source), [$"{settings.Self}"], static _ => { }, _ => edit, Decode(view), loaded);
        PutInPlace(data, settings);
    }

    /// <summary>The size of a replica without its working copies.</summary>
    public static long SizeOfDirectory(string path)
    {
        try
        {
            return Actors.DirectoryContents.AllFiles(path).Sum(file => file.Exists ? file.Length : 0);
        }
        catch (DirectoryNotFoundException)
        {
            // It has been erased meanwhile.
            return 0;
        }
    }

    private static View? Decode(byte[]? view) => view is null ? null : ((ViewAccepted)FactCodec.Decode("V", view)).View;

    private static string[] SourcesIn(string data) => Directory.Exists(data)
        ? [.. Directory.GetDirectories(data).Prepend(data).Where(RescueSource.IsDataDirectory)]
        : [];

    private static void PutInPlace(string data, NodeSettings settings)
    {
        var scratch = ScratchOf(data);
        Directory.Move(Path.Combine(scratch, settings.Self.Node.Name), data);
        DurableFiles.FlushDirectory(Path.GetDirectoryName(data)!);
        Directory.Delete(scratch, recursive: true);
    }

    private static string ScratchOf(string data) => $"{data}.partial";
}
