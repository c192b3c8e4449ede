using System.Diagnostics;
using Google.Protobuf;
using Grpc.Core;
using RecoverKV.Actors.Monitoring;
using RecoverKV.Server.Grpc;

namespace RecoverKV.Server.Etcd;

/// <summary>A method of etcd's API. One implementation serves both gRPC and the JSON gateway.</summary>
/// <param name="Name">Its gRPC service and method.</param>
/// <param name="Paths">Its paths in the JSON gateway, after <c>/v3/</c>.</param>
/// <param name="Rule">Its access rule.</param>
/// <param name="Serve">Reads the requests of a call and writes its responses.</param>
internal sealed record EtcdMethod(string Name, string[] Paths, AccessRule Rule, Func<EtcdCall, Task> Serve)
{
    private static readonly string NoSpace = EtcdErrors.NoSpace.Status.Detail;

    private readonly RequestKind _kind = KindOf(Name);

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
            var request = await call.ReadAsync<TRequest>(aborted) ?? call.Missing<TRequest>();
            admission.CheckStanding(request);
            var caller = await admission.AuthorizeAsync(call.Http, name, rule, aborted);
            await call.RespondAsync(await serve(caller, request, aborted));
        });

    /// <summary>A method with a stream of responses.</summary>
    public static EtcdMethod Stream<TRequest, TResponse>(
        string name, string[] paths, AccessRule rule, Admission admission,
        Func<Caller, IAsyncEnumerable<TRequest>, Func<TResponse, Task>, CancellationToken, Task> serve)
        where TRequest : class, IMessage<TRequest>, new()
        where TResponse : IMessage => new(name, paths, rule, call => admission.RunStreamAsync(call.Http, async end =>
        {
            var caller = await admission.AuthorizeAsync(call.Http, name, rule, end);
            await call.BeginStreamAsync();
            await serve(caller, call.ReadAllAsync<TRequest>(end), response => call.SendAsync(response), end);
        }))
        { IsStream = true };

    /// <summary>Serves a call to its end, and disposes it.</summary>
    public async Task RunAsync(EtcdCall call, Backend backend)
    {
        using var disposed = call;
        var (budget, requests) = (backend.Budget, backend.Metrics.Requests(Front.Etcd, _kind));
        var (arrived, result, isCounted) = (Stopwatch.GetTimestamp(), RequestResult.Canceled, false);
        // The call counts until its response has been sent, which may be after this method has returned.
        call.Http.Response.OnCompleted(EndCall, budget);
        try
        {
            if (!budget.BeginCall()) throw EtcdErrors.TooManyRequests;
            // A stream may last for days, so it counts when it opens.
            isCounted = IsStream;
            if (isCounted) requests.Count(RequestResult.Ok);
            await Serve(call);
            result = RequestResult.Ok;
            await call.EndAsync(Status.DefaultSuccess);
        }
        catch (RpcException e)
        {
            result = GrpcResults.Of(e.StatusCode, e.Status.Detail == NoSpace);
            await call.EndAsync(e.Status);
        }
        finally
        {
            if (!isCounted) requests.Record(result, arrived);
        }
    }

    private static RequestKind KindOf(string name) => name[(name.IndexOf('.', StringComparison.Ordinal) + 1)..] switch
    {
        "KV/Range" => RequestKind.Read,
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

    private static Task EndCall(object budget)
    {
        ((CallBudget)budget).EndCall();
        return Task.CompletedTask;
    }
}
