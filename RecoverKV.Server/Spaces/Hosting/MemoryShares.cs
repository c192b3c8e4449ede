using RecoverKV.Actors.Accounting;
using RecoverKV.Actors.Configuration;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Hosting;

/// <summary>What a node offers to the placement of key spaces. Their quotas may add up to more than it has, and its
/// <see cref="MemoryAccount"/> bounds what they really use.</summary>
internal sealed class MemoryShares(NodeSettings settings, MemoryAccount account)
{
    private const long MinDefaultQuota = 16 * 1024 * 1024;

    /// <summary>What key spaces may reserve. With an automatic quota, the default space keeps twice what it uses. The
    /// overhead of the replicas is not overbooked.</summary>
    public long Capacity(long defaultBytes, int replicas)
    {
        var kept = settings.HasAutoQuota ? Math.Max(MinDefaultQuota, 2 * defaultBytes) : 0;
        var real = Math.Max(0, account.SharedLimit - kept);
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
}
