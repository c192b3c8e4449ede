using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage.Checkpoints;
using RecoverKV.Client;

namespace RecoverKV.Server.Etcd.Snapshots;

/// <summary>Where a checkpoint has a version.</summary>
internal enum VersionKind : byte
{
    /// <summary>In the record of a current key.</summary>
    Current,

    /// <summary>In the change that has replaced it.</summary>
    Replaced,

    /// <summary>It is a deletion, and its change has the key.</summary>
    Deletion,
}

/// <summary>What a change has written.</summary>
/// <param name="Revision">The change's revision.</param>
/// <param name="Order">Its place among the changes of that revision; 0 if the revision is compacted.</param>
/// <param name="Kind">What is stored.</param>
/// <param name="Position">Where that begins in the file.</param>
/// <param name="Length">Its length. It ends with the value.</param>
/// <param name="Record">The version, whose bytes are valid until the next one. A deletion has only its key.</param>
internal readonly record struct KeyVersion(
    long Revision, int Order, VersionKind Kind, long Position, int Length, KeyRecord Record);

/// <summary>etcd stores what each change wrote, and the key history what it replaced. A version is therefore found in
/// the key's next change, or else among the current keys.</summary>
internal static class KeyVersions
{
    /// <summary>The replaced versions and the current ones, each in the order of the file, and then the deletions.
    /// Deletions also stand between the former.</summary>
    public static IEnumerable<KeyVersion> Of(PartFile file)
    {
        // Each key's latest change, as it counts if it turns out to be a deletion.
        var (latest, order) = (new Dictionary<Key, (long Revision, int Order, long Position, int Length)>(), 0);
        foreach (var (change, position, length) in Changes(file))
        {
            var isKnown = latest.Remove(change.Key, out var earlier);
            if (change.Before is { } old)
                yield return new(
                    isKnown ? earlier.Revision : old.Fields.Modified, earlier.Order, VersionKind.Replaced, position,
                    length, old);
            else if (isKnown) yield return Deletion(change.Key, earlier);
            latest[change.Key.Bytes.ToArray()] = (change.Revision, ++order, position, length);
        }

        byte[] buffer = [];
        foreach (var part in file.PartsOf(StateKind.Keys))
        {
            var position = part.Offset + PartFormat.HeaderBytes;
            for (var rest = file.Read(part, ref buffer); !rest.IsEmpty;)
            {
                var (record, length) = ReadCurrent(rest);
                var revision = latest.Count > 0 && latest.Remove(new Key(record.Key), out var change)
                    ? (change.Revision, change.Order)
                    : (Revision: record.Fields.Modified, Order: 0);
                yield return new(revision.Revision, revision.Order, VersionKind.Current, position, length, record);
                (position, rest) = (position + length, rest[length..]);
            }
        }

        foreach (var (key, change) in latest) yield return Deletion(key, change);
    }

    /// <summary>Decodes what is stored for a version.</summary>
    public static KeyRecord Read(VersionKind kind, ReadOnlyMemory<byte> stored) => kind switch
    {
        VersionKind.Current => ReadCurrent(stored).Record,
        VersionKind.Replaced => Change.Read(stored).Before ?? throw new FormatException("a change is damaged"),
        _ => new KeyRecord(Change.Read(stored).Key.Bytes, default, default),
    };

    private static KeyVersion Deletion(Key key, (long Revision, int Order, long Position, int Length) change) =>
        new(change.Revision, change.Order, VersionKind.Deletion, change.Position, change.Length,
            new KeyRecord(key.Bytes, default, default));

    private static (KeyRecord Record, int Length) ReadCurrent(ReadOnlyMemory<byte> records)
    {
        var block = new KeyBlock(records.Span);
        block.Next();
        var (end, value) = (block.Record.Length, block.Record.Length - block.Value.Length);
        return (new KeyRecord(records[(value - block.Key.Length)..value], records[value..end], block.Fields), end);
    }

    private static IEnumerable<(Change Change, long Position, int Length)> Changes(PartFile file)
    {
        byte[] buffer = [];
        foreach (var part in file.PartsOf(StateKind.History))
        {
            var row = PartFormat.Decode(StateKind.History, file.Read(part, ref buffer)).History[0];
            var position = part.Offset + PartFormat.HeaderBytes + PartFormat.OffsetOfChanges(row);
            for (var (number, rest) = (row.First, row.Bytes); !rest.IsEmpty; number++)
            {
                var length = Change.Measure(rest.Span).Length;
                if (number >= file.Head.Totals.FirstChange) yield return (Change.Read(rest), position, length);
                (position, rest) = (position + length, rest[length..]);
            }
        }
    }
}
