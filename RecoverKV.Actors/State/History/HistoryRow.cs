using System.Buffers.Binary;
using System.IO.Hashing;

namespace RecoverKV.Actors.State;

/// <summary>R13: consecutive changes, concatenated as a checkpoint stores them.</summary>
/// <param name="First">The number of the first one.</param>
/// <param name="Last">The number of the last one.</param>
/// <param name="Bytes">Their bytes, which never change.</param>
internal readonly record struct HistoryRow(long First, long Last, ReadOnlyMemory<byte> Bytes)
{
    /// <summary>The stamps of their revisions, which the checksum leaves out; empty if those are unknown.</summary>
    public StampRun[] Stamps { get => field ?? []; init; }

    /// <summary>An upper bound of its size in a message.</summary>
    public long Size => Bytes.Length + (long)Stamps.Length * StampRun.Bytes
        + Stamps.Select(run => run.Stamp.User).Distinct().Sum(user => user is null ? 0 : 3L * (user.Length + 1));

    public ulong Checksum
    {
        get
        {
            Span<byte> numbers = stackalloc byte[2 * sizeof(long)];
            BinaryPrimitives.WriteInt64LittleEndian(numbers, First);
            BinaryPrimitives.WriteInt64LittleEndian(numbers[8..], Last);
            return XxHash3.HashToUInt64(Bytes.Span, (long)XxHash3.HashToUInt64(numbers));
        }
    }

    /// <summary>
    /// Returns the changes that start at a number and fit in the byte limit, but at least one. The row must contain
    /// that number.
    /// </summary>
    /// <exception cref="FormatException">It is malformed.</exception>
    public HistoryRow Cut(long from, long maxBytes)
    {
        var row = CutChanges(from, maxBytes);
        while (row.Last > from && row.Size > maxBytes) row = row.CutChanges(from, row.Bytes.Length / 2);
        return row;
    }

    private HistoryRow CutChanges(long from, long maxBytes)
    {
        var (number, begin, last, at) = (First, 0, 0, 0);
        for (; at < Bytes.Length; number++)
        {
            if (number == from) begin = at;
            var length = Change.Measure(Bytes.Span[at..]).Length;
            if (number > from && at + length - begin > maxBytes) break;
            (last, at) = (at, at + length);
        }

        if (number <= from) throw new FormatException($"the key history lacks change {from}");
        var row = new HistoryRow(from, number - 1, Bytes[begin..at]);
        if (Stamps.Length == 0) return row;
        var (oldest, newest) = (Change.Read(Bytes[begin..]), Change.Read(Bytes[last..]));
        return row with { Stamps = StampRun.Covering(Stamps, oldest.Revision, newest.Revision) };
    }
}
