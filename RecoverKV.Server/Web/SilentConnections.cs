using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using RecoverKV.Actors.Network;

namespace RecoverKV.Server.Web;

/// <summary>
/// Counts the connections of a port, and keeps silent ones, which have not sent a request yet, from locking out others.
/// etcd's Go client connects to all its endpoints and may use only one, so a silent connection stays open unless there
/// are many, or the port is full. Thread-safe.
/// </summary>
/// <param name="maxConnections">The most connections of the port.</param>
internal sealed class SilentConnections(int maxConnections)
{
    /// <summary>The file descriptors of the process.</summary>
    public static readonly FileDescriptorBudget Files = FileDescriptorBudget.OfThisProcess();

    // Many clients may connect at the same moment. Each has this long for its first request.
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(10);

    private readonly int _maxSilent = Math.Min(Files.Silent, maxConnections / 4);
    private readonly Lock _gate = new();
    private readonly LinkedList<ConnectionContext> _silent = new();
    private readonly HashSet<ConnectionContext> _open = [];
    private readonly ConnectionShares _shares = new();

    /// <summary>Counts a new connection. On a full port it takes the place of the oldest silent one; false if there is
    /// none.</summary>
    public bool TryAdd(ConnectionContext connection, long freeDescriptors)
    {
        lock (_gate)
        {
            if (_open.Count >= maxConnections && !CloseOldest()) return false;
            // They belong to no key space yet, and like one they leave half of the descriptors to other ports.
            if (_silent.Count > Math.Max(_maxSilent, freeDescriptors)) CloseOldest();
            _open.Add(connection);
            connection.Features.Set(new ConnectionOwner(_shares, CountFree, freeDescriptors));
            connection.Features.Set(_silent.AddLast(connection));
            return true;
        }
    }

    /// <summary>Serves a connection that was added.</summary>
    public async Task RunAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        var entry = connection.Features.Get<LinkedListNode<ConnectionContext>>()!;
        using var owner = connection.Features.Get<ConnectionOwner>();
        try
        {
            await using var timer = new Timer(_ => CloseIfExcess(entry), null, Grace, Timeout.InfiniteTimeSpan);
            await next(connection);
        }
        finally
        {
            lock (_gate) Remove(entry);
        }
    }

    /// <summary>Notes that the connection of a request is not silent.</summary>
    public void Called(HttpContext http)
    {
        if (http.Features.Get<LinkedListNode<ConnectionContext>>() is not { List: not null } entry) return;
        lock (_gate) entry.List?.Remove(entry);
    }

    /// <summary>Closes the connection that has been silent for longest; false if there is none.</summary>
    public bool CloseOldest()
    {
        lock (_gate)
        {
            if (_silent.First is not { } oldest) return false;
            Remove(oldest);
            oldest.Value.Abort();
            return true;
        }
    }

    private int CountFree()
    {
        lock (_gate) return maxConnections - _open.Count + _silent.Count;
    }

    // Those before the entry have had their grace period too.
    private void CloseIfExcess(LinkedListNode<ConnectionContext> entry)
    {
        lock (_gate)
        {
            while (entry.List is not null && _silent.Count > _maxSilent) CloseOldest();
        }
    }

    private void Remove(LinkedListNode<ConnectionContext> entry)
    {
        entry.List?.Remove(entry);
        _open.Remove(entry.Value);
    }
}
