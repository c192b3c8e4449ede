using RecoverKV.Actors.Accounting;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Network;

namespace RecoverKV.Server.Web;

/// <summary>What all calls of one client connection hold of a <see cref="CallBudget"/> and of the replica's tables. The
/// replica cannot count this, because it sees each watch stream, and each user of a front, as one client.
/// Thread-safe.</summary>
/// <remarks>It exists only while the connection has calls, so its parts are created at their first use.</remarks>
internal sealed class ClientShare(string connection, MemoryBudget memory)
{
    // About a third of those that the sequencer's node holds for one user of this node's fronts.
    private const int MaxLeaseRequests = 2048;

    public string Connection => connection;

    /// <summary>Guarded by the lock of the budget.</summary>
    public int Calls { get; set; }

    /// <summary>Its part of <see cref="CallBudget.Requests"/>.</summary>
    public ByteBudget Requests => field ?? Publish(ref field, new(Share.Of(memory.Cap(Use.Requests))));

    /// <summary>Its part of <see cref="CallBudget.Backlog"/>: three quarters, and more for small requests.</summary>
    public ByteBudget Backlog => field ?? Publish(ref field, new(Share.Of(memory.Cap(Use.Backlog)) / 7 * 8));

    /// <summary>Limits its keep-alives and other requests about client leases that are in flight.</summary>
    public SemaphoreSlim LeaseRequests => field ?? Publish(ref field, new(MaxLeaseRequests));

    private Share Watches => field ?? Publish(ref field, new());

    /// <summary>Counts a watch that takes this much memory besides its range; false if the share is used up.</summary>
    public bool TryAddWatch(KeyRange range, int overhead)
    {
        lock (Watches)
        {
            if (WatchTable.IsUsedUp(Watches, range, memory.Cap(Use.Watches))) return false;
            WatchTable.Charge(Watches, range, overhead, 1);
            return true;
        }
    }

    public void RemoveWatch(KeyRange range, int overhead)
    {
        lock (Watches) WatchTable.Charge(Watches, range, overhead, -1);
    }

    private static T Publish<T>(ref T? location, T created) where T : class =>
        Interlocked.CompareExchange(ref location, created, null) ?? created;
}
