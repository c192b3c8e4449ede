using System.Net;
using System.Net.Sockets;
using RecoverKV.Client.Network;

namespace RecoverKV.Chaos.Heap.Requests;

/// <summary>Clients that send frames as fast as the node reads them, without the limits of the client
/// libraries.</summary>
internal static class SocketFloods
{
    public const string Closed = "closed";

    /// <summary>The connection ends with a reset, so that the node does not go on reading what was sent.</summary>
    public static async Task<Stream> ConnectAsync(int port, CancellationToken end)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp)
        {
            NoDelay = true,
            LingerState = new(true, 0),
            ReceiveBufferSize = 64 * 1024,
            SendBufferSize = 64 * 1024,
        };
        try
        {
            await socket.ConnectAsync(IPAddress.Loopback, port, end);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    public static byte[] Framed(ReadOnlySpan<byte> frame) => [.. BitConverter.GetBytes(frame.Length), .. frame];

    /// <summary>Connects again whenever the node closes the connection.</summary>
    /// <param name="flood">The flood.</param>
    /// <param name="connection">The client's number.</param>
    /// <param name="port">The node's port.</param>
    /// <param name="beginAsync">Shakes hands, and returns what gives the frame of each request.</param>
    public static async Task CallAsync(
        Flood flood, int connection, int port, Func<Stream, FrameReader, Task<Func<int, byte[]>>> beginAsync)
    {
        for (; ; await Task.Delay(Flood.Pause, flood.End))
        {
            try
            {
                await using var stream = await ConnectAsync(port, flood.End);
                using var reader = new FrameReader(1 << 20);
                var frameOf = await beginAsync(stream, reader);
                flood.Count("connected");
                if (!Flood.IsSlow(connection)) _ = DiscardAsync(stream, flood.End);
                await SendAsync(stream, frameOf, flood.End);
            }
            catch (Exception e) when (e is IOException or SocketException)
            {
                flood.Count(Closed);
            }
        }
    }

    /// <summary>Sends a frame, and returns the next one from the node.</summary>
    public static async Task<byte[]> AskAsync(Stream stream, FrameReader reader, byte[] frame, CancellationToken end)
    {
        await Handshake.SendAsync(stream, frame, end);
        return await Handshake.ReceiveAsync(stream, reader, end) ?? throw new EndOfStreamException();
    }

    private static async Task DiscardAsync(Stream stream, CancellationToken end) =>
        await stream.CopyToAsync(Stream.Null, 16 * 1024, end).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private static async Task SendAsync(Stream stream, Func<int, byte[]> frameOf, CancellationToken end)
    {
        var output = new BufferedStream(stream, 16 * 1024);
        for (var message = 0; message < 4 * FloodPlan.Messages; message++)
            await output.WriteAsync(Framed(frameOf(message)), end);
        await output.FlushAsync(end);
        await Task.Delay(Timeout.Infinite, end);
    }
}
