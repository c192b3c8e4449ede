using Google.Protobuf;
using Grpc.Core;

namespace RecoverKV.Host.Etcd;

/// <summary>A method of etcd's API. One implementation serves both gRPC and the JSON gateway.</summary>
/// <param name="Name">Its gRPC service and method.</param>
/// <param name="Paths">Its paths in the JSON gateway, after <c>/v3/</c>.</param>
/// <param name="Serve">Reads the requests of a call and writes its responses.</param>
internal sealed record EtcdMethod(string Name, string[] Paths, Func<EtcdCall, Task> Serve)
{
    /// <summary>A method with one request and one response.</summary>
    public static EtcdMethod Unary<TRequest, TResponse>(
        string name, string[] paths, Admission admission, Func<TRequest, CancellationToken, Task<TResponse>> serve)
        where TRequest : class, IMessage<TRequest>, new()
        where TResponse : IMessage => new(name, paths, async call =>
        {
            await admission.CheckAsync(call.Http);
            var aborted = call.Http.RequestAborted;
            var request = await call.ReadAsync<TRequest>(aborted) ?? call.Missing<TRequest>();
            await call.RespondAsync(await serve(request, aborted));
        });

    /// <summary>A method with a stream of responses.</summary>
    public static EtcdMethod Stream<TRequest, TResponse>(
        string name, string[] paths, Admission admission,
        Func<IAsyncEnumerable<TRequest>, Func<TResponse, Task>, CancellationToken, Task> serve)
        where TRequest : class, IMessage<TRequest>, new()
        where TResponse : IMessage => new(name, paths, call => admission.RunStreamAsync(call.Http, async end =>
        {
            await call.BeginStreamAsync();
            await serve(call.ReadAllAsync<TRequest>(end), response => call.SendAsync(response), end);
        }));

    /// <summary>Serves a call to its end, and disposes it.</summary>
    public async Task RunAsync(EtcdCall call, CallBudget budget)
    {
        using var disposed = call;
        // The call counts until its response has been sent, which may be after this method has returned.
        call.Http.Response.OnCompleted(EndCall, budget);
        try
        {
            if (!budget.BeginCall()) throw EtcdErrors.TooManyRequests;
            await Serve(call);
            await call.EndAsync(Status.DefaultSuccess);
        }
        catch (RpcException e)
        {
            await call.EndAsync(e.Status);
        }
    }

    private static Task EndCall(object budget)
    {
        ((CallBudget)budget).EndCall();
        return Task.CompletedTask;
    }
}
