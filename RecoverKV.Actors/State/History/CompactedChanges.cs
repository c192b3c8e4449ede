using RecoverKV.Client;

namespace RecoverKV.Actors.State;

/// <summary>What a revision did to a key. Only the key's last change in that revision has it. The numbers are
/// stored.</summary>
internal enum ChangeKind : byte { None = 0, Created = 1, Changed = 2, Deleted = 3 }

/// <summary>R13: consecutive changes on their way to or from the history files. Any thread may read them.</summary>
/// <param name="After">The revision of the change before them.</param>
/// <param name="Last">The revision of the last one.</param>
/// <param name="Rows">The encoded <see cref="Change"/>s.</param>
/// <param name="Kinds">The <see cref="ChangeKind"/> of each.</param>
/// <param name="Stamps">The stamps of the revisions from <paramref name="After"/> on.</param>
internal sealed record CompactedChanges(
    long After, long Last, IReadOnlyList<ReadOnlyMemory<byte>> Rows, ReadOnlyMemory<byte> Kinds, StampRun[] Stamps)
{
    public long Bytes => Rows.Sum(row => (long)row.Length) + Kinds.Length + (long)Stamps.Length * StampRun.Bytes;

    public RevisionStamp StampOf(long revision) =>
        StampRun.IndexOf(Stamps, revision) is >= 0 and var index ? Stamps[index].Stamp : default;

    /// <summary>The changes, oldest first.</summary>
    /// <exception cref="FormatException">They are malformed.</exception>
    public IEnumerable<EncodedChange> All()
    {
        var index = 0;
        foreach (var row in Rows)
        {
            for (var rest = row; !rest.IsEmpty; index++)
            {
                if (index == Kinds.Length) throw new FormatException("a change in the key history has no kind");
                var change = EncodedChange.First(rest, (ChangeKind)Kinds.Span[index]);
                rest = rest[change.Bytes.Length..];
                yield return change;
            }
        }
    }
}

/// <summary>A <see cref="Change"/> whose record is not decoded yet.</summary>
internal readonly record struct EncodedChange(long Revision, Key Key, ChangeKind Kind, ReadOnlyMemory<byte> Bytes)
{
    public static EncodedChange First(ReadOnlyMemory<byte> bytes, ChangeKind kind)
    {
        var rest = bytes.Span;
        var extent = Change.Measure(rest);
        var key = new Key(bytes.Slice(extent.KeyAt, extent.KeyLength));
        return new(Varint.Next(ref rest), key, kind, bytes[..extent.Length]);
    }
}
