namespace RecoverKV.Actors.Protocol.Reads;

/// <summary>Bounds the pages of keys, changes and leases that one input builds. They all exist until the host has sent
/// them, and a commit or a read index can release thousands of requests at once. Not thread-safe.</summary>
internal sealed class PageBudget
{
    /// <summary>A page of so many items is always built.</summary>
    public const int SmallPage = 64;

    private const long ItemBytes = 128, MinBytes = 4 << 20, MaxBytes = 64 << 20;

    private long _bytes;

    /// <summary>What the node has left for buffers.</summary>
    public long Free { get; set; } = MaxBytes;

    /// <summary>Whether a further large page must be refused. Its client asks again.</summary>
    public bool IsUsedUp => _bytes >= Math.Clamp(Free, MinBytes, MaxBytes);

    public void Add(int items) => AddBytes(ItemBytes * items);

    public void AddBytes(long bytes) => _bytes += bytes;

    /// <summary>Another input begins.</summary>
    public void Reset() => _bytes = 0;
}
