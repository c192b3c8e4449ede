namespace RecoverKV.Server.Web;

/// <summary>Notices when the live objects have grown to nearly all of the heap. A response that is being sent keeps
/// its values alive although they are overwritten meanwhile, which no budget counts. Not thread-safe.</summary>
internal sealed class HeapMonitor
{
    private readonly long _before = Live().Bytes;
    private int _collections = GC.CollectionCount(GC.MaxGeneration);

    /// <summary>Whether a full collection since the last call has found it so.</summary>
    public bool IsExhausted()
    {
        var collections = GC.CollectionCount(GC.MaxGeneration);
        if (collections == _collections) return false;
        _collections = collections;
        var (live, limit) = Live();
        return live > limit / 5 * 4 && live > _before;
    }

    private static (long Bytes, long Limit) Live()
    {
        var (blocking, background) = (GC.GetGCMemoryInfo(GCKind.FullBlocking), GC.GetGCMemoryInfo(GCKind.Background));
        var latest = blocking.Index > background.Index ? blocking : background;
        return (latest.PromotedBytes, latest.TotalAvailableMemoryBytes);
    }
}
