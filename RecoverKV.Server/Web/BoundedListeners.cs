using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using RecoverKV.Actors.Network;
using RecoverKV.Client.Network;

namespace RecoverKV.Server.Web;

/// <summary>Accepts a connection only if the port has a place for it, and the process a file descriptor beside those
/// that are kept for files and nodes. Kestrel by itself accepts all connections first, and counts them later.</summary>
/// <param name="connections">The connections of the port.</param>
/// <param name="opening">See <see cref="WebPort.Opening"/>.</param>
/// <param name="failed">Gets the exception on which Kestrel silently stops accepting connections.</param>
/// <param name="memory">See <see cref="WebPort.Memory"/>.</param>
internal sealed class BoundedListeners(
    PortConnections connections, Task opening, Action<Exception> failed, ByteBudget? memory)
    : IConnectionListenerFactory
{
    private const int KeepAliveSeconds = 30;

    // What a connection receives before anybody reads it. The default is 1 MiB.
    private const int ReadBuffer = 64 * 1024;

    /// <inheritdoc/>
    public async ValueTask<IConnectionListener> BindAsync(
        EndPoint endpoint, CancellationToken cancellationToken = default) =>
        new Listener(
            opening.IsCompleted
                ? await TransportOf(Bind).BindAsync(endpoint, cancellationToken)
                : new ReservedListener(endpoint, Bind, opening, socket => TransportOf(_ => socket)),
            connections, failed);

    private SocketTransportFactory TransportOf(Func<EndPoint, Socket> bind)
    {
        var options = SocketBuffers.OptionsFor(memory);
        (options.CreateBoundListenSocket, options.MaxReadBufferSize) = (bind, ReadBuffer);
        // Saves two system calls per read, for 4 KiB per idle connection.
        options.WaitForDataBeforeAllocatingBuffer = false;
        return new(Options.Create(options), NullLoggerFactory.Instance);
    }

    // Accepted sockets inherit the keep-alive, which is that of etcd.
    private static Socket Bind(EndPoint endpoint)
    {
        var socket = SocketTransportOptions.CreateDefaultBoundListenSocket(endpoint);
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, KeepAliveSeconds);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, KeepAliveSeconds);
        return socket;
    }

    internal sealed class Listener(IConnectionListener inner, PortConnections connections, Action<Exception> failed)
        : IConnectionListener
    {
        public EndPoint EndPoint => inner.EndPoint;

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            try
            {
                return await AcceptWithinBoundsAsync(cancellationToken);
            }
            catch (Exception e)
            {
                failed(e);
                throw;
            }
        }

        private async ValueTask<ConnectionContext?> AcceptWithinBoundsAsync(CancellationToken cancellationToken)
        {
            var files = FileDescriptorBudget.OfProcess;
            while (await inner.AcceptAsync(cancellationToken) is { } connection)
            {
                var socket = connection.Features.GetRequiredFeature<IConnectionSocketFeature>().Socket;
                // Closing a silent connection frees a descriptor for the client's next attempt.
                if (!files.MayKeep(socket, isPeer: false))
                {
                    connections.CloseOldestSilent();
                }
                else if (connections.TryAdd(connection.Abort, files.FreeAfter(socket)) is { } place)
                {
                    connection.Features.Set(place);
                    return connection;
                }

                connection.Abort();
                await connection.DisposeAsync();
            }

            return null;
        }

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default) =>
            inner.UnbindAsync(cancellationToken);

        public ValueTask DisposeAsync() => inner.DisposeAsync();
    }
}
