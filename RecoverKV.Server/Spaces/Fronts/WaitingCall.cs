using Microsoft.AspNetCore.Http;
using RecoverKV.Server.Etcd;

namespace RecoverKV.Server.Spaces.Fronts;

/// <summary>A gRPC call that waits for a lock or an election. It may outlast its replica, and etcd's clients do not
/// repeat it, so the node that accepted it does.</summary>
internal static class WaitingCall
{
    /// <summary>Returns the request as a stream that can be read again; null for any other call.</summary>
    public static Stream? Keep(HttpContext http)
    {
        if (http.Request.Path.Value is not ("/v3lockpb.Lock/Lock" or "/v3electionpb.Election/Campaign")) return null;
        // In memory: the replica stops reading at its limit for a request.
        http.Request.EnableBuffering(bufferThreshold: int.MaxValue);
        return http.Request.Body;
    }

    /// <summary>If the call has failed because its replica has left, makes it ready to be served again.</summary>
    public static bool TryReset(HttpContext http, Stream request)
    {
        var message = Uri.UnescapeDataString(http.Response.Headers.GrpcMessage.ToString());
        if (http.Response.HasStarted || message != EtcdErrors.Stopped.Status.Detail) return false;
        http.Response.Clear();
        request.Position = 0;
        // Another stream object gives the request a new reader.
        http.Request.Body = new BufferedStream(request);
        return true;
    }
}
