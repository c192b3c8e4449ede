using System.Net.Sockets;
using RecoverKV.Actors.Threading;

namespace RecoverKV.Actors.Network;

/// <summary>
/// Accepted connections that have not sent their handshake yet. Each has a few seconds to do so. When too many are
/// waiting, the oldest is closed, so that silent connections cannot keep others out. Thread-safe.
/// </summary>
/// <param name="maxWaiting">The maximum number of waiting connections.</param>
/// <param name="timeout">How long a connection may stay silent.</param>
/// <param name="delays">Extends that time while peers are slow.</param>
internal sealed class PendingHandshakes(int maxWaiting, TimeSpan timeout, ConnectDelays? delays = null)
{
    private readonly Lock _gate = new();
    private readonly LinkedList<Socket> _waiting = new();

    /// <summary>What a connection comes to by what is said over it; default if nothing in time, or by a failure. Then
    /// it is closed.</summary>
    /// <param name="connection">Just accepted.</param>
    /// <param name="talk">What is said: it is cancelled when its time is over.</param>
    /// <param name="crowdedOut">Called if another must make place for it.</param>
    internal async Task<T?> ListenAsync<T>(Socket connection, Func<CancellationToken, Task<T?>> talk, Action crowdedOut)
        where T : class
    {
        var place = Enter(connection, crowdedOut);
        T? said = null;
        var stays = false;
        try
        {
            using var limit = new CancellationTokenSource(timeout + (delays?.Longest ?? default), NodeThreads.Time);
            said = await talk(limit.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or SocketException or ObjectDisposedException
            or OperationCanceledException or InvalidDataException)
        {
            // It broke, was silent for too long, had to make place, or sends no frames.
        }

        finally
        {
            stays = Leave(place);
            if (said is null || !stays) connection.Dispose();
        }

        return stays ? said : null;
    }

    /// <summary>Closes them all.</summary>
    internal void Close()
    {
        lock (_gate)
        {
            foreach (var socket in _waiting) socket.Dispose();
        }
    }

    private LinkedListNode<Socket> Enter(Socket connection, Action crowdedOut)
    {
        Socket? oldest = null;
        LinkedListNode<Socket> place;
        lock (_gate)
        {
            if (_waiting.Count >= maxWaiting)
            {
                oldest = _waiting.First!.Value;
                _waiting.RemoveFirst();
            }

            place = _waiting.AddLast(connection);
        }

        if (oldest is null) return place;
        oldest.Dispose();
        crowdedOut();
        return place;
    }

    /// <summary>Whether it had not made place before.</summary>
    private bool Leave(LinkedListNode<Socket> place)
    {
        lock (_gate)
        {
            if (place.List is null) return false;
            _waiting.Remove(place);
            return true;
        }
    }
}
