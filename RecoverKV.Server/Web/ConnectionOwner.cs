using RecoverKV.Actors.Network;

namespace RecoverKV.Server.Web;

/// <summary>A feature of each connection, which counts it for the first key space that it is used for.
/// Thread-safe.</summary>
/// <param name="port">The shares of its port.</param>
/// <param name="freeOnPort">How many more connections the port takes now.</param>
/// <param name="freeDescriptors">The file descriptors that were left when it was accepted.</param>
internal sealed class ConnectionOwner(ConnectionShares port, Func<int> freeOnPort, long freeDescriptors) : IDisposable
{
    private volatile string? _space;

    /// <summary>Returns false if the space has used up its share.</summary>
    /// <param name="space">The space's name.</param>
    /// <param name="limit">The most connections that it may have on the port.</param>
    /// <param name="isOwnPort">Whether it need leave nothing of the port to others.</param>
    public bool TryClaim(string space, int limit, bool isOwnPort = false)
    {
        if (_space is not null) return true;
        var free = isOwnPort ? limit : Math.Min(limit, freeOnPort());
        lock (port)
        {
            if (_space is not null) return true;
            if (!port.Admits(space, free) || !ConnectionShares.OfProcess.Admits(space, freeDescriptors)) return false;
            port.Add(space);
            ConnectionShares.OfProcess.Add(space);
            _space = space;
            return true;
        }
    }

    /// <summary>The connection and all its requests have ended.</summary>
    public void Dispose()
    {
        if (_space is not { } space) return;
        port.Remove(space);
        ConnectionShares.OfProcess.Remove(space);
    }
}
