using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Checkpoints;
using RecoverKV.Actors.Storage.DataDirectory;
using RecoverKV.Client.Contracts;
using RecoverKV.Specs.Monitoring;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Storage;

/// <summary>Whether a disk has room for more data: what a checkpoint may take is kept free.</summary>
public sealed class DiskQuotaSpec : IDisposable
{
    private const long MiB = 1024 * 1024;
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    private void File(string name, long size)
    {
        using var file = System.IO.File.Create(Path.Combine(_folder.Path, name));
        file.SetLength(size);
    }

    [Fact]
    public void All_files_of_the_folder_count_against_its_quota_and_the_room_that_a_checkpoint_may_take()
    {
        // Its reserve is 1 MiB.
        var room = new DiskQuota(_folder.Path, 64 * MiB, 1);
        Assert.Null(room.Look(0));
        File("journal.db", 40 * MiB);
        Directory.CreateDirectory(Path.Combine(_folder.Path, "retired-1"));
        File("retired-1/journal.db", 22 * MiB);
        Assert.Null(room.Look(0));
        // A checkpoint is written beside the one before, so two must fit.
        Assert.Equal("2MiB of recoverkv.quota.disk are left, and checkpoints may need 3MiB", room.Look(MiB));
        // The existing checkpoint is one of the two.
        System.IO.File.Delete(Path.Combine(_folder.Path, "retired-1", "journal.db"));
        File("store.db", 11 * MiB);
        Assert.Null(room.Look(10 * MiB));
        Assert.NotNull(room.Look(12 * MiB));
    }

    [Fact]
    public void Replaced_checkpoints_give_way_before_the_disk_counts_as_full_and_the_newest_first()
    {
        var (state, store) = (new KeyValueState(), _folder.File(CheckpointFile.Name));
        using var open = new OpenCheckpoints(store, TimeProvider.System);
        var room = new DiskQuota(_folder.Path, 64 * MiB, 1) { Checkpoints = open };
        state.Apply(U(1), WriteRequestCodec.Create(0, 1, 0, []));
        for (var i = 1; i <= 3; i++)
        {
            state.Apply(state.Applied.Next, Write(1, i, Put($"k{i}", new string('v', i == 1 ? 4 << 20 : 1))));
            SavedState.Write(store + CheckpointFile.Anew, state);
            open.Replace(() => CheckpointName.Give(store + CheckpointFile.Anew, store));
            Assert.NotNull(open.Hold($"reader {i}"));
        }

        // Two checkpoints of 4 MiB and twice the reserve must fit beside the journal and the replaced files.
        Assert.Equal((false, "2 3 4"), With(45));
        Assert.Equal((false, "2 4"), With(47));
        Assert.Equal((false, "4"), With(51));
        Assert.Equal((true, "4"), With(56));

        (bool IsFull, string Readable) With(long journal)
        {
            File("journal.db", journal * MiB);
            var isFull = room.Look(new FileInfo(store).Length) is not null;
            var heads = Enumerable.Range(2, 3).Select(uid => open.Read(U(uid), "peer", file => file.Head));
            return (isFull, string.Join(' ', heads.OfType<CheckpointHead>().Select(head => head.Base.Applied)));
        }
    }

    [Theory]
    [InlineData(100, 100)]
    [InlineData(900, 900)]
    [InlineData(2100, 10)]
    [InlineData(5000, 100)]
    [InlineData(20_000, 1)]
    [InlineData(3000, 3000)]
    [InlineData(4100, 4100)]
    [InlineData(8100, 8100)]
    [InlineData(8200, 8200)]
    public void What_is_kept_free_is_enough_for_the_file_that_a_checkpoint_makes(int longer, int shorter)
    {
        var (state, random) = (new KeyValueState(), new Random(1));
        state.Apply(U(1), WriteRequestCodec.Create(0, 1, 0, []));
        var store = Path.Combine(_folder.Path, CheckpointFile.Name);
        for (var i = 1; i <= 2000; i++)
            state.Apply(state.Applied.Next, Write(
                1, i, Put($"{random.Next()}", new string('v', i % 10 == 0 ? longer : shorter))));

        SavedState.Write(store, state);

        Assert.InRange(new FileInfo(store).Length, state.FileBytes / 2, state.FileBytes);
    }

    [Fact]
    public void It_is_full_until_there_is_clearly_more_room()
    {
        var room = new DiskQuota(_folder.Path, 64 * MiB, 1);
        File("journal.db", 64 * MiB - 900_000);
        Assert.StartsWith("0MiB of recoverkv.quota.disk are left", room.Look(0), StringComparison.Ordinal);
        File("journal.db", 64 * MiB - 1_500_000);
        Assert.StartsWith("1MiB of recoverkv.quota.disk are left", room.Look(0), StringComparison.Ordinal);
        File("journal.db", 62 * MiB);
        Assert.Null(room.Look(0));
    }

    [LinuxFact]
    public async Task The_journal_of_a_node_with_key_spaces_has_blocks_beyond_its_end()
    {
        Directory.CreateDirectory(_folder.File("spaces"));
        File("journal.db-wal", 100);

        new DiskQuota(_folder.Path, 64 * MiB, 1).Look(0);

        var (_, output) = await Programs.RunAsync(new("stat", ["-c", "%s %b", _folder.File("journal.db-wal")]));
        // 4 MiB are 8,192 blocks.
        Assert.Matches(@"^100 8\d{3}\b", output);
    }

    [Fact]
    public void A_file_keeps_room_on_the_volume()
    {
        var room = new DiskQuota(_folder.Path, 64 * MiB, 1);
        room.Look(0);
        var reserve = new FileInfo(Path.Combine(_folder.Path, DiskQuota.ReserveName));
        Assert.Equal(MiB, reserve.Length);
        // The volume of this test is not full.
        DiskQuota.GiveBack(_folder.Path);
        reserve.Refresh();
        Assert.True(reserve.Exists);
        // It is none of the data.
        File("journal.db", 63 * MiB);
        Assert.Null(room.Look(0));
    }

    [Fact]
    public void What_can_be_forgotten_has_an_eighth_of_the_room() =>
        Assert.Equal(8 * MiB, DiskQuota.ShareOf(_folder.Path, 64 * MiB));

    [Fact]
    public void A_claim_includes_what_the_journal_has_yet_to_copy_from_its_log()
    {
        var claimed = 0L;
        File("journal.db-wal", 8 * MiB);

        new DiskQuota(_folder.Path, null, 1) { Shared = new SharedVolume(bytes => claimed = bytes) }
            .Look(MiB, 64 * MiB);

        Assert.Equal(10 * MiB, claimed);
    }

    [Fact]
    public void What_a_checkpoint_writes_during_a_check_is_no_longer_needed()
    {
        var room = new DiskQuota(_folder.Path, null, 1) { Shared = new SharedVolume(_ => File("store.db.anew", MiB)) };

        Assert.EndsWith("may need 80MiB", room.Look(40 * MiB, 64 * MiB), StringComparison.Ordinal);
    }

    private sealed class SharedVolume(Action<long> claimed) : ISharedVolume
    {
        public int Sharers => 1;

        public VolumeShare? Claim(long used, Func<long> forCheckpoint, long fileBytes = 0)
        {
            claimed(forCheckpoint());
            return null;
        }
    }
}
