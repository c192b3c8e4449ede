using Microsoft.Data.Sqlite;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Storage;

namespace RecoverKV.Specs.Storage;

public sealed class WriteAheadLogSpec : IDisposable
{
    private const int Transaction = 1024 * 1024;
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    private long Length => new FileInfo(_folder.File("file.db-wal")).Length;

    private SqliteConnection Connect() =>
        JournalFile.ConnectForWriting(_folder.File("file.db"), Durability.Os, "PRAGMA journal_mode = WAL");

    [Theory]
    [InlineData(long.MaxValue, WriteAheadLog.MaxBytes)]
    [InlineData(2 * WriteAheadLog.Interval, 2 * WriteAheadLog.Interval)]
    [InlineData(WriteAheadLog.Interval / 2, WriteAheadLog.Interval / 2)]
    public void Writes_wait_for_a_move_that_takes_so_long_that_the_log_has_grown_to_its_most(long room, long most)
    {
        var (thread, longest, isDone) = (Thread.CurrentThread, 0L, false);
        File.WriteAllBytes(_folder.File("file.db"), []);
        using var writer = Connect();
        JournalFile.Execute(writer, "CREATE TABLE events (message BLOB)");
        SqliteConnection Slowly()
        {
            // As on a slow disk: it gets nowhere as long as writes go on.
            SpinWait.SpinUntil(
                () => Volatile.Read(ref isDone) || thread.ThreadState.HasFlag(ThreadState.WaitSleepJoin));
            return Connect();
        }

        using var log = new WriteAheadLog(writer, Slowly, room);
        try
        {
            for (var written = 0L; written < most + WriteAheadLog.Interval; written += Transaction)
            {
                JournalFile.Execute(writer, $"INSERT INTO events VALUES (ZEROBLOB({Transaction}))");
                longest = Math.Max(longest, Length);
                log.Logged(Transaction);
                log.Run();
            }
        }
        finally
        {
            Volatile.Write(ref isDone, true);
        }

        Assert.InRange(longest, Transaction, most + 2 * Transaction);
    }
}
