using Microsoft.Win32.SafeHandles;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Storage.HistoryFiles;

/// <summary>R13: reads history files while they grow, in the memory of one block and one page. The files are in the
/// order of revisions, so each call reads all blocks whose <see cref="KeyFilter"/> matches. Its methods throw
/// <see cref="HistoryLostException"/>. Not thread-safe.</summary>
internal sealed class HistoryFilesReader(IReadOnlyList<HistoryFile> files, CancellationToken stop = default)
{
    private byte[] _buffer = [];

    /// <summary>The record that a key's first change replaced, and whether its last change left it absent.</summary>
    public sealed record FirstChange(KeyValue? Before, bool EndsAbsent);

    private delegate void Visit(SafeFileHandle handle, IEnumerable<(BlockHead Head, long Offset)> blocks);

    /// <summary>Adds the revisions of a range above one and up to another, newest first, as long as they are taken. At
    /// a failure, it has added all revisions above the lost file.</summary>
    public void Revisions(KeyRange range, long after, long upTo, Func<HistoryEntry, bool> take)
    {
        var (open, isFull) = ((HistoryEntry?)null, false);
        foreach (var file in Within(after, upTo).Reverse())
        {
            if (open?.Revision > file.Last) Complete();
            if (isFull) return;
            Read(file, (handle, blocks) =>
            {
                foreach (var (head, offset) in blocks.Where(at => MayHave(at.Head, range, after, upTo)).Reverse())
                {
                    var changes = HistoryBlocks.Changes(handle, head, offset, ref _buffer);
                    foreach (var change in changes.All().Where(each => Counts(each, range, after, upTo)).Reverse())
                    {
                        if (change.Kind == ChangeKind.None) continue;
                        if (change.Revision < open?.Revision) Complete();
                        if (isFull) return;
                        open = Count(open ?? HistoryQueries.EntryOf(
                            change.Revision, changes.StampOf(change.Revision), change.Key.Detach()), change);
                    }
                }
            });
        }

        if (open is not null) Complete();

        void Complete() => (isFull, open) = (!take(open!), null);
    }

    /// <summary>The lowest keys of a range that changed above one revision and up to another: at least one, and as
    /// many as fit in the limits. If there are more, <c>End</c> is the lowest of those.</summary>
    public (Dictionary<Key, FirstChange> Keys, Key? End) FirstChanges(
        KeyRange range, long after, long upTo, HistoryQuery query, long maxBytes, Func<Key, bool>? isWanted = null)
    {
        var (keys, order, end) = (new Dictionary<Key, FirstChange>(), new SortedSet<Key>(), (Key?)null);
        foreach (var file in Within(after, upTo))
        {
            Read(file, (handle, blocks) =>
            {
                foreach (var (head, offset) in blocks.Where(at => MayHave(at.Head, range, after, upTo)))
                    foreach (var change in HistoryBlocks.Changes(handle, head, offset, ref _buffer).All())
                        if (Counts(change, range, after, upTo) && isWanted?.Invoke(change.Key) != false) Add(change);
            });
        }

        return (keys, end);

        void Add(EncodedChange change)
        {
            var endsAbsent = change.Kind is ChangeKind.None or ChangeKind.Deleted;
            if (keys.TryGetValue(change.Key, out var known))
            {
                if (known.EndsAbsent != endsAbsent) keys[change.Key] = known with { EndsAbsent = endsAbsent };
                return;
            }

            var (key, before) = (change.Key.Detach(), Change.Read(change.Bytes).Before?.ToKeyValue(!query.KeysOnly));
            if (before is not null) before = before with { Key = key, Value = before.Value.ToArray() };
            keys[key] = new FirstChange(before, endsAbsent);
            order.Add(key);
            for (maxBytes -= SizeOf(key); keys.Count > 1 && (maxBytes < 0 || keys.Count > query.Limit);)
            {
                var highest = order.Max;
                maxBytes += SizeOf(highest);
                order.Remove(highest);
                keys.Remove(highest);
                (range, end) = (KeyRange.OfBounds(range.From, highest.Bytes), highest);
            }
        }

        int SizeOf(Key key) => HistoryCodec.SizeOf(new KeyChange(key, keys[key].Before, null));
    }

    /// <inheritdoc cref="RevisionStamps.RevisionAt(long, long, long)"/>
    public (long Low, long High) RevisionAt(long time, long upTo) =>
        RevisionStamps.RevisionAt(Stamps().TakeWhile(run => run.First <= upTo), time, files[0].After, upTo);

    /// <summary>The revision before the first one that is later than a time; 0 if there are no files.</summary>
    public long LastRevisionAt(long time) => files.Count == 0 ? 0
        : Stamps().Where(run => run.Stamp.Time > time).Select(run => run.First - 1).FirstOrDefault(files[^1].Last);

    /// <summary>Checks every block.</summary>
    public void Verify()
    {
        foreach (var file in files)
        {
            Read(file, (handle, blocks) =>
            {
                foreach (var (head, offset) in blocks) HistoryBlocks.Changes(handle, head, offset, ref _buffer);
            });
        }
    }

    private IEnumerable<StampRun> Stamps() => files.SelectMany(file =>
    {
        List<StampRun> runs = [];
        Read(file, (_, blocks) => runs.AddRange(blocks.SelectMany(at => HistoryBlocks.StampsOf(at.Head))));
        return runs;
    });

    private IEnumerable<HistoryFile> Within(long after, long upTo) =>
        files.Where(file => file.Last > after && file.After <= upTo);

    private static bool MayHave(BlockHead head, KeyRange range, long after, long upTo) =>
        head.Last > after && head.After <= upTo && KeyFilter.MayHave(head.Keys, range);

    private static bool Counts(in EncodedChange change, KeyRange range, long after, long upTo) =>
        change.Revision > after && change.Revision <= upTo && range.Contains(change.Key)
        && !ReservedPrefix.Begins(change.Key);

    private static HistoryEntry Count(HistoryEntry entry, EncodedChange change) => entry with
    {
        Created = entry.Created + (change.Kind == ChangeKind.Created ? 1 : 0),
        Changed = entry.Changed + (change.Kind == ChangeKind.Changed ? 1 : 0),
        Deleted = entry.Deleted + (change.Kind == ChangeKind.Deleted ? 1 : 0),
        FirstKey = change.Key < entry.FirstKey ? change.Key.Detach() : entry.FirstKey,
    };

    private void Read(HistoryFile file, Visit visit)
    {
        stop.ThrowIfCancellationRequested();
        try
        {
            using var handle = file.Open();
            visit(handle, HistoryBlocks.Heads(handle, file.Length));
        }
        catch (Exception e) when (HistoryFile.IsLoss(e))
        {
            throw new HistoryLostException(file, e);
        }
    }
}
