using System.Buffers;
using System.Buffers.Binary;
using Microsoft.Win32.SafeHandles;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Schema;
using RecoverKV.Actors.Schema.Checkpoint;
using RecoverKV.Actors.State;
using RecoverKV.Actors.State.Capture;
using RecoverKV.Actors.Storage.Disk;

namespace RecoverKV.Actors.Storage.Checkpoints;

/// <summary>R10: writes a new file of <see cref="PartFormat">format 7</see>, from front to back. It throws
/// <see cref="FormatException"/> unless the records of each kind ascend. Not thread-safe.</summary>
internal sealed class CheckpointBuilder : IDisposable
{
    // Records are collected up to the first size. The second keeps a part off the large object heap.
    private const int PartBytes = 48 * 1024, MaxPartBytes = 80 * 1024;

    // The approximate size of a record without its contents.
    private const int RecordBytes = 40;

    private readonly AppendedFile _file;
    private readonly List<PartEntry> _index = [];
    private readonly PartTotals _totals = new();

    // The next part: keys, or the records of one other kind.
    private readonly ArrayBufferWriter<byte> _keys = new();
    private (StateKind Kind, StatePart Part, long Bytes) _records = (StateKind.Keys, new(), 0);

    // The last session, whose responses may continue.
    private SessionRecord? _session;

    // The leases or sessions of a capture, until they are complete.
    private StatePart _unsorted = new();

    private CheckpointBuilder(FileStream file) => _file = new AppendedFile(file);

    /// <summary>The uid of the state that is being transferred into the file.</summary>
    public Uid? At { get; private set; }

    /// <summary>The last record in the file; null if there is none.</summary>
    public StateCursor? Position { get; private set; }

    /// <summary>The totals of the records in the file.</summary>
    public StateTotals Sum => _totals.Sum;

    public long Length => _file.Length;

    /// <summary>Creates a private file, which must not exist.</summary>
    /// <param name="path">The file.</param>
    /// <param name="at">For a state transfer that may be resumed, the uid of the state.</param>
    public static CheckpointBuilder Create(string path, Uid? at = null) =>
        Start(PrivateFile.CreateUnbuffered(path), builder =>
        {
            builder._file.Append(PartFormat.Preamble);
            if ((builder.At = at) is not { } uid) return;
            var body = new byte[sizeof(long)];
            BinaryPrimitives.WriteInt64LittleEndian(body, uid.Value);
            builder._file.Append(PartFormat.HeaderOf(PartFormat.TransferKind, body), body);
        });

    /// <summary>Continues a state transfer after the last part that a crash has left intact.</summary>
    /// <exception cref="FormatException">The file is not a state transfer of this format.</exception>
    public static CheckpointBuilder Resume(string path)
    {
        var file = new FileStream(path, FileMode.Open, FileAccess.ReadWrite, FileShare.Read | FileShare.Delete, 0);
        return Start(file, builder => builder.ReadParts(file.SafeFileHandle));
    }

    /// <summary>Adds records, in the order of <see cref="StateKind"/>. A session may continue in the next part.
    /// </summary>
    public void Add(StatePart part)
    {
        foreach (var record in part.Keys) Add(record.Key.Span, record.Value.Span, record.Fields);
        foreach (var row in part.Rows) Add(row);
        foreach (var lease in part.Leases) Collect(StateKind.Leases, RecordBytes).Leases.Add(lease);
        foreach (var row in part.History)
        {
            Flush();
            Write(StateKind.History, new StatePart { History = [row] });
        }

        foreach (var session in part.Sessions)
        {
            if (_session?.Id != session.Id) EndSession();
            _session = _session?.With(session) ?? session;
        }

        if (part.Access.Count > 0) EndSession();
        foreach (var record in part.Access)
            Collect(StateKind.Access, RecordBytes + record.Bytes.Length).Access.Add(record);
    }

    /// <summary>Adds the next part of a <see cref="StateCapture"/>.</summary>
    public void AddCaptured(StatePart part)
    {
        if (part.Leases.Count + part.Sessions.Count > 0)
        {
            _unsorted.Leases.AddRange(part.Leases);
            _unsorted.Sessions.AddRange(part.Sessions);
            return;
        }

        AddUnsorted();
        Add(part);
    }

    public void Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, RecordFields fields)
    {
        var to = SpaceForKeys(KeyBlock.MaxNumbers + key.Length + value.Length);
        _keys.Advance(KeyBlock.Write(to, key, value, fields));
    }

    /// <summary>Writes the records that were added, except for a session that may continue.</summary>
    public void Flush()
    {
        if (_keys.WrittenCount > 0) Write(StateKind.Keys, new StatePart { Rows = [KeyRow.Of(_keys.WrittenMemory)] });
        _keys.ResetWrittenCount();
        if (_records.Bytes == 0) return;
        Write(_records.Kind, _records.Part);
        _records = (StateKind.Keys, new(), 0);
    }

    /// <summary>Writes all records that were added, and returns their totals.</summary>
    public StateTotals EndRecords()
    {
        AddUnsorted();
        EndSession();
        Flush();
        return Sum;
    }

    /// <summary>Completes the file. It can be read now, but is not durable yet.</summary>
    /// <exception cref="FormatException">The records do not match the head's totals.</exception>
    public void Finish(CheckpointHead head)
    {
        if (head.Totals.Differs(EndRecords()) is { } wrong) throw new FormatException(wrong);
        _file.Append(PartFormat.EndOf(head, _index, Length));
    }

    /// <inheritdoc cref="AppendedFile.WriteBack(DiskPace)"/>
    public void WriteBack(DiskPace pace) => _file.WriteBack(pace);

    /// <inheritdoc cref="AppendedFile.Sync"/>
    public void Sync(DiskPace pace) => _file.Sync(pace);

    public void Dispose() => _file.Dispose();

    private static CheckpointBuilder Start(FileStream file, Action<CheckpointBuilder> start)
    {
        try
        {
            var builder = new CheckpointBuilder(file);
            start(builder);
            return builder;
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    private void ReadParts(SafeFileHandle file)
    {
        var (end, buffer) = ((long)PartFormat.Preamble.Length, new byte[PartFormat.HeaderBytes + sizeof(long)]);
        var uid = PartFormat.ReadPart(file, end, PartFormat.TransferKind, buffer);
        At = new Uid(BinaryPrimitives.ReadInt64LittleEndian(uid.Span));
        for (end += buffer.Length; ReadNext() is var (kind, part, length); end += length) Note(kind, part, end, length);
        _file.Truncate(end);

        (StateKind Kind, StatePart Part, int Length)? ReadNext()
        {
            try
            {
                var (kind, length) = PartFormat.ReadHeader(file, end);
                if (!Enum.IsDefined(kind) || length > Math.Min(Length - end, 1 << 28)) return null;
                if (buffer.Length < length) buffer = new byte[length];
                var body = PartFormat.ReadPart(file, end, kind, buffer.AsMemory(0, (int)length));
                return (kind, PartFormat.Decode(kind, body), (int)length);
            }
            catch (FormatException)
            {
                return null;
            }
        }
    }

    private void Add(KeyRow row)
    {
        if (row.Records.Length >= PartBytes)
        {
            Flush();
            Write(StateKind.Keys, new StatePart { Rows = [row] });
            return;
        }

        row.Records.Span.CopyTo(SpaceForKeys(row.Records.Length));
        _keys.Advance(row.Records.Length);
    }

    private Span<byte> SpaceForKeys(int bytes)
    {
        if (_records.Bytes > 0 || _keys.WrittenCount >= Math.Min(PartBytes, MaxPartBytes - bytes)) Flush();
        return _keys.GetSpan(bytes);
    }

    private StatePart Collect(StateKind kind, long bytes)
    {
        if (_records.Kind != kind || _records.Bytes >= PartBytes) Flush();
        (_records.Kind, _records.Bytes) = (kind, _records.Bytes + bytes);
        return _records.Part;
    }

    private void EndSession()
    {
        if (_session is { } session) Collect(StateKind.Sessions, RecordBytes + session.Bytes).Sessions.Add(session);
        _session = null;
    }

    private void AddUnsorted()
    {
        if (_unsorted.Leases.Count + _unsorted.Sessions.Count == 0) return;
        (var part, _unsorted) = (_unsorted, new StatePart());
        part.Leases.Sort((one, other) => one.Id.CompareTo(other.Id));
        part.Sessions.Sort((one, other) => one.Id.CompareTo(other.Id));
        Add(part);
    }

    private void Write(StateKind kind, StatePart part)
    {
        var body = PartFormat.Encode(part);
        Note(kind, part, Length, PartFormat.HeaderBytes + body.Length);
        _file.Append(PartFormat.HeaderOf(kind, body.Span), body);
    }

    private void Note(StateKind kind, StatePart part, long offset, int length)
    {
        var (entry, below) = (new PartEntry { Kind = (int)kind, Offset = offset, Length = length }, _totals.LastKey);
        _totals.Add(part);
        if (kind == StateKind.Keys) entry.Key = Protobuf.Wrap(KeyOrder.Separator(below, part.Rows[0].First.Span));
        (entry.Number, Position) = kind switch
        {
            StateKind.Keys => (0, new StateCursor(kind, _totals.LastKey)),
            StateKind.Leases => (part.Leases[0].Id, new StateCursor(kind, default, part.Leases[^1].Id)),
            StateKind.History => (part.History[0].First, new StateCursor(kind, default, part.History[0].Last)),
            StateKind.Sessions => (
                part.Sessions[0].Id, new StateCursor(kind, default, part.Sessions[^1].Id, part.Sessions[^1].Count)),
            _ => (part.Access[0].Id, new StateCursor(kind, default, part.Access[^1].Id)),
        };
        _index.Add(entry);
    }
}
