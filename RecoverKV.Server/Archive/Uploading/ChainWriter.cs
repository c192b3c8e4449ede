using Google.Protobuf;
using RecoverKV.Actors.Accounting;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Replica;
using RecoverKV.Server.Archive.Format;
using RecoverKV.Server.Store;

namespace RecoverKV.Server.Archive.Uploading;

/// <summary>
/// Extends the newest chain of a cluster's archive, or starts a new one. It has no durable state: it finds its position
/// in the archive. Snapshots and retention run in the background, so the log continues meanwhile. Not thread-safe.
/// </summary>
internal sealed class ChainWriter(
    ClusterArchive archive, NodeStore node, ArchiveSettings settings, ArchiveHealth health) : IAsyncDisposable
{
    // A new snapshot bounds the work of a restore, and the listing after a fail-over. It is due when one of these
    // three is reached. The log may also grow to twice the size of the last snapshot, if that is more.
    private const int MaxSegments = 10_000;
    private const long MinLogBytes = 1024 * 1024 * 1024;
    private static readonly TimeSpan MaxSnapshotAge = TimeSpan.FromDays(1);

    // Entries that change no data, such as the lease clock of an idle cluster, wait for one that does, up to this many.
    private const int MaxIdleEntries = 600;

    // How often it checks that nobody has deleted or forked the chain. While it uploads, it looks for the snapshot more
    // often, because a directory that is unmounted still accepts files.
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMinutes(10), LookInterval = TimeSpan.FromSeconds(20);
    private const int MaxCompared = 4;

    private readonly CancellationTokenSource _stop = new();
    private readonly int _segmentBytes = (int)(node.Settings.Memory.Cap(Use.Log) / 4);

    // The uploaded log has no gap from _logFrom to _end. The digest of _end is 0 if it is not known.
    private long _logFrom;
    private LogMark _end;

    // The snapshot from which _end can be restored, and what has been uploaded since; null until there is one.
    private Snapshot? _base;
    private (int Segments, long Bytes) _sinceBase;
    private TimeSpan _baseAt, _lookedAt, _checkAt = TimeSpan.MinValue;
    private Task<Snapshot>? _snapshot;
    private Task _retention = Task.CompletedTask;
    private bool _isRetentionDue = true;

    // A base that a listing has not shown. The check that replaces it waits for a running upload of a snapshot.
    private Snapshot? _missing;

    public Guid Cluster => archive.Cluster;

    /// <summary>Uploads what the replica has applied, and returns the time until the next call.</summary>
    /// <param name="head">Where the replica stands.</param>
    /// <param name="isLast">Whether the node is about to stop.</param>
    /// <param name="cancellation">Ends the call, but not the background work.</param>
    public async Task<TimeSpan> StepAsync(ArchiveFeed.Head head, bool isLast, CancellationToken cancellation)
    {
        var now = ArchiveHealth.Now;
        if (_snapshot is { IsCompleted: true }) Adopt(await _snapshot);
        if (_snapshot is null && now >= _checkAt && !await ResumeAsync(head, cancellation))
            return TimeSpan.FromSeconds(head.IsSequencer ? 0.1 : 2);
        if (_end.Uid < head.Truncated)
        {
            if (!head.IsSequencer) return settings.Interval;
            if (_base is not null)
                health.ChainBroken(
                    $"the journal was truncated before uid {_end.Uid + 1} was uploaded (see recoverkv.log.keep)");
            StartChain(head.Applied);
        }

        var membership = Membership.Of(head.FrameSize, head.Roster);
        if (head.IsSequencer && !isLast) StartBackgroundWork(head, membership);
        var isIdle = (head.Applied.Revision, head.Applied.Digest) == (_end.Revision, _end.Digest)
            && head.Applied.Uid - _end.Uid < MaxIdleEntries && !isLast && _snapshot is null;
        var bytes = 0L;
        while (!isIdle && _end.Uid < head.Applied.Uid)
        {
            var run = await ReadAsync(_end.Uid + 1, head.Applied.Uid, cancellation);
            // The journal has just been truncated, which the next step will see.
            if (run.Count == 0) return settings.Interval;
            await UploadAsync(run, membership, cancellation);
            bytes += run.Entries.Length;
        }

        if (bytes > 0 && _base is not null && now - _lookedAt >= LookInterval)
        {
            _lookedAt = now;
            if (!(await archive.SnapshotsAsync(cancellation)).Exists(name => name.Id == _base.Name.Id))
            {
                (_checkAt, _missing) = (now, _base);
                health.NotRestorable();
            }
        }

        if (_base is not null && !ReferenceEquals(_base, _missing)) health.Restorable(head.Applied.Revision, now);
        // Under load it uploads more often, so that the entries are still in the replica's memory. A snapshot waits
        // for the log.
        var limit = bytes >= _segmentBytes / 4 ? TimeSpan.FromMilliseconds(250)
            : _snapshot is not null ? TimeSpan.FromSeconds(1)
            : TimeSpan.MaxValue;
        var interval = Times.Min(settings.Interval, limit);
        return Times.Max(now + interval - ArchiveHealth.Now, TimeSpan.Zero);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_snapshot ?? Task.CompletedTask, _retention)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stop.Dispose();
    }

    private static TimeSpan Since(long time) =>
        Times.Max(DateTimeOffset.UtcNow - DateTimeOffset.FromUnixTimeMilliseconds(time), TimeSpan.Zero);

    private Task<ArchiveFeed.Run> ReadAsync(long first, long last, CancellationToken cancellation) =>
        node.Current!.AskAsync<ArchiveFeed.Run>(new ArchiveFeed.Read(first, last, _segmentBytes), cancellation);

    private async Task UploadAsync(ArchiveFeed.Run run, Membership membership, CancellationToken cancellation)
    {
        var last = _end.Uid + run.Count;
        var marks = run.Marks.FindAll(mark => mark.Uid <= last);
        var end = marks.LastOrDefault(_end);
        if (end.Uid != last) end = new LogMark(last, end.Revision, 0, run.Marks[marks.Count].Time);
        var segment = new Segment
        {
            Entries = UnsafeByteOperations.UnsafeWrap(run.Entries),
            Membership = membership,
        };
        segment.Marks.Add(marks.Select(
            m => new Mark { Uid = m.Uid, Revision = m.Revision, Digest = m.Digest, Time = m.Time, IsCoarse = m.IsCoarse }));
        var name = new SegmentName(_end.Uid + 1, new Point(last, end.Revision, end.Time));
        await archive.WriteAsync(name.Path, segment.ToByteArray(), cancellation);
        (_end, _sinceBase) = (end, (_sinceBase.Segments + 1, _sinceBase.Bytes + run.Entries.Length));
    }

    // Finds the end of the newest chain. Returns false if this replica cannot continue it yet.
    private async Task<bool> ResumeAsync(ArchiveFeed.Head head, CancellationToken cancellation)
    {
        if (await archive.SnapshotsAsync(cancellation) is [.., var newest])
        {
            var segments = await archive.SegmentsAsync(newest.End.Uid, cancellation).ToListAsync(cancellation);
            var inventory = new Inventory([newest], segments);
            var chain = inventory.ChainFrom(newest);
            await archive.CompareAsync(inventory.Overlaps(0, long.MaxValue).TakeLast(MaxCompared), cancellation);
            if (chain.End.Uid > head.Stored && head.IsSequencer) throw Diverged(chain.End.Uid);
            if (chain.End.Uid > head.Applied.Uid) return false;
            try
            {
                await ContinueAsync(chain, cancellation);
            }
            catch (BadObjectException e) when (head.IsSequencer)
            {
                health.NotRestorable();
                health.ChainBroken(e.Message);
                StartChain(new LogMark(chain.End.Uid, chain.End.Revision, 0, chain.End.Time));
            }
        }
        else
        {
            if (!head.IsSequencer) return false;
            health.NotRestorable();
            if (_base is not null) health.ChainBroken("its snapshots have been deleted");
            StartChain(head.Applied);
        }

        _checkAt = ArchiveHealth.Now + CheckInterval;
        return true;
    }

    private async Task ContinueAsync(Chain chain, CancellationToken cancellation)
    {
        var (manifest, end) = (await archive.ReadAsync(chain.Snapshot, cancellation), chain.End);
        await archive.CheckPartsAsync(chain.Snapshot, manifest, cancellation);
        var (digest, own) = (manifest.Digest, await ReadAsync(end.Uid, end.Uid, cancellation));
        if (chain.Segments is [.., var last])
        {
            var segment = await archive.ReadAsync(last, cancellation);
            if (own.Count > 0 && !segment.Entries.Span.EndsWith(own.Entries)) throw Diverged(end.Uid);
            digest = segment.Marks.FirstOrDefault(mark => mark.Uid == end.Uid)?.Digest ?? 0;
        }

        if (digest != 0 && own.Marks.Exists(mark => mark.Uid == end.Uid && mark.Digest != digest))
            throw Diverged(end.Uid);
        if (_base?.Name.Id != chain.Snapshot.Id)
        {
            _sinceBase = (chain.Segments.Count, chain.Segments.Sum(name => name.Bytes));
            _baseAt = ArchiveHealth.Now - Times.Max(DateTime.UtcNow - chain.Snapshot.Stored, TimeSpan.Zero);
        }

        if (_base is null || _end.Uid != end.Uid) health.Restorable(end.Revision, ArchiveHealth.Now - Since(end.Time));
        (_base, _logFrom) = (new Snapshot(chain.Snapshot, manifest), chain.Start.Uid);
        _end = new LogMark(end.Uid, end.Revision, digest, end.Time);
    }

    private ArchiveException Diverged(long uid) => new(
        $"{settings.Location} has a write at uid {uid} that this cluster does not have. If the nodes run on copies of "
        + "data directories, give them another recoverkv.archive.url");

    private void StartChain(LogMark from) => (_base, _logFrom, _end) = (null, from.Uid, from);

    private void Adopt(Snapshot snapshot)
    {
        (_snapshot, _isRetentionDue) = (null, true);
        // The log has had another gap since the snapshot began.
        if (snapshot.Name.End.Uid < _logFrom) return;
        (_base, _baseAt, _sinceBase) = (snapshot, ArchiveHealth.Now, default);
    }

    private void StartBackgroundWork(ArchiveFeed.Head head, Membership membership)
    {
        if (_snapshot is null && IsSnapshotDue(membership))
        {
            var upload = new SnapshotUpload(archive, node, head.Applied.Uid, () => _end.Uid, _segmentBytes, health);
            _snapshot = RetryAsync(ArchiveTask.Snapshot, upload.RunAsync);
        }

        if (!_isRetentionDue || !_retention.IsCompleted || _base is null) return;
        _isRetentionDue = false;
        _retention = RetryAsync(ArchiveTask.Retention, new Retention(archive, settings.Retention, health).RunAsync);
    }

    // A change of the members or of the key needs one even without writes.
    private bool IsSnapshotDue(Membership membership) => _base is not { Manifest: var manifest }
        || !membership.Equals(manifest.Membership) || archive.KeyId != manifest.KeyId
        || _sinceBase.Segments >= MaxSegments || _sinceBase.Bytes >= Math.Max(MinLogBytes, 2 * manifest.Bytes)
        || (_end.Revision, _end.Digest) != (_base.Name.End.Revision, manifest.Digest) && _end.Uid > _base.Name.End.Uid
            && ArchiveHealth.Now - _baseAt >= Times.Min(MaxSnapshotAge, settings.Retention / 2);

    private Task<T> RetryAsync<T>(ArchiveTask task, Func<CancellationToken, Task<T>> work) => Task.Run(async () =>
    {
        while (true)
        {
            try
            {
                var result = await work(_stop.Token);
                health.Succeeded(task);
                return result;
            }
            catch (Exception e) when (!_stop.IsCancellationRequested)
            {
                await Task.Delay(health.Failed(task, e), _stop.Token);
            }
        }
    });
}
