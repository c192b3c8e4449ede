using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace RecoverKV.Server.Web;

/// <summary>Begins and ends HTTP/2 connections so that a client with several endpoints loses no call when this node
/// starts or stops.</summary>
internal static class BalancedConnections
{
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(50), Linger = TimeSpan.FromSeconds(1);

    public static async Task RunAsync(
        ConnectionContext connection, ConnectionDelegate next, WebPort port, CancellationToken stopping)
    {
        var negotiated = connection.Features.Get<ITlsApplicationProtocolFeature>()?.ApplicationProtocol ?? default;
        var isHttp2 = port.Protocols == HttpProtocols.Http2 || negotiated.Span.SequenceEqual("h2"u8);
        var closed = connection.ConnectionClosed;
        // A client does not use the connection before it has the server's settings.
        while (isHttp2 && port.HoldsConnections() && !closed.IsCancellationRequested) await Task.Delay(Poll, stopping);
        await next(connection);
        // GOAWAY tells a client which calls it may send elsewhere. A reset for its last bytes could overtake that.
        if (isHttp2 && stopping.IsCancellationRequested) await Task.Delay(Linger, closed);
    }
}
