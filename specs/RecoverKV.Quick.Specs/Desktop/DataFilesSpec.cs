using System.Security.AccessControl;
using System.Security.Principal;
using RecoverKV.Actors;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Storage;

namespace RecoverKV.Specs.Desktop;

public sealed class DataFilesSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void A_refused_start_closes_the_journal()
    {
        var journal = _folder.File(JournalFile.Name);
        DataFolder.Open(_folder.Path, new NodeId("a")).Dispose();
        JournalFile.Read(journal, connection => JournalFile.Scalar(connection, "DROP TABLE journal"));

        Assert.ThrowsAny<NodeFailedException>(() => DataFolder.Open(_folder.Path, new NodeId("a")));

        // SQLite deletes the write-ahead log when its last connection closes.
        Assert.Equal([journal], JournalFile.Files(journal));
    }

    [Fact]
    public void A_file_is_deleted_once_its_reader_has_finished()
    {
        using var reader = File.Create(_folder.File("read"));
        DurableFiles.WhenClosed(() =>
        {
            using (reader) File.Delete(_folder.File("read"));
        });
        Assert.False(File.Exists(_folder.File("read")));
    }

    [Fact]
    public void Only_its_owner_may_read_a_private_file()
    {
        var file = new FileInfo(_folder.File("key"));
        PrivateFile.Create(file.FullName).Dispose();
        if (!OperatingSystem.IsWindows())
        {
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, file.UnixFileMode);
            return;
        }

        using var identity = WindowsIdentity.GetCurrent();
        var readers = new HashSet<string>();
        var rules = file.GetAccessControl().GetAccessRules(true, true, typeof(SecurityIdentifier));
        foreach (AuthorizationRule rule in rules) readers.Add(rule.IdentityReference.Value);
        // SYSTEM can read everything anyway, like root.
        readers.Remove("S-1-5-18");
        Assert.Equal(identity.User!.Value, Assert.Single(readers));
    }
}
