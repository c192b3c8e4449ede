using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using RecoverKV.Server.Etcd;
using RecoverKV.Server.Store;

namespace RecoverKV.Server.Spaces.Fronts;

/// <summary>A gRPC call that waits for a lock or an election. It may outlast its replica, and etcd's clients do not
/// repeat it, so the node that accepted it does.</summary>
internal static class WaitingCall
{
    /// <summary>Returns the request as a stream that can be read again; null for any other call.</summary>
    public static Stream? Keep(HttpContext http)
    {
        if (!Is(http)) return null;
        // In memory: the replica stops reading at its limit for a request.
        http.Request.EnableBuffering(bufferThreshold: int.MaxValue);
        return http.Request.Body;
    }

    /// <summary>If the call has failed because its replica has left, makes it ready to be served again.</summary>
    public static bool TryReset(HttpContext http, Stream request)
    {
        if (!WasStopped(http)) return false;
        http.Response.Clear();
        request.Position = 0;
        // Another stream object gives the request a new reader.
        http.Request.Body = new BufferedStream(request);
        return true;
    }

    /// <summary>Wraps the handler of a port. A node that stops ends these calls in such a way that their clients
    /// repeat them at another endpoint.</summary>
    public static RequestDelegate ElsewhereWhenDraining(NodeStore node, RequestDelegate serve)
    {
        return http => Is(http) ? ServeAsync(http) : serve(http);

        async Task ServeAsync(HttpContext http)
        {
            const int refusedStream = 7;
            await serve(http);
            if (!node.IsDraining || !(WasStopped(http) || EndedWith(http, NodeStore.ShuttingDown))) return;
            // gRPC repeats a refused stream only once. etcd's Go client repeats any call that fails with this text.
            if (http.Request.Headers.ContainsKey("client-api-version"))
                http.Response.Headers.GrpcMessage = Uri.EscapeDataString("there is no connection available");
            else http.Features.Get<IHttpResetFeature>()?.Reset(refusedStream);
        }
    }

    public static bool Is(HttpContext http) =>
        http.Request.Path.Value is "/v3lockpb.Lock/Lock" or "/v3electionpb.Election/Campaign";

    private static bool WasStopped(HttpContext http) => EndedWith(http, EtcdErrors.Stopped.Status.Detail);

    private static bool EndedWith(HttpContext http, string message) =>
        !http.Response.HasStarted && Uri.UnescapeDataString(http.Response.Headers.GrpcMessage.ToString()) == message;
}
