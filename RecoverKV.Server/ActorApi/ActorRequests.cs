using RecoverKV.Actors.Monitoring;
using RecoverKV.Client.Akka;

namespace RecoverKV.Server.ActorApi;

/// <summary>Measures the requests of the actor API.</summary>
internal sealed class ActorRequests(NodeMetrics metrics)
{
    /// <summary>The store actor has answered a request, or has begun a watch.</summary>
    public void Answered(StoreRequest request, StoreReply? reply, long arrived)
    {
        var requests = metrics.Requests(Front.Actor, KindOf(request));
        if (reply is null) requests.Count(RequestResult.Ok);
        else requests.Record(ResultOf(reply), arrived);
    }

    private static RequestKind KindOf(StoreRequest request) => request switch
    {
        Get => RequestKind.Read,
        GetRange => RequestKind.Scan,
        StoreWrite or OpenSession => RequestKind.Write,
        Watch => RequestKind.Watch,
        LeaseKeepAlive or LeaseTimeToLive => RequestKind.Lease,
        _ => RequestKind.Admin,
    };

    private static RequestResult ResultOf(StoreReply reply) => (reply as StoreFailure)?.Reason switch
    {
        null => RequestResult.Ok,
        FailureReason.Unavailable => RequestResult.Unavailable,
        FailureReason.Busy => RequestResult.Busy,
        FailureReason.StoreFull => RequestResult.Full,
        _ => RequestResult.Rejected,
    };
}
