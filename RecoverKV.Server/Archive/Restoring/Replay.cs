using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Actors.State.Capture;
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

    public KeyValueState State { get; } = KeyValueState.Offline();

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
            var (loader, done) = (new StateLoader(State), 0);
            await foreach (var part in ReadAhead.Of(
                Enumerable.Range(0, manifest.Parts), PartsAhead, (i, t) => archive.ReadPartAsync(name, i, t),
                cancellation))
            {
                var chunk = await part.Read;
                loader.Add(chunk);
                if (++done == manifest.Parts) loader.Finish(new Uid(name.End.Uid), chunk.Totals);
                progress((double)done / manifest.Parts);
            }

            Follow(manifest.Membership);
        }
        catch (Exception e) when (e is FormatException or InvariantViolationException)
        {
            throw archive.Bad(name.Path, $"cannot be loaded: {e.Message}");
        }

        Compare(name, name.End.Revision, manifest.Digest);
        _time = name.End.Time;
    }

    /// <summary>Applies the entries of a segment that the state lacks, up to a uid or a revision. It also stops
    /// before a compaction that would discard changes above the revision <paramref name="kept"/>.</summary>
    public void Apply(SegmentName name, Segment segment, long uid, long revision, long kept = long.MaxValue)
    {
        var marks = new Queue<Mark>(segment.Marks.Where(mark => mark.Uid > State.Applied.Value));
        var batches = segment.Requests().Skip((int)(State.Applied.Value + 1 - name.First))
            .Select(WriteRequestCodec.DecodeEntry).Chunk(KeyValueState.PrefetchBatch);
        try
        {
            Follow(segment.Membership);
            foreach (var batch in batches)
            {
                State.Prefetch(batch.Length, i => batch[i]);
                foreach (var request in batch)
                {
                    if (State.Applied.Value >= uid || State.Revision >= revision) return;
                    if (State.Revision > kept && request.Command is Compact compact && compact.Revision > kept) return;
                    _time = marks.TryPeek(out var mark) ? Math.Clamp(mark.Time, 0, Point.MaxTime) : name.End.Time;
                    // The entries of a sequencer of 0.5.0 have no time, but their marks do.
                    var isMarked = request.Time == 0 && mark is { IsCoarse: false };
                    State.Apply(State.Applied.Next, isMarked ? request.At((uint)(_time / 1000)) : request, maxBytes: 0);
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

    /// <summary>Runs an action on a temporary backup of the state, in the target directory of a restore.</summary>
    public void UseBackup(string directory, bool withHistory, Action<string> use, CancellationToken cancellation)
    {
        var (created, file) = (DurableFiles.FirstMissing(directory), Path.Combine(directory, "restore.partial"));
        DurableFiles.CreateDirectory(directory);
        try
        {
            CheckpointFile.Delete(file);
            Save(file, withHistory, cancellation);
            use(file);
        }
        finally
        {
            CheckpointFile.Delete(file);
            DurableFiles.DeleteEmpty(directory, created);
        }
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

    // An object has the view of its upload, and a node that is cut off uploads with an old one.
    private void Follow(Membership membership)
    {
        _frameSize = Math.Max(_frameSize, membership.FrameSize);
        if (membership.ReadRoster() is { } roster && roster.Version >= (_roster?.Version ?? 0)) _roster = roster;
    }
}
