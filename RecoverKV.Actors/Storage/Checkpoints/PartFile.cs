using System.Buffers.Binary;
using System.Security.Cryptography;
using Microsoft.Win32.SafeHandles;
using RecoverKV.Actors.Schema;
using RecoverKV.Actors.Schema.Checkpoint;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage.Disk;

namespace RecoverKV.Actors.Storage.Checkpoints;

/// <summary>R10: reads a file of <see cref="PartFormat">format 7</see>, also after it has been replaced or deleted.
/// Thread-safe. After disposal, a read throws <see cref="ObjectDisposedException"/>.</summary>
internal sealed class PartFile : CheckpointFile
{
    private readonly SafeFileHandle _file;
    private readonly PartEntry[][] _byKind;

    // Where the trailer ends. In a snapshot for etcd's clients, a hash follows.
    private readonly long _end;

    private PartFile(SafeFileHandle file, long length, long end, long indexAt)
    {
        (_file, Length, _end) = (file, length, end);
        var indexLength = end - PartFormat.TrailerBytes - indexAt;
        if (indexAt < PartFormat.Preamble.Length || indexLength < PartFormat.HeaderBytes
            || PartFormat.ReadHeader(file, indexAt).Length != indexLength || indexLength > Array.MaxLength)
            throw new FormatException("its index is damaged");
        var index = PartIndex.Parser.Parse(
            PartFormat.ReadPart(file, indexAt, PartFormat.IndexKind, new byte[indexLength]));
        var next = (long)PartFormat.Preamble.Length;
        foreach (var part in index.Parts)
        {
            if (!Enum.IsDefined((StateKind)part.Kind) || part.Offset < next || part.Length <= PartFormat.HeaderBytes
                || part.Offset > indexAt - part.Length)
                throw new FormatException("its index is malformed");
            next = part.Offset + part.Length;
        }

        _byKind = [.. Enum.GetValues<StateKind>().Select(k => index.Parts.Where(p => p.Kind == (int)k).ToArray())];
        Head = new CheckpointHead(
            index.Replica, index.Cluster.ToId(),
            StateCodec.FromProto(index.Totals ?? throw new FormatException("its index has no totals")),
            UnknownFormatException.UnlessKnown(() => LogBaseCodec.Decode(index.Log.ToByteArray())));
    }

    public override CheckpointHead Head { get; }

    /// <summary>The size of the file.</summary>
    public long Length { get; }

    /// <summary>Opens a file; null if neither its start nor its end is of this format.</summary>
    public static PartFile? OpenIfCurrent(string path)
    {
        var (file, opened) = (UnlockedFile.Open(path, FileAccess.Read), (PartFile?)null);
        try
        {
            var length = RandomAccess.GetLength(file);
            var end = length;
            Span<byte> start = stackalloc byte[PartFormat.Preamble.Length];
            if (length < start.Length) return null;
            PartFormat.Read(file, 0, start);
            var indexAt = IndexOffset(file, end) ?? IndexOffset(file, end -= SHA256.HashSizeInBytes);
            if (!start.SequenceEqual(PartFormat.Preamble.Span))
                return indexAt is null ? null : throw new FormatException("its header is damaged");
            return opened = new PartFile(file, length, end, indexAt ?? throw PartFormat.CutOff());
        }
        finally
        {
            if (opened is null) file.Dispose();
        }
    }

    /// <summary>The parts of one kind, in order.</summary>
    public IReadOnlyList<PartEntry> PartsOf(StateKind kind) => _byKind[(int)kind];

    /// <summary>The verified body of a part.</summary>
    /// <param name="part">The part.</param>
    /// <param name="buffer">Gets the part with its header. It is replaced if it is too small.</param>
    public ReadOnlyMemory<byte> Read(PartEntry part, ref byte[] buffer)
    {
        if (buffer.Length < part.Length) buffer = GC.AllocateUninitializedArray<byte>(part.Length);
        return PartFormat.ReadPart(_file, part.Offset, (StateKind)part.Kind, buffer.AsMemory(0, part.Length));
    }

    /// <summary>Reads bytes without verifying them.</summary>
    public void Read(long offset, Span<byte> bytes) => PartFormat.Read(_file, offset, bytes);

    public override IEnumerable<LeaseRecord> Leases(long? after = null) =>
        Ascending(From(StateKind.Leases, after ?? long.MinValue).SelectMany(part => part.Leases), lease => lease.Id)
            .SkipWhile(lease => lease.Id <= after);

    public override IEnumerable<HistoryRow> History(long from = 0) =>
        From(StateKind.History, from).SelectMany(part => part.History).SkipWhile(row => row.Last < from);

    public override IEnumerable<SessionRecord> Sessions(long from = 0) =>
        Ascending(From(StateKind.Sessions, from).SelectMany(part => part.Sessions), session => session.Id)
            .SkipWhile(session => session.Id < from);

    public override IEnumerable<AccessRecord> Access(long after = 0) =>
        Ascending(From(StateKind.Access, after).SelectMany(part => part.Access), record => record.Id)
            .SkipWhile(record => record.Id <= after);

    public override void CheckSeal()
    {
        if (_end < Length && !FileHash.EndsWithSha256(_file)) throw new FormatException("checksum mismatch");
    }

    public override void Dispose() => _file.Dispose();

    protected override IEnumerable<ReadOnlyMemory<byte>> Blocks(ReadOnlyMemory<byte> from, bool reusesBuffer)
    {
        byte[] buffer = [];
        foreach (var part in From(StateKind.Keys, part => part.Key.Span.SequenceCompareTo(from.Span) <= 0))
        {
            yield return Read(part, ref buffer);
            if (!reusesBuffer) buffer = [];
        }
    }

    private static long? IndexOffset(SafeFileHandle file, long end)
    {
        Span<byte> trailer = stackalloc byte[PartFormat.TrailerBytes];
        PartFormat.Read(file, end - trailer.Length, trailer);
        return trailer.EndsWith(PartFormat.Mark) ? BinaryPrimitives.ReadInt64LittleEndian(trailer) : null;
    }

    // A reader that continues after an id might otherwise never reach the end.
    private static IEnumerable<T> Ascending<T>(IEnumerable<T> records, Func<T, long> idOf)
    {
        long? last = null;
        foreach (var record in records)
        {
            if (idOf(record) <= last) throw new FormatException("its records are not in ascending order");
            last = idOf(record);
            yield return record;
        }
    }

    // The decoded records have bytes of their own.
    private IEnumerable<StatePart> From(StateKind kind, long number)
    {
        byte[] buffer = [];
        foreach (var part in From(kind, part => part.Number <= number))
            yield return PartFormat.Decode(kind, Read(part, ref buffer));
    }

    // The parts from the last one that does not begin after the wanted record.
    private ArraySegment<PartEntry> From(StateKind kind, Func<PartEntry, bool> beginsBefore)
    {
        var parts = _byKind[(int)kind];
        var (low, high) = (0, parts.Length - 1);
        while (low < high)
        {
            var middle = (low + high + 1) / 2;
            if (beginsBefore(parts[middle])) low = middle;
            else high = middle - 1;
        }

        return new ArraySegment<PartEntry>(parts, low, parts.Length - low);
    }
}
