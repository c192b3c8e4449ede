using Grpc.Core;
using RecoverKV.Actors.Monitoring;

namespace RecoverKV.Server.Web;

/// <summary>gRPC statuses as the metrics count them.</summary>
internal static class GrpcResults
{
    /// <summary>The result of a call that ended with this code.</summary>
    /// <param name="code">The code.</param>
    /// <param name="isFull">Whether the cause is a quota, which has the same code as too many requests.</param>
    public static RequestResult Of(StatusCode code, bool isFull) => code switch
    {
        StatusCode.OK => RequestResult.Ok,
        StatusCode.Cancelled => RequestResult.Canceled,
        StatusCode.ResourceExhausted => isFull ? RequestResult.Full : RequestResult.Busy,
        StatusCode.Unavailable or StatusCode.DeadlineExceeded or StatusCode.Internal or StatusCode.Unknown =>
            RequestResult.Unavailable,
        _ => RequestResult.Rejected,
    };
}
