using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Network;

/// <summary>
/// Admits connections to the places of a port. A connection is silent until it has sent its first request.
/// The oldest silent one gives way to a new one, so that silent connections cannot lock out others. Thread-safe.
/// </summary>
/// <param name="maxConnections">The number of places.</param>
/// <param name="memory">Counts the connections. While it has nothing free, the port is full.</param>
/// <param name="spared">So many are admitted even then.</param>
internal sealed class PortConnections(
    int maxConnections, ByteBudget? memory = null, int spared = PortConnections.ForOperators)
{
    /// <summary>A port admits so many connections although the others have taken the node's memory.</summary>
    public const int ForOperators = 16;

    // What a connection takes, with TLS.
    private const int ConnectionBytes = 48 * 1024;

    private readonly int _maxSilent = Math.Min(FileDescriptorBudget.OfProcess.Silent, maxConnections / 4);
    private readonly ByteBudget? _memory = memory;
    private readonly Lock _gate = new();
    private readonly HashSet<Place> _open = [];
    private readonly LinkedList<Place> _silent = new();
    private readonly ConnectionShares _shares = new();

    private int FreeOrSilent => maxConnections - _open.Count + _silent.Count;

    /// <summary>Returns the place of a new connection; null if the port is full and none is silent.</summary>
    /// <param name="close">Closes the connection when it must give way.</param>
    /// <param name="freeDescriptors">The file descriptors that are left for clients.</param>
    public Place? TryAdd(Action close, long freeDescriptors = long.MaxValue)
    {
        lock (_gate)
        {
            var isFull = _open.Count >= maxConnections || _open.Count >= spared && _memory?.Free <= 0;
            if (isFull && !CloseOldestSilent()) return null;
            // They belong to no key space yet, and like one they leave half of the descriptors to other ports.
            if (_silent.Count > Math.Max(_maxSilent, freeDescriptors)) CloseOldestSilent();
            return new Place(this, close, freeDescriptors);
        }
    }

    /// <summary>Returns false if no connection is silent.</summary>
    public bool CloseOldestSilent()
    {
        lock (_gate)
        {
            if (_silent.First?.Value is not { } oldest) return false;
            oldest.GiveWay();
            return true;
        }
    }

    /// <summary>One connection. It is disposed when the connection and all its requests have ended.</summary>
    internal sealed class Place : IDisposable
    {
        private readonly PortConnections _port;
        private readonly Action _close;
        private readonly long _freeDescriptors;
        private readonly LinkedListNode<Place> _silence;
        private volatile string? _space;

        // Called under the port's lock.
        internal Place(PortConnections port, Action close, long freeDescriptors)
        {
            (_port, _close, _freeDescriptors, _silence) = (port, close, freeDescriptors, port._silent.AddLast(this));
            port._open.Add(this);
            port._memory?.Add(ConnectionBytes);
        }

        /// <summary>Notes that the connection has sent a request.</summary>
        public void EndSilence()
        {
            if (_silence.List is null) return;
            lock (_port._gate) _silence.List?.Remove(_silence);
        }

        /// <summary>Frees the place. Returns false if the connection has left or given way before.</summary>
        public bool Leave()
        {
            lock (_port._gate)
            {
                EndSilence();
                if (!_port._open.Remove(this)) return false;
                _port._memory?.Return(ConnectionBytes);
                return true;
            }
        }

        /// <summary>While too many connections are silent, closes the oldest of them, up to this one.</summary>
        public void CloseExcessSilent()
        {
            lock (_port._gate)
            {
                while (_silence.List is not null && _port._silent.Count > _port._maxSilent) _port.CloseOldestSilent();
            }
        }

        /// <summary>Counts the connection for the first key space that it is used for. Returns false if the space has
        /// used up its share.</summary>
        /// <param name="space">The space's name.</param>
        /// <param name="limit">The most connections that it may have on the port.</param>
        /// <param name="isOwnPort">Whether it need leave nothing of the port to others.</param>
        public bool TryClaim(string space, int limit, bool isOwnPort = false)
        {
            if (_space is not null) return true;
            lock (_port._gate)
            {
                if (_space is not null) return true;
                if (!_port._shares.Admits(space, isOwnPort ? limit : Math.Min(limit, _port.FreeOrSilent))
                    || !ConnectionShares.OfProcess.Admits(space, _freeDescriptors))
                    return false;
                _port._shares.Add(space);
                ConnectionShares.OfProcess.Add(space);
                _space = space;
                return true;
            }
        }

        public void Dispose()
        {
            Leave();
            if (_space is not { } space) return;
            _port._shares.Remove(space);
            ConnectionShares.OfProcess.Remove(space);
        }

        internal void GiveWay()
        {
            Leave();
            _close();
        }
    }
}
