using RecoverKV.Actors.Common;
using RecoverKV.Actors.Storage;

namespace RecoverKV.Server.Backups;

/// <summary>The empty files <c>NAME.orphaned</c> in a <see cref="PoolBackup"/>. No catalogue lists an orphaned key
/// space, so only they show that the backup lacks it.</summary>
internal static class OrphanMarks
{
    public static void Write(string directory, string space) =>
        DurableFiles.Write(DeviceNames.Combine(directory, $"{space}.orphaned"), "");

    public static IEnumerable<SpaceFailure> Read(string directory) => Directory.GetFiles(directory, "*.orphaned")
        .Select(file => DeviceNames.Unescape(Path.GetFileNameWithoutExtension(file)))
        .Select(name => new SpaceFailure(name, "it had orphaned replicas, which the backup lacks"));
}
