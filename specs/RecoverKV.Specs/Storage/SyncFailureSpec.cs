using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Checkpoints;
using RecoverKV.Client.Contracts;
using RecoverKV.Host;
using RecoverKV.Host.Certificates;
using RecoverKV.Host.Commands;
using RecoverKV.Host.Records;
using RecoverKV.Specs.Host;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Storage;

/// <summary>An operation fails if any one of its syncs fails, even if all later syncs succeed.</summary>
[Collection(nameof(ProcessWide))]
public sealed class SyncFailureSpec : CheckpointFileFixture
{
    private const int Interrupted = 4, NoSpace = 28;

    public SyncFailureSpec() => Do(Put("key", "value"));

    private string WriteBackup(string directory)
    {
        var path = Path.Combine(directory, "backup.rkv");
        Backup.Write(path, State, new BackupInfo(Guid.NewGuid(), State.Applied, State.Totals, 8 << 20));
        return path;
    }

    private static async IAsyncEnumerable<ScanItem> NoItems()
    {
        await Task.CompletedTask;
        yield break;
    }

    private void FailsWithEachSync(Action<string> operation) =>
        Assert.InRange(FailingSyncs.FailEachInTurn(Folder.Path, operation), 2, 200);

    [LinuxFact]
    public void An_fsync_that_the_system_refuses_is_reported()
    {
        using var file = new FileStream("/dev/null", FileMode.Open, FileAccess.Write, FileShare.ReadWrite);
        Assert.Throws<SyncFailedException>(() => FileSync.Flush(file));
    }

    [Fact]
    public void No_product_code_uses_the_flush_methods_that_ignore_errors()
    {
        var sources = Directory.GetDirectories(Repository.Root, "RecoverKV.*")
            .SelectMany(project => Directory.GetFiles(project, "*.cs", SearchOption.AllDirectories));
        string[] calls = ["FlushToDisk(", "flushToDisk:", ".Flush(true)"];
        Assert.Equal(
            ["FileSync.cs"],
            sources.Where(file => calls.Any(File.ReadAllText(file).Contains)).Select(Path.GetFileName));
    }

    [LinuxFact]
    public void An_interrupted_sync_is_repeated()
    {
        using var failing = new FailingSyncs((_, _) => true, Interrupted, times: 3);
        DurableFiles.Write(Store, "text");
        Assert.Equal((3, "text"), (failing.Failures, File.ReadAllText(Store)));
    }

    [LinuxFact]
    public void A_file_keeps_its_old_contents_and_a_full_disk_is_recognized()
    {
        DurableFiles.Write(Store, "old");
        using var failing = new FailingSyncs((_, _) => true, NoSpace);
        Assert.True(DurableFiles.IsFull(Assert.Throws<SyncFailedException>(() => DurableFiles.Write(Store, "new"))));
        Assert.Equal("old", File.ReadAllText(Store));
    }

    [LinuxTheory]
    [InlineData(38)] // ENOSYS
    [InlineData(95)] // EOPNOTSUPP
    [InlineData(22)] // EINVAL
    [InlineData(1)] // EPERM, from a seccomp filter
    public void Checkpoints_are_written_where_sync_file_range_is_not_available(int error)
    {
        using var failing = new FailingSyncs((call, _) => call == FileSync.Call.Range, error);
        Do(Put("large", new string('v', 1 << 20)));
        var backup = WriteBackup(Folder.Path);
        Assert.NotEqual(0, failing.Failures);
        Assert.Equal(State.Digest, Backup.Verify(backup).Totals.Digest);
    }

    [LinuxFact]
    public void Creating_and_reopening_a_data_directory() => FailsWithEachSync(directory =>
    {
        var data = Path.Combine(directory, "data");
        using (var folder = DataFolder.Open(data, new NodeId("n1"))) folder.Cluster = Guid.NewGuid();
        DataFolder.Open(data, new NodeId("n1")).Dispose();
    });

    [LinuxFact]
    public void A_backup()
    {
        Do(Put("large", new string('v', 1 << 20)));
        FailsWithEachSync(directory => WriteBackup(directory));
    }

    [LinuxTheory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_state_transfer(bool hurries)
    {
        Do(Put("large", new string('v', 1 << 20)));
        var head = SavedState.Write(Store, State);
        using var source = CheckpointFile.Open(Store);
        FailsWithEachSync(directory =>
        {
            var path = Path.Combine(directory, CheckpointFile.Name + CheckpointFile.Incoming);
            using var file = new IncomingCheckpoint(CheckpointBuilder.Create(path, State.Applied), null);
            foreach (var chunk in source.Chunks(null, 10_000))
                file.Add(new CheckpointWriter.Take(State.Applied, false, chunk, hurries));
            file.Finish(head);
        });
    }

    [LinuxTheory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_restore(bool hurries)
    {
        var backup = WriteBackup(Folder.Path);
        FailsWithEachSync(
            directory => Backup.Restore(backup, Backup.Verify(backup), directory, ["n1"], default, hurries: hurries));
    }

    [LinuxFact]
    public void A_rescue()
    {
        Backup.Restore(WriteBackup(Folder.Path), Folder.Path, ["n1"]);
        FailsWithEachSync(directory => Rescue.Run(directory, [Folder.File("n1")], ["n1"], _ => { }));
    }

    [LinuxFact]
    public void Creating_certificates() =>
        FailsWithEachSync(directory => CertificateFolder.Open(directory).MakeClient("client", 1));

    [LinuxFact]
    public async Task A_dump_that_cannot_be_synced_leaves_the_old_file()
    {
        var file = Folder.File("dump.tsv");
        await File.WriteAllTextAsync(file, "old");
        using var terminal = new TestTerminal();
        using var failing = new FailingSyncs((call, _) => call == FileSync.Call.File);
        var error = await Assert.ThrowsAsync<CommandFailedException>(() => DumpCommand.RunAsync(
            terminal.Terminal, NoItems(), file, RecordFormat.Choose("tsv", null)));
        Assert.Contains("cannot be synced", error.Message, StringComparison.Ordinal);
        Assert.Equal("old", await File.ReadAllTextAsync(file));
        Assert.Equal([file], Directory.GetFiles(Folder.Path));
    }
}
