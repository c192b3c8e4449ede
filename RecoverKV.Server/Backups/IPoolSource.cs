using RecoverKV.Actors.Storage;
using RecoverKV.Server.Archive.Format;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Backups;

/// <summary>A verified backup file, what its restore changes, and its point if it comes from an archive.</summary>
internal sealed record SpaceCopy(string File, BackupInfo Info, RestoreEdit Edit, Point? Point = null)
{
    /// <summary>Where its new store starts.</summary>
    public BackupInfo Start => Edit.StartOf(Info);
}

/// <summary>What a pool is restored from. Each read gets a path for a temporary file, and reports bad data with an
/// <see cref="ArchiveException"/> or a <see cref="BadBackupException"/>.</summary>
internal interface IPoolSource
{
    /// <summary>Reads the default space. This is the first call.</summary>
    Task<(SpaceCopy Copy, RecordedSpaces Spaces)> ReadDefaultAsync(string temporary, CancellationToken cancellation);

    /// <summary>The spaces that it has data of, but no record.</summary>
    Task<List<SpaceFailure>> FindUnrecordedAsync(RecordedSpaces spaces, CancellationToken cancellation);

    /// <summary>Reads another space. Thread-safe.</summary>
    Task<SpaceCopy> ReadAsync(SpaceRecord space, string temporary, CancellationToken cancellation);
}
