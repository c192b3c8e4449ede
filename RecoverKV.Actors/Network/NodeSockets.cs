using System.Net;
using System.Net.Sockets;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Threading;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Network;

/// <summary>Sockets whose operations complete on the <see cref="NodeThreads"/>.</summary>
internal static class NodeSockets
{
    private static readonly TimeSpan AcceptAgain = TimeSpan.FromMilliseconds(100);

    /// <summary>A stream that owns a connected socket.</summary>
    public static Stream StreamOf(Socket socket) =>
        NodeThreads.Loop is { } loop ? new PolledStream(socket, loop) : new NetworkStream(socket, ownsSocket: true);

    /// <summary>Connects to the first address that accepts. The stream owns the socket.</summary>
    /// <exception cref="SocketException">Every address failed.</exception>
    public static async Task<(Socket Socket, Stream Stream)> ConnectAsync(
        IPAddress[] addresses, int port, Action<Socket> configure, CancellationToken limit)
    {
        if (NodeThreads.Loop is { } loop)
        {
            var tcp = await PolledConnector.ConnectAsync(addresses, port, configure, loop, limit).ConfigureAwait(false);
            return (tcp.Socket, tcp);
        }

        var socket = await TcpConnector.ConnectAsync(addresses, port, configure, limit).ConfigureAwait(false);
        return (socket, StreamOf(socket));
    }

    /// <summary>Passes on the connections of a listener until that is disposed. Any other end is reported to
    /// <paramref name="failed"/>.</summary>
    public static async Task AcceptAllAsync(
        Func<Task<Socket>> accept, Action<Socket> serve, RateLimitedLog warnings, Action<Exception> failed)
    {
        var accepting = AcceptUntilDisposedAsync(accept, serve, warnings);
        await accepting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (accepting.Exception?.InnerException is { } cause) failed(cause);
    }

    private static async Task AcceptUntilDisposedAsync(
        Func<Task<Socket>> accept, Action<Socket> serve, RateLimitedLog warnings)
    {
        while (true)
        {
            try
            {
                serve(await accept().ConfigureAwait(false));
            }
            catch (Exception e) when (e is ObjectDisposedException
                or SocketException { SocketErrorCode: SocketError.OperationAborted })
            {
                return;
            }
            catch (SocketException e)
            {
                // Such as no file descriptors left: those who wait are accepted later.
                warnings.Add(LogEvents.AcceptFailed, $"Cannot accept connections: {e.Message}");
                await Task.Delay(AcceptAgain, NodeThreads.Time).ConfigureAwait(false);
            }
        }
    }

    /// <summary>The failure of a node that has lost one of its ports.</summary>
    /// <param name="port">What the port serves.</param>
    /// <param name="cause">What has ended it, if that is known.</param>
    public static NodeFailedException PortLost(string port, Exception? cause)
    {
        var message = $"{port} has stopped accepting connections; restart the node";
        return cause is null ? new(message) : new($"{message}. The cause: {cause.Message}", cause);
    }

    /// <summary>Owns a socket that listens.</summary>
    public sealed class Listener(Socket socket) : IDisposable
    {
        private readonly PolledStream? _polled = NodeThreads.Loop is { } loop ? new(socket, loop) : null;

        public Task<Socket> AcceptAsync() => _polled?.AcceptAsync() ?? socket.AcceptAsync();

        /// <summary>Frees the port before it returns.</summary>
        public void Dispose()
        {
            _polled?.Dispose();
            socket.Dispose();
        }
    }
}
