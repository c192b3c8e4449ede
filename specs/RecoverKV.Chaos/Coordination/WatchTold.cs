namespace RecoverKV.Chaos.Coordination;

/// <summary>What a watch of all keys of the load told.</summary>
/// <param name="At">When, in nanoseconds of the machine's monotonic clock.</param>
/// <param name="Revision">In which revision the key changed.</param>
/// <param name="Key">The key; null: the watch ended as compacted, and goes on from this revision.</param>
/// <param name="Version">The key's version after it; 0: deleted.</param>
/// <param name="Uid">Of the put; 0: deleted, or reported by etcd's API.</param>
/// <param name="Value">The number that was put, 0 for none.</param>
/// <param name="IsLast">Whether nothing more of this revision follows.</param>
internal sealed record WatchTold(
    long At, long Revision, string? Key, long Version = 0, long Uid = 0, long Value = 0, bool IsLast = true);
