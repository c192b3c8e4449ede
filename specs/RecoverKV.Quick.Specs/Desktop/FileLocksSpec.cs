using RecoverKV.Actors;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.DataDirectory;
using Xunit.Abstractions;

namespace RecoverKV.Specs.Desktop;

/// <summary>On macOS, and under <c>specs/macos/imitate.sh</c>, .NET's locks conflict with SQLite's.</summary>
public sealed class FileLocksSpec(ITestOutputHelper output) : IDisposable
{
    private static readonly NodeId Node = new("a");

    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void Only_the_rules_of_macOS_keep_a_FileStream_from_an_open_database()
    {
        var path = _folder.File(JournalFile.Name);
        JournalFile.Create(path);
        using var journal = JournalFile.ConnectForWriting(path, Durability.Full, "");
        JournalFile.Scalar(journal, "SELECT COUNT(*) FROM journal");

        var refusal = Record.Exception(
            () => File.Open(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite).Dispose());

        var conflicts = refusal is IOException e && DurableFiles.IsHeld(e);
        var isImitated = Environment.GetEnvironmentVariable("RECOVERKV_SPEC_DARWIN") is not null;
        Assert.Equal(OperatingSystem.IsMacOS() || isImitated, conflicts);
        // The gate looks for this line.
        output.WriteLine($"flock conflicts with fcntl: {conflicts}");
    }

    [Fact]
    public void A_data_directory_in_use_can_be_checked_but_not_opened()
    {
        DataFolder.Open(_folder.Path, Node).Dispose();
        // From its second start on, a node has the journal open at once.
        using var running = DataFolder.Open(_folder.Path, Node);

        new DirectoryCheck(_folder.Path, Node).Run();

        var refusal = Assert.Throws<NodeFailedException>(() => DataFolder.Open(_folder.Path, Node));
        Assert.Contains($"is in use by pid {Environment.ProcessId}", refusal.Message);
    }
}
