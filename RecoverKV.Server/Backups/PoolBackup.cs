using RecoverKV.Actors.Common;
using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.Server.Archive.Restoring;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Backups;

/// <summary>A directory with a backup <c>NAME.rkv</c> of each key space. That of the default space has the catalogue,
/// which says what a complete one contains.</summary>
/// <param name="directory">Its path.</param>
/// <param name="bump">How a restore changes each revision.</param>
internal sealed class PoolBackup(string directory, RevisionBump bump = default) : IPoolSource
{
    /// <summary>False also for an archive that somebody has put a backup into.</summary>
    public bool Exists =>
        File.Exists(FileOf(SpaceName.Default)) && !Directory.Exists(Path.Combine(directory, SpaceName.Default));

    public string FileOf(string space) => DeviceNames.Combine(directory, $"{space}.rkv");

    /// <exception cref="BadBackupException">The file is missing or damaged.</exception>
    public (SpaceCopy Copy, RecordedSpaces Spaces) VerifyDefault()
    {
        var file = FileOf(SpaceName.Default);
        var info = Backup.Verify(file);
        return (new SpaceCopy(file, info, bump.EditOf(info, [])), RecordedSpaces.Of(file, info));
    }

    /// <exception cref="BadBackupException">The file is missing, damaged, or another space's.</exception>
    public SpaceCopy Verify(SpaceRecord space)
    {
        var file = FileOf(space.Name);
        var info = Backup.Verify(file);
        return space.Cluster == Guid.Empty || space.Cluster == info.Cluster
            ? new SpaceCopy(file, info, bump.EditOf(info, []))
            : throw new BadBackupException(
                $"{file} is a backup of cluster {info.Cluster}, but the catalogue has {space.Cluster} for this space");
    }

    /// <summary>Verifies all files, and returns the spaces that fail.</summary>
    /// <exception cref="BadBackupException">The default space's file is missing or damaged.</exception>
    public List<SpaceFailure> VerifyAll(Action<string, SpaceCopy> verified)
    {
        var (root, spaces) = VerifyDefault();
        verified(SpaceName.Default, root);
        var failures = FindUnrecorded(spaces);
        foreach (var space in spaces.Open)
        {
            try
            {
                verified(space.Name, Verify(space));
            }
            catch (BadBackupException e)
            {
                failures.Add(new SpaceFailure(space.Name, e.Message));
            }
        }

        return failures;
    }

    /// <inheritdoc/>
    public Task<(SpaceCopy Copy, RecordedSpaces Spaces)> ReadDefaultAsync(
        string temporary, CancellationToken cancellation) => OwnThread.Run(VerifyDefault, cancellation);

    /// <inheritdoc/>
    public Task<List<SpaceFailure>> FindUnrecordedAsync(RecordedSpaces spaces, CancellationToken cancellation) =>
        Task.FromResult(FindUnrecorded(spaces));

    /// <inheritdoc/>
    public Task<SpaceCopy> ReadAsync(SpaceRecord space, string temporary, CancellationToken cancellation) =>
        OwnThread.Run(() => Verify(space), cancellation);

    private List<SpaceFailure> FindUnrecorded(RecordedSpaces spaces) =>
    [
        .. Directory.GetFiles(directory, "*.rkv")
            .Select(file => DeviceNames.Unescape(Path.GetFileNameWithoutExtension(file)))
            .Where(SpaceName.IsValid).Except([SpaceName.Default, .. spaces.Open.Select(space => space.Name)])
            .Select(name => new SpaceFailure(name, $"the catalogue in {FileOf(SpaceName.Default)} does not list it")),
        .. OrphanMarks.Read(directory),
    ];
}
