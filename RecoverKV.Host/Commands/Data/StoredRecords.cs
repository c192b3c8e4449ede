using System.CommandLine;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.Server.Backups;

namespace RecoverKV.Host.Commands.Data;

/// <summary>The keys of a backup, of a stopped node or of an archive, for <c>dump --from</c>.</summary>
internal static class StoredRecords
{
    /// <summary>Verifies the source, and returns a function that lists the keys of a range in their order.</summary>
    public static async Task<Func<KeyRange, IEnumerable<KeyRecord>>> OpenAsync(
        ParseResult parsed, string source, ArchivePoint point, StepProgress progress, CancellationToken cancellation)
    {
        var node = new StoppedNode(source);
        if (!File.Exists(source) && !node.Exists)
            return Of((await point.ReadAsync(parsed, source, progress, null, cancellation)).Replay.State);
        point.RefuseAll(parsed, "an archive");
        if (node.Exists)
        {
            var state = BackupCommands.Run(() => node.Load(SpaceOption.Read(parsed), cancellation));
            progress.Report(
                $"reached uid {state.Applied}, revision {state.Revision}; other nodes may have later writes, and the "
                + "last ones may not have been acknowledged");
            return Of(state);
        }

        SpaceOption.Refuse(parsed, "a backup file has only one key space");
        progress.Report(BackupCommands.Describe(BackupCommands.Run(() => Backup.Verify(source))));
        return range => InBackup(source).Where(record => range.Contains(new Key(record.Key)));
    }

    private static Func<KeyRange, IEnumerable<KeyRecord>> Of(KeyValueState state) =>
        range => state.Keys.Keys.Within(range, reverse: false).Select(slot => state.Keys.Keys.Record(slot));

    private static IEnumerable<KeyRecord> InBackup(string path)
    {
        using var backup = CheckpointFile.Open(path);
        foreach (var record in backup.Keys()) yield return record;
    }
}
