using System.Text;
using Microsoft.Data.Sqlite;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;

namespace RecoverKV.Specs.Storage;

/// <summary>R10: the keys of a checkpoint stand in their order, many in a row.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class KeyBlocksSpec : IDisposable
{
    private readonly SortedDictionary<string, KeyRecord> _expected = new(StringComparer.Ordinal);
    private readonly SqliteConnection _connection = new("Data Source=:memory:");
    private readonly KeyBlocks _blocks;
    private long _uid = 100;

    public KeyBlocksSpec()
    {
        _connection.Open();
        JournalFile.Execute(
            _connection,
            $"{CheckpointSchema.Blocks}{CheckpointSchema.Views} PRAGMA user_version = {CheckpointFile.Format};");
        _blocks = new KeyBlocks(_connection);
    }

    public void Dispose()
    {
        _blocks.Dispose();
        _connection.Dispose();
    }

    [Fact]
    public void A_large_part_is_written_without_a_copy_of_it()
    {
        Put(Enumerable.Range(0, 300).Select(i => $"k{i * 20:D5}"), () => 100);
        var value = new byte[4000];
        var records = Enumerable.Range(0, 12_000)
            .Select(i => new KeyRecord(Encoding.ASCII.GetBytes($"k{i:D5}"), value, default)).ToList();
        foreach (var record in records) _expected[Encoding.ASCII.GetString(record.Key.Span)] = record;
        var before = GC.GetAllocatedBytesForCurrentThread();

        _blocks.Write(records, areGone: false);

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 6 << 20);
        HasWhatIsExpected();
    }

    private void Put(IEnumerable<string> keys, Func<int> length)
    {
        var records = new List<KeyRecord>();
        foreach (var key in keys.Distinct())
        {
            _uid += 77;
            var value = new byte[length()];
            new Random((int)_uid).NextBytes(value);
            var fields = new RecordFields(_uid, _uid / 3, _uid / 2, _uid % 300, _uid % 3 - 1);
            var record = new KeyRecord(Encoding.ASCII.GetBytes(key), value, fields);
            records.Add(_expected[key] = record);
        }

        _blocks.Write(records, areGone: false);
    }

    private void Delete(IEnumerable<string> keys)
    {
        string[] gone = [.. keys.Distinct()];
        foreach (var key in gone) _expected.Remove(key);
        _blocks.Write(
            [.. gone.Select(k => new KeyRecord(Encoding.ASCII.GetBytes(k), default, default))], areGone: true);
    }

    private static string Shown(KeyRecord record) =>
        $"{Encoding.ASCII.GetString(record.Key.Span)} {record.Value.Length} {KeySpace.DigestOf(record)} "
        + $"{record.Fields}";

    private void HasWhatIsExpected()
    {
        Assert.Equal(_expected.Values.Select(Shown), CheckpointRows.Keys(_connection, null).Select(Shown));
        Assert.Equal(
            _expected.Count == 0 ? null : _expected.Last().Key,
            CheckpointRows.LastKey(_connection) is { } last ? Encoding.ASCII.GetString(last) : null);
    }

    private List<(string Start, int Bytes, int Keys)> Rows()
    {
        var rows = new List<(string, int, int)>();
        using var command = _connection.CreateCommand();
        command.CommandText = "SELECT start, records FROM blocks ORDER BY start";
        using var reader = command.ExecuteReader();
        while (reader.Read())
        {
            var records = reader.GetFieldValue<byte[]>(1);
            rows.Add((
                Encoding.ASCII.GetString(reader.GetFieldValue<byte[]>(0)), records.Length,
                new KeyBlock(records).ToRecords().Count));
        }

        return rows;
    }

    [Theory]
    [InlineData(1, 100)]
    [InlineData(2, 0)]
    [InlineData(3, 3000)]
    [InlineData(4, 30_000)]
    public void It_has_what_was_put_and_not_what_was_deleted(int seed, int longest)
    {
        var random = new Random(seed);
        // Some are longer than half a page.
        string Key() => random.Next(3000) is var i && i % 500 == 0 ? $"{i:D4}{new string('k', 5000)}" : $"{i:D4}";
        for (var round = 0; round < 80; round++)
        {
            var many = random.Next(2) == 0 ? random.Next(1, 4) : random.Next(longest > 10_000 ? 50 : 1000);
            if (random.Next(3) == 0)
            {
                // A range, as of a prefix, or any.
                var from = random.Next(3000);
                Delete(
                    random.Next(2) == 0
                        ? _expected.Keys.Where(k => string.CompareOrdinal(k, $"{from:D4}") >= 0).Take(many).ToList()
                        : Enumerable.Range(0, many).Select(_ => Key()));
            }
            else
            {
                Put(Enumerable.Range(0, many).Select(_ => Key()), () => random.Next(longest + 1));
            }

            HasWhatIsExpected();
            Assert.All(Rows().Take(1), r => Assert.Equal("", r.Start));
            Assert.All(Rows().Skip(1), r => Assert.NotEqual(0, r.Keys));
            Assert.All(Rows(), r => Assert.True(
                r.Keys <= 1 || r.Bytes + r.Start.Length < CheckpointFile.PageBytes,
                $"{r.Keys} keys have {r.Bytes} bytes"));
            var after = Key();
            Assert.Equal(
                _expected.Where(p => string.CompareOrdinal(p.Key, after) > 0).Select(p => Shown(p.Value)),
                CheckpointRows.Keys(_connection, Encoding.ASCII.GetBytes(after)).Select(Shown));
        }

        Delete([.. _expected.Keys]);
        HasWhatIsExpected();
        Assert.Equal([("", 0, 0)], Rows());
    }

    [Fact]
    public void A_long_value_is_not_written_again_when_a_short_one_beside_it_changes()
    {
        long IdOfLong() =>
            (long)JournalFile.Scalar(_connection, "SELECT id FROM blocks WHERE length(records) > 99999")!;
        Put(["a/data"], () => 100_000);
        Put(["a", "b"], () => 10);
        var id = IdOfLong();
        Put(["a"], () => 20);
        Delete(["a"]);
        HasWhatIsExpected();
        Assert.Equal(id, IdOfLong());
    }

    /// <summary>The settings allow keys of 64 KiB.</summary>
    [Fact]
    public void Keys_of_any_length_are_kept()
    {
        foreach (var length in Enumerable.Range(CheckpointFile.PageBytes - 200, 300).Append(65_536))
            Put([new string('k', length), $"k{length}"], () => 10);
        HasWhatIsExpected();
        Delete([.. _expected.Keys.Where(k => k.Length % 2 == 0)]);
        HasWhatIsExpected();
    }

    /// <summary>In any order, and when most are deleted again.</summary>
    [Fact]
    public void Its_rows_are_not_much_shorter_than_a_page()
    {
        var random = new Random(1);
        void AreFilled(double share)
        {
            var rows = Rows();
            var bytes = rows.Sum(r => (long)r.Bytes);
            Assert.True(bytes > share * CheckpointFile.PageBytes * rows.Count, $"{rows.Count} rows have {bytes} bytes");
        }

        for (var i = 0; i < 40; i++) Put(Enumerable.Range(500 * i, 500).Select(k => $"{k:D9}"), () => 100);
        AreFilled(0.85);
        for (var i = 0; i < 400; i++) Put(Enumerable.Range(0, 50).Select(_ => $"{random.Next()}"), () => 100);
        AreFilled(0.5);
        Delete([.. _expected.Keys.Where(_ => random.Next(50) > 0)]);
        AreFilled(0.2);
        HasWhatIsExpected();
    }

    [Fact]
    public void SQLites_own_tools_see_the_keys_one_by_one()
    {
        var random = new Random(1);
        Put(Enumerable.Range(0, 2000).Select(i => $"{i}"), () => random.Next(400));
        using var command = _connection.CreateCommand();
        command.CommandText = "SELECT key, value, uid, created, modified, version, lease FROM records ORDER BY key";
        using var reader = command.ExecuteReader();
        var seen = new List<string>();
        while (reader.Read())
        {
            var fields = new RecordFields(
                reader.GetInt64(2), reader.GetInt64(3), reader.GetInt64(4), reader.GetInt64(5), reader.GetInt64(6));
            seen.Add(Shown(new KeyRecord(
                reader.GetFieldValue<byte[]>(0), reader.GetFieldValue<byte[]>(1), fields)));
        }

        Assert.Equal(_expected.Values.Select(Shown), seen);
    }
}
