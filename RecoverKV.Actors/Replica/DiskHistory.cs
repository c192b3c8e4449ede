using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using Akka.Event;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.HistoryFiles;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Replica;

/// <summary>R13: passes what the cluster compacts for its size to the <see cref="HistoryDirectory"/>, in order and on
/// another thread. No write waits for that, and a failure costs only history. Only the replica's actor uses
/// it.</summary>
internal sealed class DiskHistory
{
    // Changes are given up if so many bytes wait behind the ones being written, or the disk stalls for so long.
    private const long MinBacklogBytes = 32 * 1024 * 1024;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan FitInterval = TimeSpan.FromSeconds(2), MaxExpiryInterval = TimeSpan.FromHours(1);
    private static readonly TimeSpan WarningInterval = TimeSpan.FromMinutes(1);

    private readonly KeyValueState _state;
    private readonly DataFolder _folder;
    private readonly NodeSettings _settings;
    private readonly TimeProvider _time;
    private readonly ILoggingAdapter _log;
    private readonly CancellationToken _stop;
    private readonly HistoryDirectory _directory;
    private readonly Queue<Spill> _spills = new();
    private readonly Task _opened;

    // The highest revision that a compaction has erased since the start.
    private long _erased;
    private long _maxBytes, _fittedAt, _expiredAt, _warnedAt, _progressAt;

    /// <summary>Starts from the state of a checkpoint, before the replay.</summary>
    public DiskHistory(
        KeyValueState state, DataFolder folder, NodeSettings settings, HistoryDisk disk, TimeProvider time,
        ILoggingAdapter log, CancellationToken stop)
    {
        (_state, _folder, _settings, Disk, _time, _log, _stop) = (state, folder, settings, disk, time, log, stop);
        _directory = new HistoryDirectory(folder.Path, folder.PersistenceId, disk, Warn) { Progressed = Progressed };
        _maxBytes = Math.Min(settings.HistoryDiskBytes, settings.Quota.Disk / 2 ?? long.MaxValue);
        StartUid = state.Applied;
        _opened = Enqueue(() => _directory.Open(StartUid.Value), isVital: true);
        state.Compacting = OnCompacting;
    }

    public HistoryDisk Disk { get; }

    /// <summary>This instance sees all compactions above this uid.</summary>
    public Uid StartUid { get; }

    /// <summary>Whether the files of an earlier run have been found.</summary>
    public bool IsOpen => _opened.IsCompleted;

    /// <summary>The revisions before the oldest one; null if they are erased or older than <c>keep-time</c>.</summary>
    public HistoryGap? Gap => Figures is var (revision, time, _) && revision > Math.Max(_erased, 1) && _maxBytes > 0
        && !(time?.ToUnixTimeSeconds() <= Expired)
            ? new HistoryGap(_erased, revision)
            : null;

    /// <summary>The memory of the changes that wait for the disk.</summary>
    public long HeldBytes { get; private set; }

    /// <summary>Any thread may read them.</summary>
    public ImmutableList<HistoryFile> Files => _directory.Files;

    /// <summary>The size that the files can have at present.</summary>
    public long Limit => Math.Min(_maxBytes, _directory.Limit);

    /// <summary>Whether there are files, or may be in a moment.</summary>
    public bool IsInUse => Work.IsCompleted ? !Files.IsEmpty : !IsStalled;

    /// <summary>How far back this replica reaches, as far as the disk has caught up.</summary>
    public HistoryFigures Figures => Files is [var first, ..] files && first.After < _state.Compacted
        ? new(first.After, HistoryCodec.TimeOf(first.Time), files.Sum(file => file.Length))
        : new(Math.Max(_state.Compacted, 1), HistoryCodec.TimeOf(_state.StampOf(_state.Compacted).Time), 0);

    // It outlasts the actor, so that a restart waits for the work of its predecessor.
    private Task Work => _folder.HistoryWork;

    private bool IsStalled => !Work.IsCompleted && _time.GetElapsedTime(Volatile.Read(ref _progressAt)) > Patience;

    // Revisions up to this Unix time are older than keep-time.
    private long Expired => _time.GetUtcNow().ToUnixTimeSeconds() - (long)_settings.HistoryTime.TotalSeconds;

    /// <summary>The size of the files that have changes above this revision.</summary>
    public long BytesAfter(long revision) => Files.Sum(file => file.Last > revision ? file.Length : 0);

    /// <summary>Completes when the <see cref="Files"/> reflect all compactions so far.</summary>
    public Task Fit()
    {
        (_fittedAt, var maxBytes) = (_time.GetTimestamp(), _maxBytes);
        return Enqueue(() => _directory.Fit(maxBytes));
    }

    /// <summary>Whether a further file would push out none.</summary>
    public bool HasSpaceFor(long bytes) => bytes <= Limit - Files.Sum(file => file.Length);

    /// <summary>Stores the next bytes of a peer's file, and tells whether that has succeeded.</summary>
    public Task<bool> Receive(long offset, ReadOnlyMemory<byte> bytes) => Compute(() =>
    {
        _directory.Receive(offset, bytes.Span);
        return true;
    });

    /// <summary>See <see cref="HistoryDirectory.Prepend"/>. A failure gives null too.</summary>
    public Task<HistoryGap?> Prepend(IndexEntry received, HistoryGap gap)
    {
        var (erased, compacted) = (_erased, _state.Compacted);
        return Compute(() => erased >= gap.UpTo
            ? null
            : _directory.Prepend(received, gap with { Above = erased }, compacted));
    }

    /// <inheritdoc cref="HistoryDirectory.DropCopy"/>
    public void DropCopy() => Enqueue(_directory.DropCopy);

    /// <summary>A reader has failed.</summary>
    public void ReadFailed(Exception cause)
    {
        if (cause is HistoryLostException) Enqueue(() => _directory.Lose(cause));
        else _log.Write(LogEvents.DiskReadFailed, $"Cannot read the history files: {cause.OneLine()}");
    }

    /// <summary>Makes the files durable for a checkpoint of the present state. The task never fails.</summary>
    public Task Sync()
    {
        var uid = _state.Applied.Value;
        return Enqueue(() => _directory.Sync(uid));
    }

    /// <summary>Blocks until the changes are written, because a replay must not need more memory than the first
    /// run.</summary>
    public void Drain()
    {
        if (_spills.Count == 0) return;
        while (!Work.IsCompleted && !IsStalled) Work.Wait(Patience / 50);
        Release();
    }

    /// <param name="maxBytes">What <c>quota.disk</c> leaves for the files.</param>
    public void Tick(long maxBytes)
    {
        Release();
        _maxBytes = Math.Min(_settings.HistoryDiskBytes, maxBytes);
        if (Files.IsEmpty || !Work.IsCompleted) return;
        if (_time.GetElapsedTime(_fittedAt) > FitInterval) Fit();
        var interval = TimeSpan.FromTicks(Math.Min(_settings.HistoryTime.Ticks / 8, MaxExpiryInterval.Ticks));
        if (_expiredAt != 0 && _time.GetElapsedTime(_expiredAt) < interval) return;
        (_expiredAt, var expired) = (_time.GetTimestamp(), Expired);
        Enqueue(() => _directory.Expire(expired));
    }

    private void OnCompacting(long revision, bool isOwn)
    {
        var after = Math.Max(_state.Compacted, 1);
        if (isOwn && revision <= after) return;
        if (!isOwn || _maxBytes == 0 || _state.StampOf(revision).Time <= Expired)
        {
            _erased = Math.Max(_erased, revision);
            Enqueue(() => _directory.Erase(revision), isVital: true);
            return;
        }

        Release();
        var backlog = HeldBytes - (_spills.TryPeek(out var first) ? first.Bytes : 0);
        var isTooSlow = IsStalled || backlog > Math.Max(MinBacklogBytes, 2 * _settings.HistoryBytes);
        var (spill, maxBytes) = (new Spill(isTooSlow ? null : _state.History.Between(after, revision)), _maxBytes);
        spill.Written = Enqueue(isVital: true, work: () =>
        {
            if (spill.Changes is { } changes)
            {
                _directory.Append(changes, maxBytes, _stop);
                return;
            }

            Warn("the disk is too slow for the history files");
            _directory.Clear();
        });
        _spills.Enqueue(spill);
        HeldBytes += spill.Bytes;
    }

    // The first spill stays in memory while it is being written.
    private void Release()
    {
        while (_spills.TryPeek(out var oldest) && oldest.Written!.IsCompleted) HeldBytes -= _spills.Dequeue().Bytes;
        if (!_spills.TryPeek(out var first) || HeldBytes == first.Bytes || !IsStalled) return;
        foreach (var spill in _spills.Skip(1)) (spill.Changes, spill.Bytes) = (null, 0);
        HeldBytes = first.Bytes;
    }

    // After a failure, the result is the default.
    private async Task<T?> Compute<T>(Func<T> work)
    {
        T? result = default;
        await Enqueue(() => result = work()).ConfigureAwait(false);
        return result;
    }

    // The task never fails. If vital work does, the files may have a gap or a secret, so they go.
    private Task Enqueue(Action work, bool isVital = false)
    {
        if (Work.IsCompleted) Progressed();
        return _folder.HistoryWork = OwnThread.After(Work, () =>
        {
            if (_stop.IsCancellationRequested || Attempt(work) is not { } failure) return;
            if (isVital || failure is HistoryLostException or SyncFailedException)
                failure = Attempt(() => _directory.Lose(failure));
            if (failure is not null) Warn(failure.OneLine());
        });
    }

    [SuppressMessage("Design", "CA1031", Justification = "No failure may cost more than history.")]
    private Exception? Attempt(Action work)
    {
        try
        {
            work();
            return null;
        }
        catch (Exception e)
        {
            return e is OperationCanceledException ? null : e;
        }
        finally
        {
            Progressed();
        }
    }

    private void Progressed() => Volatile.Write(ref _progressAt, _time.GetTimestamp());

    // On any thread.
    private void Warn(string cause)
    {
        var last = Volatile.Read(ref _warnedAt);
        if (last != 0 && _time.GetElapsedTime(last) < WarningInterval) return;
        Volatile.Write(ref _warnedAt, _time.GetTimestamp());
        _log.Write(LogEvents.HistoryShortened, $"This replica may lose older key history, but no data: {cause}");
    }

    private sealed class Spill(CompactedChanges? changes)
    {
        /// <summary>Null if they are given up.</summary>
        public CompactedChanges? Changes { get; set; } = changes;

        public long Bytes { get; set; } = changes?.Bytes ?? 0;

        public Task? Written { get; set; }
    }
}
