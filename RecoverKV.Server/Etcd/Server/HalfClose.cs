using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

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

    /// <summary>Wraps the handler of a port that uses <see cref="RunAsync"/>, so that JSON locks and campaigns get no
    /// grace, whichever node serves them. A client that has gone would hold the lock until its lease expires.</summary>
    public static RequestDelegate ExceptForLocks(RequestDelegate serve) =>
        http => IsLock(http.Request.Path.Value.AsSpan().TrimEnd('/')) ? WithoutGraceAsync(http, serve) : serve(http);

    private static bool IsLock(ReadOnlySpan<char> path) =>
        path.EndsWith("/lock/lock", StringComparison.OrdinalIgnoreCase)
        || path.EndsWith("/election/campaign", StringComparison.OrdinalIgnoreCase);

    private static async Task WithoutGraceAsync(HttpContext http, RequestDelegate serve)
    {
        await using var ending = http.Features.GetRequiredFeature<HalfClose>().InputEnded.Register(http.Abort);
        await serve(http);
    }
}
