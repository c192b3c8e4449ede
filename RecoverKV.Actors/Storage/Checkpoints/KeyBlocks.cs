using Microsoft.Data.Sqlite;
using RecoverKV.Actors.State;
using RecoverKV.Actors.State.Capture;
using SQLitePCL;

namespace RecoverKV.Actors.Storage;

/// <summary>
/// R10: writes the keys of a checkpoint in sorted order, with as many in a row as fit into a page. SQLite's cost per
/// row far exceeds the cost per key, and changes arrive mostly sorted, so many share a row. Not thread-safe.
/// </summary>
/// <remarks>
/// Invariants: a row's keys are at or above its <c>start</c>, and below the next row's. The first row's <c>start</c> is
/// empty.
/// </remarks>
/// <param name="connection">The file.</param>
internal sealed class KeyBlocks(SqliteConnection connection) : IDisposable
{
    // The bytes of a page reserved for row overhead, so that a row needs no overflow page.
    private const int Overhead = 64;

    // A smaller row is merged with the next one, unless that is a single long record.
    private const int MinBytes = CheckpointFile.PageBytes / 4;

    // The changes that are merged at once. All keys after the last row would otherwise be copied into one buffer.
    private const int SliceBytes = 512 * 1024;

    private readonly sqlite3_stmt _find = CheckpointRows.Prepare(
        connection, "SELECT start, records, checksum, id FROM blocks WHERE start <= ? ORDER BY start DESC LIMIT 1");
    private readonly sqlite3_stmt _findNext = CheckpointRows.Prepare(
        connection, "SELECT start FROM blocks WHERE start > ? ORDER BY start LIMIT 1");
    private readonly sqlite3_stmt _measure = CheckpointRows.Prepare(
        connection, "SELECT length(records) FROM blocks WHERE start = ?");
    private readonly sqlite3_stmt _add = CheckpointRows.Prepare(
        connection, "INSERT INTO blocks (start, records, checksum) VALUES (?, ?, ?)");
    private readonly sqlite3_stmt _change = CheckpointRows.Prepare(
        connection, "UPDATE blocks SET records = ?, checksum = ? WHERE id = ?");
    private readonly sqlite3_stmt _remove = CheckpointRows.Prepare(connection, "DELETE FROM blocks WHERE id = ?");

    // The new records of a row, back to back, and their offsets.
    private readonly List<int> _starts = [];
    private byte[] _bytes = new byte[16 * CheckpointFile.PageBytes];
    private int _length;

    // The changes, the index of the first pending one, and the end of its slice.
    private List<KeyRecord> _changes = [];
    private bool _areGone;
    private int _next, _end;

    /// <summary>Writes or deletes keys.</summary>
    /// <param name="keys">Distinct keys. The list is sorted in place.</param>
    /// <param name="areGone">Whether to delete the keys instead of writing them.</param>
    /// <exception cref="FormatException">A row is damaged.</exception>
    /// <exception cref="SqliteException">The file cannot be read or written.</exception>
    public void Write(List<KeyRecord> keys, bool areGone)
    {
        Sort(keys);
        (_changes, _areGone, _next, _end) = (keys, areGone, 0, 0);
        while (_next < keys.Count)
        {
            if (_next == _end)
            {
                for (var bytes = 0L; _end < keys.Count && bytes < SliceBytes; _end++)
                    bytes += keys[_end].Key.Length + keys[_end].Value.Length;
            }

            _length = 0;
            _starts.Clear();
            var (id, start, end) = Merge(keys[_next].Key.Span);
            while (_length < MinBytes && end is not null && IsOfOnePage(end))
            {
                (var joined, _, end) = Merge(end);
                Remove(joined!.Value);
            }

            if (_length == 0 && start.Length > 0) Remove(id!.Value);
            else Store(id, start);
        }

        // The records would keep their segments in memory until the next part.
        _changes = [];
    }

    /// <summary>Stores rows as they are, if their keys follow all others. Any other row is merged.</summary>
    /// <exception cref="FormatException">A row is damaged.</exception>
    /// <exception cref="SqliteException">The file cannot be read or written.</exception>
    public void Append(List<KeyRow> rows)
    {
        ReadOnlyMemory<byte> last = CheckpointRows.LastKey(connection);
        foreach (var row in rows)
        {
            if (!last.IsEmpty && row.First.Span.SequenceCompareTo(last.Span) > 0)
                Store(null, KeyOrder.Separator(last.Span, row.First.Span), row.Records.Span);
            else Write(new KeyBlock(row.Records.Span).ToRecords(), areGone: false);
            if (row.Last.Span.SequenceCompareTo(last.Span) > 0) last = row.Last;
        }
    }

    // The keys are usually sorted already.
    private static void Sort(List<KeyRecord> keys)
    {
        static int Compare(KeyRecord one, KeyRecord other) => one.Key.Span.SequenceCompareTo(other.Key.Span);
        for (var i = 1; i < keys.Count; i++)
        {
            if (Compare(keys[i - 1], keys[i]) < 0) continue;
            keys.Sort(Compare);
            return;
        }
    }

    // Appends the row that covers the key to the buffer, with its pending changes applied.
    private (long? Id, byte[] Start, byte[]? End) Merge(ReadOnlySpan<byte> key)
    {
        CheckpointRows.BindBytes(_find, 1, key);
        try
        {
            if (!CheckpointRows.NextRow(connection, _find))
            {
                TakeChanges(default);
                return (null, [], null);
            }

            var block = CheckpointRows.Block(_find);
            var start = CheckpointRows.Blob(_find, 0).ToArray();
            var end = EndOf(start);
            while (block.Next())
            {
                TakeChanges(block.Key);
                if (_next < _end && _changes[_next].Key.Span.SequenceEqual(block.Key)) TakeChange();
                else Take(block.Record);
            }

            TakeChanges(end);
            return (CheckpointRows.Number(_find, 3), start, end);
        }
        finally
        {
            raw.sqlite3_reset(_find);
        }
    }

    // The start key of the next row; null for the last row.
    private byte[]? EndOf(byte[] start)
    {
        CheckpointRows.BindBytes(_findNext, 1, start);
        var end = CheckpointRows.NextRow(connection, _findNext) ? CheckpointRows.Blob(_findNext, 0).ToArray() : null;
        raw.sqlite3_reset(_findNext);
        return end;
    }

    private bool IsOfOnePage(byte[] start)
    {
        CheckpointRows.BindBytes(_measure, 1, start);
        var isOfOnePage = CheckpointRows.NextRow(connection, _measure)
            && CheckpointRows.Number(_measure, 0) <= CheckpointFile.PageBytes;
        raw.sqlite3_reset(_measure);
        return isOfOnePage;
    }

    // Takes the changes below the end key, or the rest of the slice if there is no end key.
    private void TakeChanges(ReadOnlySpan<byte> end)
    {
        while (_next < _end && (end.IsEmpty || _changes[_next].Key.Span.SequenceCompareTo(end) < 0))
            TakeChange();
    }

    private void TakeChange()
    {
        var record = _changes[_next++];
        if (_areGone) return;
        Reach(KeyBlock.MaxNumbers + record.Key.Length + record.Value.Length);
        _length += KeyBlock.Write(_bytes.AsSpan(_length), record);
    }

    private void Take(ReadOnlySpan<byte> record)
    {
        Reach(record.Length);
        record.CopyTo(_bytes.AsSpan(_length));
        _length += record.Length;
    }

    private void Reach(int more)
    {
        _starts.Add(_length);
        if (_length + more > _bytes.Length) Array.Resize(ref _bytes, Math.Max(2 * _bytes.Length, _length + more));
    }

    // Writes the records to the existing row and as many new rows as needed, all of about equal length.
    private void Store(long? id, byte[] start)
    {
        var most = MaxBytes(start);
        var wanted = _length / Math.Max(1, (_length + most - 1) / most);
        var at = 0;
        do
        {
            var from = at < _starts.Count ? _starts[at] : 0;
            if (at > 0) start = KeyOrder.Separator(KeyAt(at - 1), KeyAt(at));
            most = MaxBytes(start);
            for (at++; at < _starts.Count && _starts[at] - from < wanted && EndAt(at) - from <= most;) at++;
            Store(id, start, _bytes.AsSpan(from, EndAt(at - 1) - from));
            id = null;
        }
        while (at < _starts.Count);
    }

    // The bytes of records that fit into a page. A long start key needs an overflow page anyway.
    private static int MaxBytes(byte[] start) => Math.Max(MinBytes, CheckpointFile.PageBytes - Overhead - start.Length);

    private int EndAt(int record) => record + 1 < _starts.Count ? _starts[record + 1] : _length;

    private ReadOnlySpan<byte> KeyAt(int record)
    {
        var block = new KeyBlock(_bytes.AsSpan(_starts[record], EndAt(record) - _starts[record]));
        block.Next();
        return block.Key;
    }

    private void Store(long? id, byte[] start, ReadOnlySpan<byte> records)
    {
        var (statement, column) = id is null ? (_add, 2) : (_change, 1);
        if (id is null) CheckpointRows.BindBytes(statement, 1, start);
        else raw.sqlite3_bind_int64(statement, 3, id.Value);
        CheckpointRows.BindBytes(statement, column, records);
        raw.sqlite3_bind_int64(statement, column + 1, (long)KeyBlock.Checksum(start, records));
        CheckpointRows.Run(connection, statement);
    }

    private void Remove(long id)
    {
        raw.sqlite3_bind_int64(_remove, 1, id);
        CheckpointRows.Run(connection, _remove);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (var statement in new[] { _find, _findNext, _measure, _add, _change, _remove }) statement.Dispose();
    }
}
