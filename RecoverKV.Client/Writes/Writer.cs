using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Writes;

/// <summary>R9: the session of one principal, and its writes that have no number yet. A forwarder has a writer for each
/// principal, and any other client has one. Guarded by the lock of the <see cref="WritePipeline"/>.</summary>
/// <param name="principal">For whom a forwarder writes; null in other clients.</param>
internal sealed class Writer(Principal? principal)
{
    internal Principal? Principal => principal;

    /// <summary>New writes get their numbers from this session; null until it is open.</summary>
    internal SessionWindow? Session { get; set; }

    /// <summary>The request that opens the session, while it is in flight.</summary>
    internal PendingWrite? Opening { get; set; }

    /// <summary>When it last got a write.</summary>
    internal long UsedAt { get; set; }

    /// <summary>New calls, in their order.</summary>
    internal Queue<PendingWrite> Calls { get; } = new();

    /// <summary>Writes that had a number in a session that is gone. They are older than the new calls.</summary>
    internal PriorityQueue<PendingWrite, long> Returned { get; } = new();

    /// <summary>Whether it is among the writers that take turns.</summary>
    internal bool HasTurn { get; set; }

    /// <summary>The oldest write that waits; null if none does.</summary>
    internal PendingWrite? First => Returned.TryPeek(out var first, out _) || Calls.TryPeek(out first) ? first : null;
}
