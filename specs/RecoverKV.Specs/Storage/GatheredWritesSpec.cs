using System.Globalization;
using Akka.Persistence;
using Microsoft.Data.Sqlite;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Storage;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Storage;

/// <summary>The pages of a commit reach the write-ahead log in one system call.</summary>
public sealed class GatheredWritesSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly JournalTable _table;

    public GatheredWritesSpec()
    {
        JournalFile.Create(File);
        // With a small cache, a large transaction spills pages, reads them back and overwrites them.
        _table = new JournalTable(JournalFile.ConnectForWriting(File, Durability.Full, "PRAGMA cache_size = 10"));
        Append(1);
    }

    private string File => _folder.File(JournalFile.Name);

    private static int WritesOfThread => int.Parse(
        System.IO.File.ReadLines("/proc/thread-self/io").ElementAt(3)["syscw: ".Length..],
        CultureInfo.InvariantCulture);

    public void Dispose()
    {
        _table.Dispose();
        _folder.Dispose();
    }

    [LinuxFact]
    public void A_small_commit_is_one_write()
    {
        var before = WritesOfThread;
        for (var number = 2; number <= 21; number++) Append(number);

        Assert.Equal(20, WritesOfThread - before);
    }

    [LinuxFact]
    public void The_files_have_every_commit_and_nothing_of_a_failed_one()
    {
        Append([.. Enumerable.Range(2, 4999)]);
        Assert.Throws<SqliteException>(() => Append([.. Enumerable.Range(5001, 3000), 1]));
        Append(5001);

        var copy = _folder.File("copy.db");
        foreach (var suffix in new[] { "", "-wal" }) System.IO.File.Copy(File + suffix, copy + suffix);
        var connection = JournalFile.Connect(copy, pooling: false);
        using var recovered = new JournalTable(connection);
        Assert.Equal("ok", JournalFile.Scalar(connection, "PRAGMA integrity_check"));
        Assert.Equal(Enumerable.Range(1, 5001).Select(FactOf), recovered.Read("r", 1, 9000).Select(row => row.Fact));
    }

    private static Fact FactOf(int number) => new Promised(E(number), Node(1));

    private void Append(params int[] numbers) =>
        _table.Append([.. numbers.Select(number => new Persistent(FactOf(number), number, "r", writerGuid: "w"))]);
}
