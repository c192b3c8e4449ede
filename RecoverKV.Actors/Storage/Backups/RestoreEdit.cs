using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage.Checkpoints;
using RecoverKV.Actors.Storage.Disk;

namespace RecoverKV.Actors.Storage;

/// <summary>R10: what a restore changes in the data of a backup. The default changes nothing.</summary>
/// <param name="Bump">See <see cref="BackupInfo.Bumped"/>.</param>
/// <param name="KeepsLeases">Whether the leases stay valid in spite of a bump, because no write is missing.</param>
/// <param name="Users">The users and roles that replace those of the backup; null keeps them.</param>
internal readonly record struct RestoreEdit(long Bump, bool KeepsLeases = false, AccessState? Users = null)
{
    public static implicit operator RestoreEdit(long bump) => new(bump);

    /// <summary>Where the new cluster starts. Each leased key and each lease may need a new number.</summary>
    /// <exception cref="BadBackupException">The uid would be too high.</exception>
    public BackupInfo StartOf(BackupInfo backup) =>
        backup.Bumped(EndsLeasesOf(backup) ? Math.Max(Bump, backup.Totals.Keys + backup.Totals.Leases) : Bump);

    /// <summary>Copies the records of a verified backup with these changes, and returns their new totals.</summary>
    /// <exception cref="FormatException">The backup has changed since it was verified.</exception>
    public StateTotals Copy(CheckpointFile source, BackupInfo backup, CheckpointBuilder copy, DiskPace pace)
    {
        var start = StartOf(backup);
        var (totals, users) = (start.Totals, Users?.After(backup.At));
        var ended = EndsLeasesOf(backup) ? new EndedLeases(source, start) : null;
        source.ForEachKey((key, value, fields) =>
        {
            copy.Add(key, value, ended?.Rewrite(fields) ?? fields);
            copy.WriteBack(pace);
        });
        copy.Add(new StatePart { Leases = [.. ended?.Leases ?? source.Leases()] });
        foreach (var row in totals.Changes == 0 ? [] : source.History(totals.FirstChange))
        {
            copy.Add(new StatePart { History = [row.Cut(Math.Max(row.First, totals.FirstChange), long.MaxValue)] });
            copy.WriteBack(pace);
        }

        // The sessions of an older backup are left out. Each belongs to the id of a user, which may now be another's.
        copy.Add(new StatePart { Access = [.. users?.Records.Values ?? source.Access()] });
        var found = copy.EndRecords();
        totals = start.WithoutSessions.Totals;
        return ended is null && users is null ? totals : totals with { Digest = found.Digest, Access = found.Access };
    }

    private bool EndsLeasesOf(BackupInfo backup) => Bump > 0 && !KeepsLeases && backup.Totals.Leases > 0;
}
