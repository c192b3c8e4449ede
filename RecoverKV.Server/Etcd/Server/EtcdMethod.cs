using System.Diagnostics;
using Google.Protobuf;
using Grpc.Core;
using RecoverKV.Actors.Monitoring;
using RecoverKV.Server.Etcd.Metrics;
using RecoverKV.Server.Web;

namespace RecoverKV.Server.Etcd;

/// <summary>A method of etcd's API. One implementation serves both gRPC and the JSON gateway.</summary>
/// <param name="Name">Its gRPC service and method.</param>
/// <param name="Paths">Its paths in the JSON gateway, after <c>/v3/</c>.</param>
/// <param name="Rule">Its access rule.</param>
/// <param name="Serve">Reads the requests of a call and writes its responses.</param>
internal sealed record EtcdMethod(string Name, string[] Paths, AccessRule Rule, Func<RpcCall, Task> Serve)
{
    private static readonly string NoSpace = EtcdErrors.NoSpace.Status.Detail;

    public RequestKind Kind { get; } = KindOf(Name);

    public CallCounts Calls { get; } = new();

    private bool IsStream { get; init; }

    /// <summary>A method with one request and one response.</summary>
    public static EtcdMethod Unary<TRequest, TResponse>(
        string name, string[] paths, AccessRule rule, Admission admission,
        Func<Caller, TRequest, CancellationToken, Task<TResponse>> serve)
        where TRequest : class, IMessage<TRequest>, new()
        where TResponse : IMessage => new(name, paths, rule, async call =>
        {
            await admission.CheckAsync(call.Http);
            var aborted = call.Http.RequestAborted;
            var request = await call.ReadOneAsync<TRequest>();
            admission.CheckStanding(call.Http, request);
            var caller = await admission.AuthorizeAsync(call, name, rule, aborted);
            await call.RespondAsync(await serve(caller, request, aborted));
        });

    /// <summary>A gRPC method with one request and a response in parts. A node that stops lets it finish.</summary>
    public static EtcdMethod InParts<TRequest>(
        string name, AccessRule rule, Admission admission,
        Func<Caller, TRequest, RpcCall, CancellationToken, Task> serve)
        where TRequest : class, IMessage<TRequest>, new() => new(name, [], rule, async call =>
        {
            await admission.CheckAsync(call.Http);
            var aborted = call.Http.RequestAborted;
            var request = await call.ReadOneAsync<TRequest>();
            admission.CheckStanding(call.Http, request);
            await serve(await admission.AuthorizeAsync(call, name, rule, aborted), request, call, aborted);
        });

    /// <summary>A method with a stream of responses.</summary>
    public static EtcdMethod Stream(
        string name, string[] paths, AccessRule rule, Admission admission,
        Func<Caller, RpcCall, CancellationToken, Task> serve) =>
        new(name, paths, rule, call => admission.RunStreamAsync(call.Http, async end =>
        {
            var caller = await admission.AuthorizeAsync(call, name, rule, end);
            await call.BeginStreamAsync();
            await serve(caller, call, end);
        }))
        { IsStream = true };

    /// <summary>Serves a call to its end.</summary>
    public async Task RunAsync(RpcCall call, Backend backend)
    {
        var requests = backend.Metrics.Requests(Front.Etcd, Kind);
        var (arrived, result, isCounted) = (Stopwatch.GetTimestamp(), RequestResult.Canceled, false);
        var code = StatusCode.Cancelled;
        Calls.Begin();
        try
        {
            var status = await call.RunAsync(IsStream ? CountAndServeAsync : Serve);
            result = GrpcResults.Of(code = status.StatusCode, status.Detail == NoSpace);
        }
        finally
        {
            Calls.End(code, arrived);
            if (!isCounted) requests.Record(result, arrived);
        }

        // A stream may last for days, so it counts when it opens.
        Task CountAndServeAsync(RpcCall stream)
        {
            isCounted = true;
            requests.Count(RequestResult.Ok);
            return Serve(stream);
        }
    }

    private static RequestKind KindOf(string name) => name[(name.IndexOf('.', StringComparison.Ordinal) + 1)..] switch
    {
        "KV/Range" => RequestKind.Read,
        "KV/RangeStream" => RequestKind.Scan,
        "KV/Put" or "KV/DeleteRange" or "KV/Txn" or "KV/Compact" or "Lease/LeaseGrant" or "Lease/LeaseRevoke" =>
            RequestKind.Write,
        "Watch/Watch" => RequestKind.Watch,
        var method => method.Split('/')[0] switch
        {
            "Lease" => RequestKind.Lease,
            "Lock" or "Election" => RequestKind.Lock,
            _ => RequestKind.Admin,
        },
    };
}
