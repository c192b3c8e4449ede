using System.Globalization;

namespace RecoverKV.Actors.Storage.DataDirectory;

/// <summary>R11: moves a replica's files into a subdirectory of its data directory. It renames the identity first and
/// moves it last, so the files show how far an interrupted move got.</summary>
internal sealed class Retirement(string path)
{
    private const string Retired = "retired-";
    private const string Damaged = "damaged-";

    // Retired directories are kept for inspection. The limit keeps repeated data loss from filling the disk.
    private const int RetiredToKeep = 3;

    // Damage this frequent is not a coincidence, so an operator must inspect the disk and the quarantined files.
    private const int MaxDamaged = 3;

    public bool IsUnfinished => File.Exists(RetiringFile);

    public bool HasHappened => RetiredDirectories().Any() || DamagedDirectories().Length > 0;

    private string Journal => In(JournalFile.Name);

    private string Store => In(CheckpointFile.Name);

    private string IdentityFile => In(Identity.FileName);

    private string DamagedIdentityFile => In(Identity.FileName + CheckpointSnapshotStore.Damaged);

    private string RetiringFile => In("retiring");

    private string QuarantinedFile => In("aside");

    public void Retire(Identity owner)
    {
        JournalFile.Close(Journal);
        Begin(owner);
        Finish();
        foreach (var (_, old) in RetiredDirectories().OrderByDescending(r => r.Number).Skip(RetiredToKeep))
            Directory.Delete(old, recursive: true);
    }

    /// <summary>Returns the new subdirectory; null if there are already too many.</summary>
    public string? Quarantine(Identity owner)
    {
        if (DamagedDirectories().Length >= MaxDamaged) return null;
        var name = Damaged + DateTime.UtcNow.ToString("yyyyMMdd'T'HHmmssfff'Z'", CultureInfo.InvariantCulture);
        JournalFile.Close(Journal);
        // After a crash, this file tells the next start where to move the remaining files.
        DurableFiles.Write(QuarantinedFile, name);
        Begin(owner);
        Finish();
        return In(name);
    }

    /// <summary>Completes a move that has begun, if there is one.</summary>
    public void Finish()
    {
        if (!IsUnfinished)
        {
            // The retirement either never began or is complete.
            File.Delete(QuarantinedFile);
            return;
        }

        if (File.Exists(QuarantinedFile))
        {
            MoveTo(In(File.ReadAllText(QuarantinedFile)));
            File.Delete(QuarantinedFile);
            return;
        }

        var number = RetiredDirectories().Select(r => r.Number).DefaultIfEmpty(1).Max();
        if (File.Exists(In($"{Retired}{number}", Identity.FileName))) number++;
        MoveTo(In($"{Retired}{number}"));
    }

    /// <summary>The cluster of the replica that was moved last; empty if that is unknown.</summary>
    public Guid LastCluster() => LastDirectory() is { } last && File.Exists(Path.Combine(last, Identity.FileName))
        ? Identity.Parse(File.ReadAllText(Path.Combine(last, Identity.FileName)))?.Cluster ?? Guid.Empty
        : Guid.Empty;

    private void Begin(Identity owner)
    {
        // The retired files must name their replica and cluster, because a start after a crash has no other source.
        if (File.Exists(IdentityFile) && Identity.Parse(File.ReadAllText(IdentityFile)) is null)
            DurableFiles.Move(IdentityFile, DamagedIdentityFile);
        // The identity file itself may have been deleted.
        if (File.Exists(IdentityFile)) DurableFiles.Move(IdentityFile, RetiringFile);
        else DurableFiles.Write(RetiringFile, owner.Text);
    }

    private void MoveTo(string folder)
    {
        DurableFiles.CreateDirectory(folder);
        CheckpointFile.Delete(Store + CheckpointFile.Incoming);
        CheckpointFile.Delete(Store + CheckpointFile.Anew);
        foreach (var file in JournalFile.Files(Journal).Concat(JournalFile.Files(Store))
            .Concat([In(JournalCount.Name), DamagedIdentityFile]).Where(File.Exists).ToList())
            DurableFiles.Move(file, Path.Combine(folder, Path.GetFileName(file)));
        DurableFiles.Move(RetiringFile, Path.Combine(folder, Identity.FileName));
    }

    // Sorted from oldest to newest.
    private string[] DamagedDirectories() =>
        [.. Directory.EnumerateDirectories(path, $"{Damaged}*").Order(StringComparer.Ordinal)];

    private string? LastDirectory() => RetiredDirectories().OrderBy(r => r.Number).Select(r => r.Path)
        .Concat(DamagedDirectories())
        .OrderBy(Directory.GetCreationTimeUtc).LastOrDefault();

    private IEnumerable<(int Number, string Path)> RetiredDirectories()
    {
        foreach (var folder in Directory.EnumerateDirectories(path, $"{Retired}*"))
        {
            if (int.TryParse(Path.GetFileName(folder)[Retired.Length..], CultureInfo.InvariantCulture, out var number))
                yield return (number, folder);
        }
    }

    private string In(params string[] names) => Path.Combine([path, .. names]);
}
