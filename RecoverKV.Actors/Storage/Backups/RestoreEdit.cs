using Microsoft.Data.Sqlite;
using RecoverKV.Actors.State;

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

    /// <summary>Changes a copy of a verified backup, within a checkpoint, and returns its new totals.</summary>
    public StateTotals Apply(string path, BackupInfo backup, CheckpointFile copy)
    {
        var start = StartOf(backup);
        var totals = start.Totals;
        using var source = CheckpointReader.OpenForReading(path, SqliteOpenMode.ReadOnly);
        if (EndsLeasesOf(backup))
            totals = totals with { Digest = totals.Digest + new EndedLeases(source, start).Write(Write) };
        if (Users?.After(backup.At) is { } users)
        {
            // A session belongs to the id of a user, which may now be another one's.
            var old = CheckpointRows.Access(source).ToList();
            Write(new StatePart
            {
                EndedAccess = old.ConvertAll(record => record.Id),
                Access = [.. users.Records.Values],
                Ended = [.. CheckpointRows.Sessions(source).Select(session => session.Id)],
            });
            var digest = old.Aggregate(totals.Digest + users.Digest, (sum, record) => sum - record.Digest);
            totals = totals with { Digest = digest, Access = users.Records.Count, Sessions = 0, SessionBytes = 0 };
        }

        Write(new StatePart());
        return totals;

        void Write(StatePart part)
        {
            part.HistoryFrom = start.Totals.FirstChange;
            copy.Write(part);
        }
    }

    private bool EndsLeasesOf(BackupInfo backup) => Bump > 0 && !KeepsLeases && backup.Totals.Leases > 0;
}
