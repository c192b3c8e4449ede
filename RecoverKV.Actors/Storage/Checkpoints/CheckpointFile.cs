using Microsoft.Data.Sqlite;
using RecoverKV.Actors.State;
using RecoverKV.Actors.State.Capture;
using RecoverKV.Actors.Storage.Checkpoints;
using RecoverKV.Actors.Storage.Checkpoints.Sqlite;

namespace RecoverKV.Actors.Storage;

internal delegate void KeyAction(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, RecordFields fields);

/// <summary>
/// R10: an open checkpoint or backup of any format: a whole state at one uid, in a file that never changes. Each read
/// verifies checksums, and throws <see cref="FormatException"/> for damage. The formats before 7 may also throw
/// <see cref="SqliteException"/>.
/// </summary>
internal abstract class CheckpointFile : IDisposable
{
    /// <summary>The file name in the data directory.</summary>
    public const string Name = "store.db";

    /// <summary>The file name suffix of an incomplete state transfer.</summary>
    public const string Incoming = ".incoming";

    /// <summary>The file name suffix of the checkpoint that is being written.</summary>
    public const string Anew = ".anew";

    /// <summary>The format that is written.</summary>
    public const int Format = 7;

    /// <summary>Identifies the file type in a SQLite header.</summary>
    public const int ApplicationId = 0x524B5631; // RKV1

    public abstract CheckpointHead Head { get; }

    /// <summary>Opens a file, and reads its metadata. It changes nothing on disk.</summary>
    public static CheckpointFile Open(string path) =>
        TryOpen(path) ?? throw new FormatException("it contains no checkpoint");

    /// <summary>The same; null for a file of an earlier format that has no checkpoint yet.</summary>
    public static CheckpointFile? TryOpen(string path)
    {
        // A pipe also has length 0, and opening it would block until it has a writer.
        if (new FileInfo(path).Length == 0) throw new FormatException("it is empty");
        return PartFile.OpenIfCurrent(path) ?? (CheckpointFile?)SqliteCheckpoint.OpenIfWritten(path);
    }

    /// <summary>The metadata of a file; null if it is missing or has no checkpoint.</summary>
    public static CheckpointHead? HeadOf(string path)
    {
        using var file = File.Exists(path) ? TryOpen(path) : null;
        return file?.Head;
    }

    /// <summary>Deletes a file, with those that SQLite keeps beside the earlier formats.</summary>
    public static void Delete(string path) => JournalFile.Delete(path);

    /// <summary>The leases after an id, or all, in id order.</summary>
    public abstract IEnumerable<LeaseRecord> Leases(long? after = null);

    /// <summary>The key history from a change number on. The first row may begin before it.</summary>
    public abstract IEnumerable<HistoryRow> History(long from = 0);

    /// <summary>The sessions at or after an id, in id order.</summary>
    public abstract IEnumerable<SessionRecord> Sessions(long from = 0);

    /// <summary>The records of users and roles after an id, in id order.</summary>
    public abstract IEnumerable<AccessRecord> Access(long after = 0);

    /// <summary>Checks the bytes of a backup that no record's checksum covers.</summary>
    public abstract void CheckSeal();

    public abstract void Dispose();

    /// <summary>The keys after a key, in order. The first row may be the end of a stored one.</summary>
    public IEnumerable<KeyRow> Rows(ReadOnlyMemory<byte> after = default)
    {
        foreach (var records in Blocks(after, reusesBuffer: false))
        {
            var rest = records.Length;
            for (var block = new KeyBlock(records.Span); block.Next() && block.Key.SequenceCompareTo(after.Span) <= 0;)
                rest = block.Remaining.Length;
            if (rest > 0) yield return KeyRow.Of(records[^rest..]);
        }
    }

    /// <summary>The same as single keys.</summary>
    public IEnumerable<KeyRecord> Keys(ReadOnlyMemory<byte> after = default) =>
        Rows(after).SelectMany(row => row.ToRecords());

    /// <summary>Visits the keys in order, without copying them.</summary>
    public void ForEachKey(KeyAction action)
    {
        byte[] lastOfBlock = [];
        foreach (var records in Blocks(default, reusesBuffer: true))
        {
            ReadOnlySpan<byte> last = lastOfBlock;
            for (var block = new KeyBlock(records.Span); block.Next(); last = block.Key)
            {
                if (block.Key.SequenceCompareTo(last) <= 0)
                    throw new FormatException("its keys are not in ascending order");
                action(block.Key, block.Value, block.Fields);
            }

            lastOfBlock = last.ToArray();
        }
    }

    /// <summary>Reads all records, and computes their totals.</summary>
    public StateTotals Sum(KeyAction? eachKey = null)
    {
        var totals = new PartTotals();
        foreach (var records in Blocks(default, reusesBuffer: true)) totals.AddKeys(records.Span, eachKey);
        foreach (var lease in Leases()) totals.Add(lease);
        foreach (var row in History()) totals.Add(row);
        foreach (var session in Sessions()) totals.Add(session);
        foreach (var record in Access()) totals.Add(record);
        return totals.Sum;
    }

    /// <summary>Reads the whole file into an empty state.</summary>
    /// <param name="state">The state.</param>
    /// <param name="loaded">Is told the size of the state after each MiB, and may throw.</param>
    /// <param name="withHistory">R11: false loads it as if all key history had been compacted. A replica would then
    /// diverge from its peers.</param>
    public void Load(KeyValueState state, Action<MemoryUse>? loaded = null, bool withHistory = true)
    {
        var (totals, reported) = (Head.Totals, 0L);
        // A negative value means that the log has yet to decide where key history begins.
        var compacted = totals.Compacted < 0 ? -totals.Revision : totals.Revision;
        if (!withHistory) totals = totals with { Compacted = compacted, FirstChange = totals.LastChange + 1 };
        foreach (var lease in Leases()) state.Restore(lease);
        ForEachKey((key, value, fields) =>
        {
            state.Restore(key, value, fields, KeySpace.DigestOf(key, value, fields));
            Report();
        });
        foreach (var row in withHistory ? History() : [])
        {
            state.Restore(row);
            Report();
        }

        state.Restore([], totals);
        foreach (var session in Sessions()) state.Sessions.Restore(session);
        state.Restore(Access());
        state.Restored(Head.Base.Applied, totals);

        void Report()
        {
            var bytes = state.Bytes + state.History.Bytes;
            if (bytes - reported < 1024 * 1024) return;
            reported = bytes;
            loaded?.Invoke(MemoryUse.Of(state));
        }
    }

    /// <summary>The stored <see cref="KeyBlock">blocks</see>, from one that begins at or before a key.</summary>
    /// <param name="from">The key.</param>
    /// <param name="reusesBuffer">Whether each block may overwrite the one before.</param>
    protected abstract IEnumerable<ReadOnlyMemory<byte>> Blocks(ReadOnlyMemory<byte> from, bool reusesBuffer);
}
