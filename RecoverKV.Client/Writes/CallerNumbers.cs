using RecoverKV.Client.Threading;

namespace RecoverKV.Client.Writes;

/// <summary>A session and a number that the caller of a write chose, so that it can retry through any client.</summary>
/// <param name="Cluster">The cluster that opened the session.</param>
/// <param name="Session">The id of the session, or 0 for the request that opens one.</param>
/// <param name="Number">The number within the session, or a random one for the request that opens a session.</param>
internal readonly record struct CallerNumber(Guid Cluster, long Session, long Number);

// R9 for writes that their callers number. They share the queue, the batches and the retries with all other writes, but
// never move to another session.
internal sealed partial class WritePipeline
{
    private readonly Dictionary<(long Session, long Number), PendingWrite> _callerNumbered = [];

    /// <summary>Registers a write that is about to be sent. Returns false if it must not be sent.</summary>
    private bool TryOpen(PendingWrite write, CallerNumber own)
    {
        // In another cluster, the same session id belongs to somebody else.
        if (own.Session != 0 && own.Cluster != _map.Table!.View.Cluster)
        {
            write.Fail(WriteFailures.OtherCluster());
            return false;
        }

        if (_callerNumbered.TryAdd((own.Session, own.Number), write)) return true;
        // A copy is in flight already, and its response answers both.
        var first = _callerNumbered[(own.Session, own.Number)].Task;
        first.OnCompleted(() => write.TrySetFromTask(first));
        return false;
    }
}
