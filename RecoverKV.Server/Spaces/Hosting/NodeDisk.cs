using System.Collections.Concurrent;
using RecoverKV.Actors.Common;
using RecoverKV.Actors.Accounting;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.DataDirectory;
using RecoverKV.Actors.Storage.HistoryFiles;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Hosting;

/// <summary>Counts what a node's spaces really need of its volume. The node is short when the next checkpoints of all
/// would not fit. The spaces that grow are then full, which leaves the rest of the volume to the others. History
/// files give way first, and then kept data. Thread-safe, and the methods block on the disk.</summary>
internal sealed class NodeDisk(NodeSettings settings, KeptReplicas kept, Action<LoggedEvent> log)
{
    // While the node is short, a space is full once it has grown by more than ToleratedGrowth.
    private const long MiB = 1024 * 1024, ToleratedGrowth = MiB;

    private readonly UsageWarning _warning = new("disk", log);
    private readonly ConcurrentDictionary<Account, (long Bytes, Func<long> Measure)> _claims = [];
    private long _used, _forCheckpoints;
    private int _sharers;
    private volatile bool _isShort;

    public HistoryDisk History { get; } = new(settings.Data, settings.Quota.Sharers);

    /// <summary>The size of the running replicas' files.</summary>
    public long Used => Volatile.Read(ref _used);

    /// <summary>What they can add before the node is short, with kept data, as last measured.</summary>
    public long Free { get; private set; }

    private int Sharers =>
        _sharers > 0 ? _sharers : _sharers = DiskQuota.SharersOf(settings.Data, settings.Quota.Sharers);

    /// <summary>What key spaces may reserve. Also updates <see cref="Free"/>.</summary>
    public long Capacity(long defaultBytes, long othersBytes)
    {
        Measure();
        var yielding = (kept.Bytes + History.Bytes) / Sharers;
        var real = SpaceDisk.CapacityOf(settings, Sharers, defaultBytes, othersBytes + yielding);
        return (long)Math.Min(settings.Pool.DiskFactor * real, long.MaxValue / 2);
    }

    /// <summary>What can be written before kept data has to give way; negative if it has to now.</summary>
    public long Surplus() => Headroom(0).Surplus;

    /// <summary>What the node has left, beside so much memory.</summary>
    public Headroom Headroom(long memory)
    {
        var (free, needed, total) = Measure();
        return new(memory, Free, (free - needed) / Sharers, (free - DiskQuota.ReserveOf(total)) / Sharers);
    }

    /// <summary>Deletes history files and kept data if that makes so many more bytes fit.</summary>
    public void MakeRoom(long bytes)
    {
        ShortenHistory(bytes);
        if (Surplus() < bytes) kept.GiveWay(() => Shortfalls(bytes));
    }

    public void MakeRoomForStart()
    {
        MakeRoom(0);
        DiskQuota.GiveBack(settings.Data);
        kept.GiveWay(() => [Eviction.MinFree - Measure().Free], isStuck: true);
    }

    // A file that cannot fit anyway costs no history.
    private void ShortenHistory(long bytes)
    {
        var (free, needed, _) = Measure();
        History.GiveWay(needed + (bytes <= free + kept.Bytes - needed ? bytes : 0));
    }

    // The nodes of one volume all see a shortage, and each frees its part. Only this one knows of a planned file.
    private IEnumerable<long> Shortfalls(long bytes)
    {
        var (free, needed, total) = Measure();
        return Eviction
            .Goals(needed, Sharers * DiskQuota.ReserveOf(total), _claims.Values.Select(claim => Sharers * claim.Bytes))
            .Select(goal => (goal + bytes - free) / (bytes > 0 ? 1 : Sharers));
    }

    /// <param name="data">The size of the replica's keys and values, and whether it has served.</param>
    public Account Open(Func<(long Bytes, bool HasServed)> data)
    {
        var account = new Account(this, data);
        _claims[account] = (0, static () => 0);
        return account;
    }

    private (long Free, long Needed, long Total) Measure()
    {
        var volume = new Volume(settings.Data);
        var (free, total) = (volume.AvailableFreeSpace + History.Bytes, volume.TotalSize);
        // A replica needs up to two reserves by itself. The fourth keeps the state from flapping.
        var needed = Sharers * (Volatile.Read(ref _forCheckpoints) + (_isShort ? 4 : 3) * DiskQuota.ReserveOf(total));
        if (free < needed + Math.Clamp(total / 8, 32 * MiB, 1024 * MiB))
        {
            needed -= Sharers * WrittenSinceClaims();
            // A checkpoint may have released its write-ahead log meanwhile, which its claim then includes again.
            free = Math.Max(free, volume.AvailableFreeSpace + History.Bytes);
        }

        Free = Math.Max(0, free + kept.Bytes - needed) / Sharers;
        return (free, needed, total);
    }

    // A checkpoint that is being written would otherwise count twice, and one that has ended since its claim not at
    // all. Only the few largest replicas are measured again.
    private long WrittenSinceClaims()
    {
        var least = Volatile.Read(ref _forCheckpoints) / 16;
        return _claims.Where(claim => Math.Max(claim.Value.Bytes, claim.Key.FileBytes) > least)
            .Sum(claim => claim.Value.Bytes - claim.Value.Measure());
    }

    private VolumeShare? Share()
    {
        MakeRoom(0);
        var ((free, needed, _), isShared) = (Measure(), _claims.Count > 1);
        var isShort = isShared && free < needed;
        // What a replica has added between its last claim and the shortage is not growth.
        if (isShort && !_isShort)
            foreach (var account in _claims.Keys) account.Growth(isShort: false);
        _isShort = isShort;
        _warning.Update(isShared ? Used : 0, Used + Free);
        return isShared || kept.Bytes > 0
            ? new VolumeShare(isShort ? needed : 0, kept.Bytes, (free - needed) / Sharers)
            : null;
    }

    /// <summary>The part of one replica, which makes one claim at a time, and none after it has stopped.</summary>
    public sealed class Account(NodeDisk node, Func<(long Bytes, bool HasServed)> data) : ISharedVolume
    {
        private readonly Baseline _baseline = new();
        private long _used, _forCheckpoint;

        /// <inheritdoc/>
        public int Sharers => node.Sharers;

        public long Claimed => Volatile.Read(ref _forCheckpoint);

        public long FileBytes { get; private set; }

        /// <inheritdoc/>
        public VolumeShare? Claim(long used, Func<long> forCheckpoint, long fileBytes = 0)
        {
            FileBytes = fileBytes;
            Set(used, forCheckpoint());
            node._claims[this] = (_forCheckpoint, forCheckpoint);
            var share = node.Share();
            var growth = Growth(isShort: share?.Floor > 0);
            return share is null || growth > ToleratedGrowth ? share : share with { Floor = 0 };
        }

        /// <summary>What the replica has added since its node ran short. Any thread may ask.</summary>
        public long Growth(bool isShort)
        {
            var (bytes, hasServed) = data();
            lock (_baseline) return bytes - _baseline.Update(bytes, isShort, hasServed);
        }

        public void Close()
        {
            Set(0, 0);
            node._claims.TryRemove(this, out _);
        }

        private void Set(long used, long forCheckpoint)
        {
            Interlocked.Add(ref node._used, used - _used);
            Interlocked.Add(ref node._forCheckpoints, forCheckpoint - _forCheckpoint);
            (_used, _forCheckpoint) = (used, forCheckpoint);
        }
    }
}
