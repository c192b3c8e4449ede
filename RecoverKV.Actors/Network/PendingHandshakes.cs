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
    private readonly PortConnections _waiting = new(maxWaiting);
    private volatile bool _isClosed;

    /// <summary>What a connection comes to by what is said over it; default if nothing in time, or by a failure. Then
    /// it is closed.</summary>
    /// <param name="connection">Just accepted.</param>
    /// <param name="talk">What is said: it is cancelled when its time is over.</param>
    /// <param name="crowdedOut">Called if another must make place for it.</param>
    internal async Task<T?> ListenAsync<T>(Socket connection, Func<CancellationToken, Task<T?>> talk, Action crowdedOut)
        where T : class
    {
        // All are silent until they leave, so there is always a place.
        var place = _waiting.TryAdd(GiveWay)!;
        T? said = null;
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
            if (!place.Leave()) said = null;
            if (said is null) connection.Dispose();
        }

        return said;

        void GiveWay()
        {
            connection.Dispose();
            if (!_isClosed) crowdedOut();
        }
    }

    /// <summary>Closes them all.</summary>
    internal void Close()
    {
        _isClosed = true;
        while (_waiting.CloseOldestSilent()) continue;
    }
}
