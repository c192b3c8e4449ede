using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;

namespace RecoverKV.Server.Web;

/// <summary>Binds an address at once, so that a conflict stops the node's start, but listens only later. A proxy
/// skips a port that refuses connections, and waits at one that is open and silent.</summary>
internal sealed class ReservedListener : IConnectionListener
{
    private readonly TaskCompletionSource _unbound = new();
    private readonly Socket _socket;
    private readonly Task<IConnectionListener?> _listener;

    /// <exception cref="AddressInUseException">Another socket has the address.</exception>
    public ReservedListener(
        EndPoint endpoint, Func<EndPoint, Socket> bind, Task opening,
        Func<Socket, IConnectionListenerFactory> transport)
    {
        try
        {
            (EndPoint, _socket) = (endpoint, bind(endpoint));
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.AddressAlreadyInUse)
        {
            throw new AddressInUseException(e.Message, e);
        }

        AllowReuse(false);
        _listener = ListenAsync(opening, transport(_socket));
    }

    /// <inheritdoc/>
    public EndPoint EndPoint { get; }

    /// <inheritdoc/>
    public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default) =>
        await _listener is { } listener ? await listener.AcceptAsync(cancellationToken) : null;

    /// <inheritdoc/>
    public async ValueTask UnbindAsync(CancellationToken cancellationToken = default)
    {
        _unbound.TrySetResult();
        if (await _listener is { } listener) await listener.UnbindAsync(cancellationToken);
        _socket.Dispose();
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await UnbindAsync();
        if (await _listener is { } listener) await listener.DisposeAsync();
    }

    private async Task<IConnectionListener?> ListenAsync(Task opening, IConnectionListenerFactory transport)
    {
        if (await Task.WhenAny(opening, _unbound.Task) != opening) return null;
        AllowReuse(true);
        return await transport.BindAsync(EndPoint);
    }

    // .NET sets SO_REUSEADDR, with which Linux lets others take an address that nobody listens on. Listening needs the
    // option again, for the connections that an earlier process has left in TIME_WAIT.
    private void AllowReuse(bool isAllowed)
    {
        const int socketLevel = 1, reuseAddress = 2;
        if (OperatingSystem.IsLinux())
            _socket.SetRawSocketOption(socketLevel, reuseAddress, BitConverter.GetBytes(isAllowed ? 1 : 0));
    }
}
