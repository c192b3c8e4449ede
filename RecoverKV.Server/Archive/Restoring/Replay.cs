using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Archive.Format;

namespace RecoverKV.Server.Archive.Restoring;

/// <summary>A state in memory, built from a snapshot and the log after it. There is no clock, so no lease expires
/// unless the log says so. The digest is compared at every mark. After an exception the state is unusable.</summary>
internal sealed class Replay(ClusterArchive archive)
{
    private const int PartsAhead = 4;

    private int _frameSize;
    private Roster? _roster;
    private long _time;

    public KeyValueState State { get; } = new();

    public Point Point => new(State.Applied.Value, State.Revision, _time);

    /// <summary>The last uid at which the digest was compared.</summary>
    public long VerifiedUid { get; private set; }

    /// <summary>The state as a backup would describe it.</summary>
    public BackupInfo Info => new(archive.Cluster, State.Applied, State.Totals, _frameSize, _roster);

    /// <summary>Reads a snapshot into the empty state, and reports the share that is done.</summary>
    public async Task LoadAsync(SnapshotName name, Action<double> progress, CancellationToken cancellation)
    {
        var manifest = await archive.ReadAsync(name, cancellation);
        try
        {
            // A state needs its leases before its keys, so the parts after the keys are read first.
            var chunks = await Parts(manifest.KeyParts, manifest.Parts).ToListAsync(cancellation);
            var (rest, totals, done) = (chunks.ConvertAll(chunk => chunk.Part), chunks[0].Totals, 0.0);
            foreach (var lease in rest.SelectMany(part => part.Leases)) State.Restore(lease);
            await foreach (var chunk in Parts(0, manifest.KeyParts).Concat(chunks.ToAsyncEnumerable()))
            {
                RestoreKeys(chunk.Part);
                progress(++done / manifest.Parts);
            }

            State.Restore(rest.SelectMany(part => part.History), totals);
            var sessions = rest.SelectMany(part => part.Sessions).GroupBy(session => session.Id)
                .Select(pieces => pieces.Aggregate((whole, piece) => whole.With(piece)));
            foreach (var session in sessions.OrderBy(session => session.Used)) State.Sessions.Restore(session);
            State.Restore(rest.SelectMany(part => part.Access));
            State.Restored(new Uid(name.End.Uid), totals);
            // Nothing will be written incrementally, so changes need not be tracked.
            State.AbandonCapture();
            Follow(manifest.Membership);
        }
        catch (Exception e) when (e is FormatException or InvariantViolationException)
        {
            throw archive.Bad(name.Path, $"cannot be loaded: {e.Message}");
        }

        Compare(name, name.End.Revision, manifest.Digest);
        _time = name.End.Time;

        IAsyncEnumerable<StateChunk> Parts(int from, int to) => ReadAhead
            .Of(Enumerable.Range(from, to - from), PartsAhead, (i, t) =>
                archive.ReadPartAsync(name, i, t), cancellation)
            .Select(async (part, _, _) => await part.Read);
    }

    /// <summary>Applies the entries of a segment that the state lacks, up to a uid or a revision.</summary>
    public void Apply(SegmentName name, Segment segment, long uid, long revision)
    {
        var marks = new Queue<Mark>(segment.Marks.Where(mark => mark.Uid > State.Applied.Value));
        var batches = segment.Requests().Skip((int)(State.Applied.Value + 1 - name.First))
            .Select(bytes => WriteRequestCodec.Decode(bytes)).Chunk(KeyValueState.PrefetchBatch);
        try
        {
            Follow(segment.Membership);
            foreach (var batch in batches)
            {
                State.Prefetch(batch.Length, i => batch[i]);
                foreach (var request in batch)
                {
                    if (State.Applied.Value >= uid || State.Revision >= revision) return;
                    State.Apply(State.Applied.Next, request, maxBytes: 0);
                    _time = marks.TryPeek(out var mark) ? Math.Clamp(mark.Time, 0, Point.MaxTime) : name.End.Time;
                    if (mark?.Uid == State.Applied.Value) Compare(name, mark.Revision, marks.Dequeue().Digest);
                }
            }
        }
        catch (Exception e) when (e is FormatException or InvariantViolationException)
        {
            throw archive.Bad(name.Path, $"cannot be replayed after uid {State.Applied}: {e.Message}");
        }
    }

    /// <summary>Writes the state to a new backup file. The key history is useless if the revision will be
    /// bumped.</summary>
    public void Save(string path, bool withHistory, CancellationToken cancellation)
    {
        if (!withHistory) State.Compact(State.Revision);
        Backup.Write(path, State, Info, cancellation);
    }

    /// <summary>Checks the state against what an object records for its uid.</summary>
    public void Compare(ObjectName name, long revision, ulong digest)
    {
        if ((revision, digest) != (State.Revision, State.Digest))
            throw archive.Bad(
                name.Path,
                $"records revision {revision} and digest {digest:x16} at uid {State.Applied}, but the replay gives "
                + $"revision {State.Revision} and digest {State.Digest:x16}");
        VerifiedUid = State.Applied.Value;
    }

    private void RestoreKeys(StatePart part)
    {
        foreach (var key in part.Keys) State.Restore(key.Key.Span, key.Value.Span, key.Fields, KeySpace.DigestOf(key));
    }

    // An object has the view of its upload, and a node that is cut off uploads with an old one.
    private void Follow(Membership membership)
    {
        _frameSize = Math.Max(_frameSize, membership.FrameSize);
        if (membership.ReadRoster() is { } roster && roster.Version >= (_roster?.Version ?? 0)) _roster = roster;
    }
}
