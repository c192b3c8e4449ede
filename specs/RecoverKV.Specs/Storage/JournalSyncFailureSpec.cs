using Microsoft.Data.Sqlite;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Storage;

namespace RecoverKV.Specs.Storage;

/// <summary>A failed sync while the journal's write-ahead log is copied into the database loses no event.</summary>
public sealed class JournalSyncFailureSpec : IDisposable
{
    private const int Events = 201;
    private readonly TemporaryFolder _folder = new();
    private readonly List<SqliteException> _reported = [];
    private readonly SqliteConnection _writer;
    private readonly WriteAheadLog _log;

    public JournalSyncFailureSpec()
    {
        File.WriteAllBytes(Database, []);
        _writer = Connect();
        JournalFile.Execute(_writer, "CREATE TABLE events (message BLOB)");
        _log = new WriteAheadLog(_writer, Connect, long.MaxValue, _reported.Add);
        _log.Recover();
    }

    private string Database => _folder.File("file.db");

    public void Dispose()
    {
        _log.Dispose();
        _writer.Dispose();
        _folder.Dispose();
    }

    private SqliteConnection Connect() =>
        JournalFile.ConnectForWriting(Database, Durability.Os, "PRAGMA journal_mode = WAL");

    private void Append(int count)
    {
        for (var i = 0; i < count; i++) JournalFile.Execute(_writer, "INSERT INTO events VALUES (RANDOMBLOB(8000))");
    }

    private FileStream OpenDatabase() => new(Database, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);

    // A first copy stops short of the end because of a reader, and is not synced. The sync of the second one fails, and
    // the disk has none of the pages of either.
    private void LosePages()
    {
        using var file = OpenDatabase();
        var durable = new byte[file.Length];
        file.ReadExactly(durable);
        Append(Events - 1);
        using (var reader = Connect())
        {
            JournalFile.Execute(reader, "BEGIN; SELECT COUNT(*) FROM events");
            Append(1);
            _log.RunWhole();
        }

        using (new FailingSqliteSync(_writer)) _log.RunWhole();
        var length = file.Length;
        file.SetLength(0);
        file.Write(durable);
        file.SetLength(length);
    }

    private void AssertDatabaseHasAllEventsWithoutItsLog()
    {
        var copy = _folder.File("copy.db");
        using (var from = OpenDatabase())
        using (var to = File.Create(copy))
            from.CopyTo(to);
        using var connection = JournalFile.Connect(copy, pooling: false);
        Assert.Equal("ok", JournalFile.Scalar(connection, "PRAGMA integrity_check"));
        Assert.Equal((long)Events, JournalFile.Scalar(connection, "SELECT COUNT(*) FROM events"));
    }

    [LinuxFact]
    public void The_error_is_reported_and_all_pages_are_written_again_before_the_next_use()
    {
        LosePages();
        Assert.True(JournalFile.IsIoError(Assert.Single(_reported)));
        _log.Recover();
        AssertDatabaseHasAllEventsWithoutItsLog();
    }

    [LinuxFact]
    public void Closing_the_journal_after_the_error_also_writes_all_pages_again()
    {
        LosePages();
        _writer.Close();
        Assert.False(File.Exists(Database + "-wal"));
        AssertDatabaseHasAllEventsWithoutItsLog();
    }

    [LinuxFact]
    public void The_journal_is_not_used_while_syncs_keep_failing()
    {
        LosePages();
        using (new FailingSqliteSync(_writer))
        {
            Assert.Throws<WalNotCopiedException>(_log.Recover);
            Assert.Throws<WalNotCopiedException>(_log.Recover);
        }

        _log.Recover();
        AssertDatabaseHasAllEventsWithoutItsLog();
    }

    [LinuxFact]
    public void A_start_trusts_the_log_only_after_it_has_been_copied_and_synced()
    {
        Append(Events);
        using var restarted = new WriteAheadLog(_writer, Connect, long.MaxValue);
        using (new FailingSqliteSync(_writer)) Assert.Throws<WalNotCopiedException>(restarted.Recover);
        restarted.Recover();
        AssertDatabaseHasAllEventsWithoutItsLog();
    }

    [Fact]
    public void After_an_error_a_reader_that_keeps_the_log_from_restarting_delays_the_next_write()
    {
        Append(1);
        _log.Distrust();
        using (var reader = Connect())
        {
            JournalFile.Execute(reader, "BEGIN; SELECT COUNT(*) FROM events");
            Assert.Throws<WalNotCopiedException>(_log.Recover);
        }

        Assert.Null(Record.Exception(_log.Recover));
    }

    [Fact]
    public void Every_kind_of_connection_asks_macOS_to_flush_the_cache_of_the_drive()
    {
        using var reader = JournalFile.Connect(Database, pooling: false);
        foreach (var connection in new[] { _writer, reader })
        {
            Assert.Equal(1L, JournalFile.Scalar(connection, "PRAGMA fullfsync"));
            Assert.Equal(1L, JournalFile.Scalar(connection, "PRAGMA checkpoint_fullfsync"));
        }
    }
}
