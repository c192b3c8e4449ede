using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using RecoverKV.Client.Network;

namespace RecoverKV.Specs.Network;

public sealed class FrameLinkSpec
{
    private const int BodyBytes = 200_000;

    [Fact]
    public async Task An_idle_connection_does_not_keep_its_last_frame_alive()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var peer = new TcpClient();
        await peer.ConnectAsync((IPEndPoint)listener.LocalEndpoint);
        using var socket = await listener.AcceptSocketAsync();
        using var incoming = new FrameReader(BodyBytes);
        var link = new FrameLink(socket, new NetworkStream(socket), new Strand(), incoming);

        var body = Send(link);
        await peer.GetStream().ReadExactlyAsync(new byte[Frame.Header + BodyBytes]);

        // The bytes may arrive before the write has returned.
        for (var i = 0; i < 50 && body.IsAlive; i++, await Task.Delay(10 * i)) GC.Collect();
        Assert.False(body.IsAlive);
        link.Close();
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static WeakReference Send(FrameLink link)
    {
        var body = new byte[BodyBytes];
        Assert.True(link.Write([], body));
        return new WeakReference(body);
    }
}
