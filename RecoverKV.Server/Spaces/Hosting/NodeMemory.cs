using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Hosting;

/// <summary>Counts the memory that a node's spaces really use, because their quotas may add up to more than it has.
/// Once it is used up, each space is held to about its present size. Thread-safe: the replicas report at every tick,
/// which messages would make too costly.</summary>
internal sealed class NodeMemory(NodeSettings settings, Action<LoggedEvent> log)
{
    private const long MiB = 1024 * 1024, MinDefaultQuota = 16 * MiB;

    private readonly UsageWarning _warning = new("memory", log);
    private readonly bool _countsDefault = settings.HasAutoQuota;
    private long _used;
    private int _replicas;

    /// <summary>What the spaces share. A default space with a configured quota has that to itself.</summary>
    public long Limit { get; } =
        Math.Max(0, settings.Memory.Quota - (settings.HasAutoQuota ? 0 : settings.Quota.Memory));

    /// <summary>Their keys and values, and the overhead of each replica.</summary>
    public long Used => Volatile.Read(ref _used) + Replicas * SpaceRecord.Overhead;

    public long Free => Math.Max(0, Limit - Used);

    private int Replicas => Volatile.Read(ref _replicas);

    // A put is admitted as if its key were new, so a space needs this to overwrite its values.
    private long Slack => Math.Clamp(Limit / 8 / (Replicas + 1), MiB / 4, 2 * MiB);

    /// <summary>What key spaces may reserve. With an automatic quota, the default space keeps twice what it uses. The
    /// overhead of the replicas is not overbooked.</summary>
    public long Capacity(long defaultBytes, int replicas)
    {
        var real = Math.Max(0, Limit - (_countsDefault ? Math.Max(MinDefaultQuota, 2 * defaultBytes) : 0));
        return real + (long)((settings.Pool.MemoryFactor - 1) * Math.Max(0, real - replicas * SpaceRecord.Overhead));
    }

    /// <summary>The automatic quota of the default space: what the node's other spaces leave. If repairs have
    /// reserved everything, only the real memory bounds it.</summary>
    public long DefaultQuotaBeside(IEnumerable<SpaceRecord> spaces)
    {
        var left = settings.Quota.Memory - spaces.Sum(space =>
            SpaceRecord.Overhead + (long)((space.Cost - SpaceRecord.Overhead) / settings.Pool.MemoryFactor));
        return left < 0 ? settings.Quota.Memory : Math.Max(MinDefaultQuota, left);
    }

    public Account Open()
    {
        Interlocked.Increment(ref _replicas);
        return new Account(this);
    }

    public Account OpenDefault() => new DefaultAccount(this);

    /// <summary>The part of one replica. Only its actor updates it, and it is closed after that has stopped.</summary>
    public class Account(NodeMemory node)
    {
        private readonly Baseline _baseline = new();

        public long Bytes { get; private set; }

        protected virtual bool IsCounted => true;

        /// <summary>Returns the replica's quota, and as much of it as the node has memory for. The latter is null if
        /// it shares no memory.</summary>
        public (long Quota, long? Allowed) Update(long bytes, long quota, bool hasServed)
        {
            var growth = bytes - Bytes;
            Bytes = bytes;
            if (!IsCounted) return (quota, null);
            Interlocked.Add(ref node._used, growth);
            var (free, isShared) = (node.Free, node.Replicas > 0);
            var baseline = _baseline.Update(bytes, isShort: free == 0, hasServed);
            node._warning.Update(isShared ? node.Used : 0, node.Limit);
            if (!isShared) return (quota, null);
            quota = Adjust(quota, hasServed);
            if (baseline + free >= quota) return (quota, quota);
            // Rounded down, so that small writes of other spaces seldom change the status of an idle one. The slack
            // covers the rest, so a fast writer is not refused before the next update while memory is free.
            var slack = node.Slack;
            return (quota, Math.Min(quota, baseline + free - free % (slack / 2) + slack));
        }

        public virtual void Close()
        {
            Interlocked.Add(ref node._used, -Bytes);
            Interlocked.Decrement(ref node._replicas);
            node._warning.Update(node.Used, node.Limit);
        }

        protected virtual long Adjust(long quota, bool hasServed) => quota;
    }

    // It has no overhead, and lasts as long as the node.
    private sealed class DefaultAccount(NodeMemory node) : Account(node)
    {
        private (long Given, long Effective, bool HasServed) _quota;

        protected override bool IsCounted { get; } = node._countsDefault;

        public override void Close()
        {
        }

        // A repair may reserve memory that the default space uses already, which must not make that space full.
        protected override long Adjust(long quota, bool hasServed)
        {
            if (quota != _quota.Given || !_quota.HasServed)
                _quota = (quota, Bytes > quota ? Bytes + MinDefaultQuota : quota, hasServed);
            return _quota.Effective;
        }
    }
}
