using System.IO.Compression;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.DataDirectory;
using RecoverKV.Server.Backups;

namespace RecoverKV.Specs.Storage;

/// <summary>Samples of the files that mark a data directory or a pool backup.</summary>
public sealed class StoredMarksSpec
{
    private static readonly string Samples =
        Path.Combine(Repository.Root, "specs", "RecoverKV.Specs", "Storage", "marks-0.8.0");

    [Fact]
    public void A_founder_that_has_given_way_stays_out_of_service()
    {
        using var temporary = new TemporaryFolder();
        ZipFile.ExtractToDirectory(Path.Combine(Samples, "superseded.zip"), temporary.Path);
        using var folder = DataFolder.Open(temporary.Path, new NodeId("n1"));

        Assert.Matches("^n1 has founded .*, but n[23] of .* lists it", SupersededFile.Read(folder));
    }

    [Fact]
    public void A_pool_backup_names_the_orphan_that_it_lacks() =>
        Assert.Equal("lost", Assert.Single(OrphanMarks.Read(Samples)).Space);
}
