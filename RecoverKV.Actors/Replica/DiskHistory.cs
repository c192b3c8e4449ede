using System.Collections.Immutable;
using Akka.Event;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;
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
    // Changes that have waited so long for the disk are given up.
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
    private long _maxBytes, _fittedAt, _expiredAt, _warnedAt;

    /// <summary>Starts from the state of a checkpoint, before the replay.</summary>
    public DiskHistory(
        KeyValueState state, DataFolder folder, NodeSettings settings, HistoryDisk disk, TimeProvider time,
        ILoggingAdapter log, CancellationToken stop)
    {
        (_state, _folder, _settings, Disk, _time, _log, _stop) = (state, folder, settings, disk, time, log, stop);
        _directory = new HistoryDirectory(folder.Path, folder.PersistenceId, disk, Warn);
        _maxBytes = Math.Min(settings.HistoryDiskBytes, settings.Quota.Disk / 2 ?? long.MaxValue);
        var uid = state.Applied.Value;
        Enqueue(() => _directory.Open(uid));
        state.Compacting = OnCompacting;
    }

    public HistoryDisk Disk { get; }

    /// <summary>The memory of the changes that wait for the disk.</summary>
    public long HeldBytes { get; private set; }

    /// <summary>Any thread may read them.</summary>
    public ImmutableList<HistoryFile> Files => _directory.Files;

    /// <summary>The size that the files can have at present.</summary>
    public long Limit => Math.Min(_maxBytes, _directory.Limit);

    /// <summary>Whether there are files, or will be in a moment.</summary>
    public bool IsInUse => !IsStalled && (_spills.Count > 0 || !Files.IsEmpty || !Work.IsCompleted);

    /// <summary>How far back this replica reaches, as far as the disk has caught up.</summary>
    public HistoryFigures Figures => Files is [var first, ..] files && first.After < _state.Compacted
        ? new(first.After, HistoryCodec.TimeOf(first.Time), files.Sum(file => file.Length))
        : new(Math.Max(_state.Compacted, 1), HistoryCodec.TimeOf(_state.StampOf(_state.Compacted).Time), 0);

    // It outlasts the actor, so that a restart waits for the work of its predecessor.
    private Task Work => _folder.HistoryWork;

    private bool IsStalled => _spills.TryPeek(out var oldest) && _time.GetElapsedTime(oldest.At) > Patience;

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

    /// <summary>A reader has failed.</summary>
    public void Lose(HistoryLostException cause) => Enqueue(() => _directory.Lose(cause));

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
        Work.Wait(Patience);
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
        if (!isOwn || _state.StampOf(revision).Time <= Expired && revision > _state.Compacted)
        {
            if (IsInUse || IsStalled) Enqueue(() => _directory.Erase(revision));
        }
        else if (revision > Math.Max(_state.Compacted, 1) && _maxBytes > 0 && !IsStalled)
        {
            var (changes, maxBytes) = (_state.History.Between(Math.Max(_state.Compacted, 1), revision), _maxBytes);
            var spill = new Spill(_time.GetTimestamp(), changes.Bytes) { Changes = changes };
            spill.Written = Enqueue(() =>
            {
                if (spill.Changes is { } waiting) _directory.Append(waiting, maxBytes, _stop);
            });
            _spills.Enqueue(spill);
            HeldBytes += spill.Bytes;
        }
    }

    private void Release()
    {
        while (_spills.TryPeek(out var oldest) && oldest.Written!.IsCompleted) Release(_spills.Dequeue());
        if (!IsStalled || _spills.Last().Changes is null) return;
        Warn($"the disk has not taken the changes within {Patience.TotalSeconds:0} s");
        foreach (var spill in _spills) Release(spill);
    }

    private void Release(Spill spill)
    {
        if (spill.Changes is not null) HeldBytes -= spill.Bytes;
        spill.Changes = null;
    }

    private Task Enqueue(Action work) => _folder.HistoryWork = OwnThread.After(Work, () =>
    {
        if (_stop.IsCancellationRequested) return;
        if (Attempt(work) is { } failure && Attempt(() => _directory.Lose(failure)) is { } next)
            Warn($"cannot delete its files: {next.OneLine()}");
    });

    private static Exception? Attempt(Action work)
    {
        try
        {
            work();
            return null;
        }
        catch (Exception e) when (HistoryFile.IsLoss(e) || e is OperationCanceledException)
        {
            return e is OperationCanceledException ? null : e;
        }
    }

    // On any thread.
    private void Warn(string cause)
    {
        var last = Volatile.Read(ref _warnedAt);
        if (last != 0 && _time.GetElapsedTime(last) < WarningInterval) return;
        Volatile.Write(ref _warnedAt, _time.GetTimestamp());
        _log.Write(LogEvents.HistoryShortened, $"This replica loses older key history, but no data: {cause}");
    }

    private sealed record Spill(long At, long Bytes)
    {
        /// <summary>Null once they are written or given up.</summary>
        public CompactedChanges? Changes { get; set; }

        public Task? Written { get; set; }
    }
}
