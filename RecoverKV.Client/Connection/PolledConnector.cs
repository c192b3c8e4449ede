using System.Net;
using System.Net.Sockets;
using RecoverKV.Client.Network;
using RecoverKV.Client.Threading;

namespace RecoverKV.Client.Connection;

/// <summary>Resolves the name of a node and opens a TCP connection to it, without the thread pool.</summary>
internal static class PolledConnector
{
    // What waits in the system's buffers delays what is written later.
    private const int Buffer = 256 * 1024;

    /// <summary>Connects to the first address of the node that accepts.</summary>
    /// <exception cref="SocketException">The name could not be resolved, or no address accepted.</exception>
    internal static async Task<PolledStream> ConnectAsync(
        ContactPoint node, EventLoop loop, CancellationToken cancellation)
    {
        var addresses = await NameResolver.System.ResolveAsync(node.Host, loop, cancellation).ConfigureAwait(false);
        return await ConnectAsync(addresses, node.Port, Configure, loop, cancellation).ConfigureAwait(false);
    }

    /// <summary>Connects to the first of these addresses that accepts.</summary>
    internal static Task<PolledStream> ConnectAsync(
        IPAddress[] addresses, int port, Action<Socket> configure, EventLoop loop, CancellationToken cancellation) =>
        TcpConnector.RaceAsync(
            addresses, (address, end) => AttemptAsync(address, port, configure, loop, end), loop.DelayAsync,
            cancellation);

    private static void Configure(Socket socket)
    {
        (socket.SendBufferSize, socket.ReceiveBufferSize, socket.NoDelay) = (Buffer, Buffer, true);
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
    }

    private static async Task<PolledStream> AttemptAsync(
        IPAddress address, int port, Action<Socket> configure, EventLoop loop, CancellationToken cancellation)
    {
        var endpoint = new IPEndPoint(address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address, port);
        var socket = new Socket(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        var stream = new PolledStream(socket, loop);
        try
        {
            configure(socket);
            await stream.ConnectAsync(endpoint, cancellation).ConfigureAwait(false);
            return stream;
        }
        catch
        {
            await stream.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }
}
