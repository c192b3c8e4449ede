using Microsoft.Data.Sqlite;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Checkpoints;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Storage;

// The first checkpoint in a directory of an earlier format.
public sealed partial class CheckpointWriterSpec
{
    [Theory]
    [InlineData("store-v1.db", false)]
    [InlineData("store-v2.db", false)]
    [InlineData("store-v3.db", false)]
    [InlineData("store-v4.db", false)]
    [InlineData("store-v5.db", false)]
    [InlineData("store-stamps.db", false)]
    [InlineData("store-v1.db", true)]
    [InlineData("store-v5.db", true)]
    [InlineData("store-stamps.db", true)]
    public void The_first_checkpoint_converts_an_earlier_format(string sample, bool hasLog)
    {
        StartFrom(sample, hasLog);

        AssertSaves();

        using var file = CheckpointFile.Open(Store);
        Assert.IsType<PartFile>(file);
    }

    [LinuxTheory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void An_interrupted_conversion_leaves_the_earlier_format_whole(bool hasLog, bool syncFails)
    {
        var old = StartFrom("store-v5.db", hasLog);
        var files = Files();

        var finish = Assert.IsType<CheckpointWriter.Finish>(WriteParts());
        if (syncFails)
        {
            using var failing = new FailingSyncs((_, path) => path == Draft);
            Assert.IsType<CheckpointWriter.Failed>(Ask(finish));
        }

        Stop();

        Assert.Equal(old, LoadAsAtStart().Totals);
        Assert.Equal(files, Files());
        _writer = Start();
        AssertSaves();
    }

    [LinuxFact]
    public void The_old_write_ahead_log_stays_until_the_new_name_is_durable_and_is_not_read_again()
    {
        StartFrom("store-v5.db", hasLog: true);
        using (new FailingSyncs((call, _) => call == FileSync.Call.Directory))
        {
            Assert.IsType<CheckpointWriter.Failed>(Save());
            Assert.Throws<SyncFailedException>(LoadAsAtStart);
        }

        Assert.True(File.Exists(Store + "-wal"));

        Assert.Equal(_state.Totals, LoadAsAtStart().Totals);
        AssertFileHasTheState();
    }

    [LinuxFact]
    public void A_start_does_not_trust_a_write_ahead_log_that_cannot_be_synced()
    {
        StartFrom("store-v5.db", hasLog: true);
        using var failing = new FailingSyncs((_, path) => path == Store + "-wal");

        Assert.Throws<SyncFailedException>(LoadAsAtStart);
    }

    private KeyValueState LoadAsAtStart() =>
        new CheckpointSetup(_folder.File(JournalFile.Name), () => new KeyValueState()).Load().State;

    private string[] Files() =>
    [
        .. Directory.GetFiles(_folder.Path).Where(file => file != Draft).Order(StringComparer.Ordinal)
            .Select(file => $"{file} {Convert.ToBase64String(File.ReadAllBytes(file))}"),
    ];

    // Loads a sample, and applies one write. Returns the totals of the sample.
    private StateTotals StartFrom(string sample, bool hasLog)
    {
        var committed = Path.Combine(Repository.Root, "specs/RecoverKV.Specs/Storage", sample);
        if (hasLog) CopyAsAfterCrash(committed);
        else File.Copy(committed, Store);
        var files = Files();
        _state = LoadAsAtStart();
        var totals = _state.Totals;
        Assert.Equal(SavedState.Load(committed).Totals, totals);
        Assert.Equal(files, Files());
        OpenSession();
        Do(Put("after", "the upgrade"));
        return totals;
    }

    // The row that makes the file a checkpoint is only in the write-ahead log.
    private void CopyAsAfterCrash(string committed)
    {
        using var running = new TemporaryFolder();
        var file = running.File(CheckpointFile.Name);
        File.Copy(committed, file);
        using var connection = new SqliteConnection($"Data Source={file};Pooling=False");
        connection.Open();
        JournalFile.Execute(connection, """
            PRAGMA journal_mode = WAL;
            CREATE TEMP TABLE kept AS SELECT * FROM checkpoint;
            DELETE FROM checkpoint;
            PRAGMA wal_checkpoint(TRUNCATE);
            INSERT INTO checkpoint SELECT * FROM kept;
            """);
        File.Copy(file, Store);
        Assert.Null(CheckpointFile.HeadOf(Store));
        File.Copy(file + "-wal", Store + "-wal");
    }
}
