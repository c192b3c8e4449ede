using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;

namespace RecoverKV.Server.Etcd;

/// <summary>
/// Answers a client that has closed only its sending side, as <c>nc -N</c> and many TCP proxies do. Kestrel resets a
/// connection as soon as it learns that the input has ended, so it learns that a little later. HTTP/2 reads to the end
/// of the input by itself, and then closes gracefully.
/// </summary>
/// <param name="InputEnded">Cancelled when the client has closed its side.</param>
internal sealed record HalfClose(CancellationToken InputEnded)
{
    // Only a write shows whether the client still reads, so the request of one that has gone runs on for this long.
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(5);

    /// <summary>Serves a connection.</summary>
    public static async Task RunAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        using var closed = new CancellationTokenSource();
        await using var ending = connection.ConnectionClosed.Register(() => closed.CancelAfter(Grace));
        connection.Features.Set(new HalfClose(connection.ConnectionClosed));
        connection.ConnectionClosed = closed.Token;
        await next(connection);
    }

    /// <summary>Serves a request that must not go on for a client that may have gone.</summary>
    public static async Task WithoutGraceAsync(HttpContext http, RequestDelegate serve)
    {
        await using var ending = http.Features.Get<HalfClose>()!.InputEnded.Register(http.Abort);
        await serve(http);
    }
}
