namespace RecoverKV.Actors.Accounting;

/// <summary>What a node uses memory for. <see cref="Configuration.MemoryBudget"/> has the floor and the cap of
/// each.</summary>
internal enum Use
{
    /// <summary>Keys, values, leases and users, as the quota counts them.</summary>
    Data,

    /// <summary>The key history. It is compacted to its floor, and may grow to its cap meanwhile.</summary>
    History,

    /// <summary>Sessions, and the results that they store for retries.</summary>
    Results,

    /// <summary>Committed entries that are kept for peers.</summary>
    Log,

    /// <summary>Writes that wait for a uid.</summary>
    WaitingWrites,

    /// <summary>Reads that wait for a commit.</summary>
    WaitingReads,

    /// <summary>Entries that a replica has received while it catches up, and cannot write or apply yet.</summary>
    CatchUp,

    /// <summary>Messages that wait to be sent to one peer.</summary>
    PeerLink,

    /// <summary>Requests that the HTTP ports are receiving or handling, with their copies. It and all that follow are
    /// buffers, which share the <see cref="BufferPool"/>.</summary>
    Requests,

    /// <summary>What has arrived of the requests that wait for that memory.</summary>
    Backlog,

    /// <summary>Responses that the HTTP ports are collecting or sending.</summary>
    Responses,

    /// <summary>Requests that the native and the actor port are receiving, or have yet to handle.</summary>
    NativeRequests,

    /// <summary>Responses that their clients have not read.</summary>
    NativeResponses,

    /// <summary>Watch events that wait in etcd's front.</summary>
    Events,

    /// <summary>The buffers and the indexes of etcd's snapshots.</summary>
    Snapshots,

    /// <summary>The bookkeeping of watches, in the replica and again in the fronts. It and all that follow last for as
    /// long as their clients want, so data cannot grow into their memory.</summary>
    Watches,

    /// <summary>The connections and calls of clients, with their buffers. No further one is admitted while nothing is
    /// free.</summary>
    Connections,
}
