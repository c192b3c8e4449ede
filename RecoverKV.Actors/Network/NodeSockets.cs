using System.Net;
using System.Net.Sockets;
using RecoverKV.Actors.Threading;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Network;

/// <summary>Sockets whose operations complete on the <see cref="NodeThreads"/>.</summary>
internal static class NodeSockets
{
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
