using Microsoft.Win32.SafeHandles;
using RecoverKV.Actors.Schema.Checkpoint;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Checkpoints;
using RecoverKV.Actors.Storage.Disk;
using static System.Buffers.Binary.BinaryPrimitives;

namespace RecoverKV.Server.Etcd.Snapshots;

/// <summary>
/// The backup in a node's snapshot: the parts of its checkpoint as they are, without the sessions, and a new index.
/// After a database of etcd it is an <i>appendix</i>, which refers to the values in that database.
/// </summary>
/// <remarks>An appendix has the preamble of the backup, steps that rebuild the rest, and zeros up to a whole sector. A
/// step has the length of its own bytes and that of a value (four bytes each), the value's position in the database
/// (eight bytes), and its own bytes. The value follows those in the backup. A step of zeros is the last.</remarks>
internal sealed class SnapshotBackup
{
    private const int StepBytes = 16;

    private readonly PartFile _file;
    private readonly PartEntry[] _parts;
    private readonly byte[] _end;

    public SnapshotBackup(PartFile file, BackupInfo info)
    {
        // The first two are in the order of EtcdExport.Values.
        StateKind[] kinds = [StateKind.History, StateKind.Keys, StateKind.Leases, StateKind.Access];
        (_file, _parts, Length) = (file, [.. kinds.SelectMany(file.PartsOf)], PartFormat.Preamble.Length);
        var moved = Array.ConvertAll(_parts, part => part.Clone());
        foreach (var part in moved) (part.Offset, Length) = (Length, Length + part.Length);
        _end = PartFormat.EndOf(Backup.HeadOf(info), moved, Length, PartFormat.Sector);
        Length += _end.Length;
    }

    /// <summary>The length of the backup, in whole sectors.</summary>
    public long Length { get; }

    /// <summary>Rebuilds the backup from an appendix. Returns false if there is none at the offset.</summary>
    /// <exception cref="FormatException">It is malformed.</exception>
    public static bool TryRebuild(SafeFileHandle snapshot, long offset, Stream backup)
    {
        using var appendix = new FileStream(
            new SafeFileHandle(snapshot.DangerousGetHandle(), ownsHandle: false), FileAccess.Read, 64 * 1024);
        var buffer = new byte[Math.Max(PartFormat.Preamble.Length, 64 * 1024)];
        appendix.Position = offset;
        if (!Read(PartFormat.Preamble.Length).SequenceEqual(PartFormat.Preamble.Span)) return false;
        backup.Write(PartFormat.Preamble.Span);
        for (var values = 0L; Read(StepBytes) is var step && step.ContainsAnyExcept((byte)0);)
        {
            var (own, length) = ((long)ReadUInt32LittleEndian(step), (long)ReadUInt32LittleEndian(step[4..]));
            var position = ReadInt64LittleEndian(step[8..]);
            if (position < 0 || position > offset - length || (values += length) > offset)
                throw new FormatException("its appendix is malformed");
            for (; own > 0; own -= buffer.Length) backup.Write(Read((int)Math.Min(own, buffer.Length)));
            FileHash.Read(snapshot, position, length, backup.Write, buffer);
        }

        return true;

        Span<byte> Read(int length) =>
            appendix.ReadAtLeast(buffer.AsSpan(0, length), length, throwOnEndOfStream: false) == length
                ? buffer.AsSpan(0, length)
                : throw PartFormat.CutOff();
    }

    public void WriteTo(Stream output)
    {
        output.Write(PartFormat.Preamble.Span);
        foreach (var (_, bytes) in ReadParts()) output.Write(bytes.Span);
        output.Write(_end);
    }

    /// <summary>The length of the appendix, in whole sectors.</summary>
    public long AppendixLength(IEnumerable<SharedValue> values)
    {
        var length = Length + StepBytes * (_parts.Length + 2L) + values.Sum(value => (long)StepBytes - value.Length);
        return (length + PartFormat.Sector - 1) / PartFormat.Sector * PartFormat.Sector;
    }

    public void WriteAppendix(Stream output, IEnumerable<SharedValue> values)
    {
        var (step, written) = (new byte[StepBytes], (long)PartFormat.Preamble.Length);
        output.Write(PartFormat.Preamble.Span);
        using var next = values.GetEnumerator();
        var hasNext = next.MoveNext();
        foreach (var (part, bytes) in ReadParts())
        {
            var at = 0;
            for (; hasNext && next.Current.InCheckpoint - part.Offset is >= 0 and var start && start < part.Length;
                hasNext = next.MoveNext())
            {
                Step(bytes.Span[at..(int)start], next.Current);
                at = (int)start + next.Current.Length;
            }

            // Its position keeps the step after a part's last value from being all zeros.
            Step(bytes.Span[at..], new SharedValue(0, 0, InDatabase: 1));
        }

        Step(_end, default);
        output.Write(new byte[AppendixLength(values) - written]);

        void Step(ReadOnlySpan<byte> own, SharedValue value)
        {
            WriteInt32LittleEndian(step, own.Length);
            WriteInt32LittleEndian(step.AsSpan(4), value.Length);
            WriteInt64LittleEndian(step.AsSpan(8), value.InDatabase);
            output.Write(step);
            output.Write(own);
            written += StepBytes + own.Length;
        }
    }

    // With their headers. Each overwrites the one before.
    private IEnumerable<(PartEntry Part, ReadOnlyMemory<byte> Bytes)> ReadParts()
    {
        byte[] buffer = [];
        foreach (var part in _parts)
        {
            _file.Read(part, ref buffer);
            yield return (part, buffer.AsMemory(0, part.Length));
        }
    }
}
