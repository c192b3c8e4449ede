using System.IO.Hashing;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Checkpoints;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Storage;

/// <summary>R10: a backup that is not whole, or not as it was written, is refused with one line; one that is makes
/// folders of a new store.</summary>
public sealed class BackupSpec : IDisposable
{
    private static readonly Guid Cluster = Guid.Parse("00000000-0000-0000-0000-000000000007");
    private readonly TemporaryFolder _folder = new();
    private readonly KeyValueState _state = new();
    private readonly StateTotals _totals;

    public BackupSpec()
    {
        _state.Apply(U(1), WriteRequestCodec.Create(0, 1, 0, []));
        for (var i = 1; i <= 300; i++) _state.Apply(_state.Applied.Next, Write(1, i, Put($"k{i}", new string('v', i))));
        _totals = _state.Totals with { Sessions = 0, SessionBytes = 0 };
        Backup.Write(File, _state, Info);
    }

    private BackupInfo Info => new(Cluster, _state.Applied, _totals, 8 << 20);

    private string File => _folder.File("backup.rkv");

    private string Restored => _folder.File("restored");

    public void Dispose() => _folder.Dispose();

    private void Refused(string says)
    {
        foreach (var use in new Action[] { () => Backup.Verify(File), () => Backup.Restore(File, Restored, ["node1"]) })
        {
            var error = Assert.Throws<BadBackupException>(use);
            Assert.Contains(says, error.Message, StringComparison.Ordinal);
            Assert.Contains(File, error.Message, StringComparison.Ordinal);
            Assert.DoesNotContain('\n', error.Message);
        }

        Assert.False(Directory.Exists(Restored) && Directory.EnumerateFileSystemEntries(Restored).Any());
    }

    // A backup of format 5.
    private void UseReleasedBackup() => StoredCheckpoint.CopySample("../Release/0.7.0/backup.rkv", File);

    [Fact]
    public void A_whole_one_says_what_it_has_and_is_one_file_that_may_be_read_only()
    {
        Assert.Equal(["backup.rkv"], Directory.GetFiles(_folder.Path).Select(Path.GetFileName));
        if (OperatingSystem.IsLinux()) System.IO.File.SetUnixFileMode(File, UnixFileMode.UserRead);
        Assert.Equal(Info, Backup.Verify(File));
        Assert.Equal(["backup.rkv"], Directory.GetFiles(_folder.Path).Select(Path.GetFileName));
    }

    [Fact]
    public void Restored_it_is_the_state_of_a_new_store_in_a_folder_for_each_node()
    {
        string[] nodes = ["a", "b", "c"];
        if (OperatingSystem.IsLinux()) System.IO.File.SetUnixFileMode(File, UnixFileMode.UserRead);
        var (info, cluster) = Backup.Restore(File, Restored, nodes);
        Assert.Equal(_totals, info.Totals);
        Assert.NotEqual(Cluster, cluster);
        var views = new HashSet<string>();
        foreach (var node in nodes)
        {
            using var folder = DataFolder.Open(Path.Combine(Restored, node), new NodeId(node));
            Assert.Equal((cluster, false, 2L), (folder.Cluster, folder.IsNew, folder.DurableFacts));
            var (head, state) = StoredCheckpoint.Load(folder.Store);
            Assert.NotNull(head);
            Assert.Equal(
                (_state.Digest, _state.Applied, _state.Revision), (state.Digest, state.Applied, state.Revision));
            Assert.Equal((folder.PersistenceId, cluster, 3L), (head.Replica, head.Cluster, head.Base.ReplayFrom));
            Assert.True(head.Base.View.IsInSync(folder.Member));
            Assert.Equal(8 << 20, head.Base.View.FrameSize);
            views.Add(Protocol.Text.Of(head.Base.View));
        }

        Assert.Single(views);
        Assert.Equal(nodes, Directory.GetDirectories(Restored).Select(Path.GetFileName).Order());
    }

    [LinuxFact]
    public void A_folder_that_is_there_stays_as_it_may_be_a_volume_or_a_link()
    {
        var (volume, link) = (Path.Combine(Restored, "a"), Path.Combine(Restored, "b"));
        Directory.CreateDirectory(Path.Combine(volume, "lost+found"));
        // Of an earlier attempt that was killed.
        Directory.CreateDirectory(Path.Combine(volume, "restoring"));
        var elsewhere = Directory.CreateDirectory(_folder.File("elsewhere")).FullName;
        Directory.CreateSymbolicLink(link, elsewhere);
        Backup.Restore(File, Restored, ["a", "b", "c"]);
        Assert.Equal(elsewhere, new DirectoryInfo(link).LinkTarget);
        Assert.Equal(["lost+found"], Directory.GetDirectories(volume).Select(Path.GetFileName));
        foreach (var node in new[] { "a", "b", "c" })
        {
            using var folder = DataFolder.Open(Path.Combine(Restored, node), new NodeId(node));
            Assert.Equal(_state.Applied, StoredCheckpoint.Load(folder.Store).State.Applied);
        }
    }

    [LinuxFact]
    public void A_link_to_nothing_and_a_folder_for_a_backup_are_refused()
    {
        Directory.CreateDirectory(Restored);
        Directory.CreateSymbolicLink(Path.Combine(Restored, "node1"), _folder.File("nowhere"));
        var refused = Assert.Throws<BadBackupException>(() => Backup.Restore(File, Restored, ["node1"]));
        Assert.Contains("is a symbolic link to", refused.Message, StringComparison.Ordinal);
        refused = Assert.Throws<BadBackupException>(() => Backup.Verify(Restored));
        Assert.Contains("is a directory", refused.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("store-v5.db")]
    [InlineData("store-v7.db")]
    public void A_node_s_checkpoint_is_no_backup(string sample)
    {
        StoredCheckpoint.CopySample(sample, File);
        Refused("is the checkpoint of replica-n1, not a backup");
    }

    [Fact]
    public void It_is_not_restored_over_data()
    {
        Directory.CreateDirectory(Path.Combine(Restored, "b"));
        System.IO.File.WriteAllText(Path.Combine(Restored, "b", "identity"), "x");
        var error = Assert.Throws<BadBackupException>(() => Backup.Restore(File, Restored, ["a", "b"]));
        Assert.Contains("already contains data", error.Message, StringComparison.Ordinal);
        Assert.Equal(["b"], Directory.GetDirectories(Restored).Select(Path.GetFileName));
        // Empty folders are no data, nor is what a restore left that was killed.
        System.IO.File.Delete(Path.Combine(Restored, "b", "identity"));
        Directory.CreateDirectory(Path.Combine(Restored, "a.restoring", "x"));
        Backup.Restore(File, Restored, ["a", "b"]);
        Assert.Equal(["a", "b"], Directory.GetDirectories(Restored).Select(Path.GetFileName).Order());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Noise_anywhere_is_found(bool isSqlite)
    {
        if (isSqlite) UseReleasedBackup();
        var good = System.IO.File.ReadAllBytes(File);
        var random = new Random(5);
        for (var i = 0; i < 60; i++)
        {
            var bytes = (byte[])good.Clone();
            bytes[i < 20 ? i : random.Next(bytes.Length)] ^= (byte)random.Next(1, 256);
            System.IO.File.WriteAllBytes(File, bytes);
            Assert.Throws<BadBackupException>(() => Backup.Verify(File));
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void More_or_fewer_bytes_at_its_end_are_found(bool isSqlite)
    {
        if (isSqlite) UseReleasedBackup();
        var good = System.IO.File.ReadAllBytes(File);
        foreach (var length in new[] { 1, 15, 16, 17, 32, 8192 })
        {
            System.IO.File.WriteAllBytes(File, good[..^length]);
            Refused("damaged");
            System.IO.File.WriteAllBytes(File, [.. good, .. new byte[length]]);
            Refused("damaged");
        }
    }

    [Fact]
    public void One_of_a_build_before_seals_is_taken()
    {
        UseReleasedBackup();
        var info = Backup.Verify(File);
        // The checksum of the metadata ends with the name, and the seal follows the last page.
        var log = (byte[])StoredCheckpoint.Execute(File, "SELECT log FROM checkpoint")!;
        var t = info.Totals;
        long[] numbers =
        [
            t.Revision, t.Keys, (long)t.Digest, t.Sessions, t.SessionBytes, t.Compacted, t.Leases, t.FirstChange,
            t.LastChange, t.LeaseClock, t.Access,
        ];
        byte[][] fields =
            [log, [.. numbers.SelectMany(BitConverter.GetBytes)], info.Cluster.ToByteArray(), [.. "backup"u8]];
        var checksum = fields.Aggregate(0L, (seed, field) => (long)XxHash3.HashToUInt64(field, seed));
        System.IO.File.WriteAllBytes(File, System.IO.File.ReadAllBytes(File)[..^16]);
        StoredCheckpoint.Execute(
            File, FormattableString.Invariant($"UPDATE checkpoint SET replica = 'backup', checksum = {checksum}"));

        Assert.Equal(info.Totals, Backup.Restore(File, Restored, ["a"]).Backup.Totals);
    }

    [Fact]
    public void One_that_is_cut_off_is_refused()
    {
        using (var file = System.IO.File.OpenWrite(File)) file.SetLength(file.Length / 2);
        Refused("damaged");
        System.IO.File.WriteAllBytes(File, []);
        Refused("damaged");
        System.IO.File.Delete(File);
        Refused("no such file");
    }

    [Fact]
    public void One_that_was_not_finished_is_refused()
    {
        System.IO.File.Delete(File);
        using (var file = CheckpointBuilder.Create(File))
            Assert.Throws<BadBackupException>(() => Backup.Finish(file, Info));

        Refused("is incomplete");
    }

    [Fact]
    public void One_whose_index_lacks_keys_is_refused()
    {
        StoredCheckpoint.DropParts(File, StateKind.Keys);
        Refused("0 of 300 keys");
    }

    [Theory]
    [InlineData("PRAGMA user_version = 8", "an incompatible version")]
    [InlineData("PRAGMA application_id = 1", "is not a RecoverKV backup")]
    [InlineData("DELETE FROM blocks", "0 of 6 keys")]
    [InlineData("UPDATE blocks SET records = substr(records, 2)", "damaged")]
    [InlineData("UPDATE sessions SET used = used + 1", "damaged")]
    [InlineData("UPDATE checkpoint SET uid = uid + 1, log = zeroblob(30)", "damaged")]
    [InlineData("DELETE FROM checkpoint", "is incomplete")]
    [InlineData("DROP TABLE blocks", "damaged")]
    [InlineData("UPDATE checkpoint SET replica = 'replica-n1'", "damaged")]
    public void One_of_an_earlier_format_that_was_altered_is_refused(string change, string says)
    {
        UseReleasedBackup();
        StoredCheckpoint.Execute(File, change);
        Refused(says);
    }
}
