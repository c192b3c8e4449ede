using System.Diagnostics;
using Google.Protobuf;
using Grpc.Core;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Monitoring;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Writes;
using RecoverKV.Server.Original.Wire;
using RecoverKV.Server.Web;

namespace RecoverKV.Server.Original;

/// <summary>
/// The six calls of the original, on the native client. Every answer has a code; where the original adds a gRPC error
/// status, both are sent, as its client library makes a code of its own of an error status.
/// </summary>
internal sealed class OriginalService(GrpcOptions options, ClientSource nodes, ClientRecords records)
{
    private readonly FrontErrors _errors = new(options.Notice);

    private static readonly TimeSpan SecondLook = TimeSpan.FromMilliseconds(250);

    private readonly ServerOrders _orders = new(options, records);

    private delegate Task<Response> Method<in T>(RecoverKvClient store, T request, CancellationToken end);

    /// <summary>Adds the methods.</summary>
    public void AddTo(GrpcRoutes routes)
    {
        Add<Request>("getValue", RequestKind.Read, GetAsync);
        Add<Request>("setValue", RequestKind.Write, SetAsync);
        Add<StateRequest>("initLBState", RequestKind.Admin, OpenAsync);
        Add<StateRequest>("freeLBState", RequestKind.Admin, async (store, request, end) =>
            await records.FreeAsync(options.WriterOr(store), request.ClientID, end)
                ? Answer(Codes.Done)
                : throw Refusal.UnknownClient(request.ClientID));
        Add<KillRequest>(
            "stopServer", RequestKind.Admin,
            (store, request, end) => DoneAsync(_orders.StopAsync(store, request, end)));
        Add<PartitionRequest>(
            "partitionServer", RequestKind.Admin,
            (store, request, end) => DoneAsync(_orders.PartitionAsync(store, request, end)));

        void Add<T>(string name, RequestKind kind, Method<T> method) where T : class, IMessage<T>, new() =>
            routes.Add($"recoverKV.RecoverKV/{name}", call => call.RunAsync(_ => ServeAsync(call, kind, method)));
    }

    private async Task<Response> GetAsync(RecoverKvClient store, Request request, CancellationToken end)
    {
        var key = KeyOf(request);
        if (await records.FindAsync(store, request.ClientID, end) is null)
            throw Refusal.UnknownClient(request.ClientID);
        var read = await store.GetAsync(key, options.Consistency, end);
        return read.Version is { } version ? Answer(Codes.Found, version.Value) : Answer(Codes.Absent);
    }

    private async Task<Response> SetAsync(RecoverKvClient store, Request request, CancellationToken end)
    {
        var key = KeyOf(request);
        // Without an error status: the original's client library would make a failed write of it.
        if (await records.FindAsync(store, request.ClientID, end) is null) return Answer(Codes.Failed);
        var put = new Write([new(OperationKind.Put, key, request.Value.Memory)], ReturnPrevious: true);
        var written = await options.WriterOr(store).WriteAsync(put, end);
        // The code for a key that existed has the old value with it.
        if (written.PreviousOmitted) throw new OutcomeUnknownException(
            $"The write was applied (uid {written.Uid}), but the previous value is no longer available.");
        return written.Previous[0] is { } old
            ? Answer(Codes.Existed, old.Value)
            : Answer(Codes.New, request.Value.Memory);
    }

    private async Task<Response> OpenAsync(RecoverKvClient store, StateRequest request, CancellationToken end)
    {
        if (request.ClientID.Length == 0)
            throw new RefusalException(StatusCode.InvalidArgument, "the client ID is empty");
        var named = options.Servers.NodesOf(request.ServersList);
        if (named.Count == 0 || named.Contains(null)) return Answer(Codes.Failed);
        if (!await AreAliveAsync(store, named, end))
        {
            // A question may get lost, and a node be without its lease for a moment.
            await Task.Delay(SecondLook, end);
            if (!await AreAliveAsync(store, named, end)) return Answer(Codes.Failed);
        }

        var isOpened = await records.OpenAsync(options.WriterOr(store), request.ClientID, named!, end);
        return Answer(isOpened ? Codes.Done : Codes.Failed);
    }

    // For the original, a node is ALIVE if it answers reads, also alone or outside the in-sync set.
    private static async Task<bool> AreAliveAsync(
        RecoverKvClient store, IEnumerable<string?> named, CancellationToken end)
    {
        var status = await store.GetStatusAsync(end);
        return named.All(n => status.Nodes.Any(s => s.Node == n && (s.IsServing || s.IsAlone)));
    }

    private async Task ServeAsync<T>(GrpcCall call, RequestKind kind, Method<T> method)
        where T : class, IMessage<T>, new()
    {
        var request = await call.ReadOneAsync<T>();
        var (requests, arrived) = (options.Metrics.Requests(Front.Original, kind), Stopwatch.GetTimestamp());
        var aborted = call.Http.RequestAborted;
        using var end = CancellationTokenSource.CreateLinkedTokenSource(aborted);
        if (call.Timeout is { } timeout) end.CancelAfter(timeout);
        Response answer;
        try
        {
            answer = await method(await nodes.GetAsync(end.Token), request, end.Token);
        }
        catch (Exception failure)
        {
            // Whatever happens is this call's failure alone, and its client must hear of it.
            var status = Refusal.StatusOf(failure, end.IsCancellationRequested && !aborted.IsCancellationRequested);
            if (status.StatusCode == StatusCode.Internal) _errors.Report(call.Http.Request.Path, failure);
            requests.Record(GrpcResults.Of(status.StatusCode, failure is StoreFullException), arrived);
            await call.RespondAsync(Answer(kind == RequestKind.Write ? Codes.WriteFailed : Codes.Failed));
            throw new RpcException(status);
        }

        requests.Record(answer.SuccessCode < 0 ? RequestResult.Rejected : RequestResult.Ok, arrived);
        await call.RespondAsync(answer);
    }

    private static async Task<Response> DoneAsync(Task work)
    {
        await work;
        return Answer(Codes.Done);
    }

    private static Key KeyOf(Request request)
    {
        var key = new Key(request.Key.Memory);
        return ReservedKeys.Holds(key)
            ? throw new RefusalException(StatusCode.InvalidArgument, "the key is reserved for internal use")
            : key.Length == 0 ? throw new RefusalException(StatusCode.InvalidArgument, "the key is empty") : key;
    }

    private static Response Answer(int code, ReadOnlyMemory<byte> value = default) =>
        new() { SuccessCode = code, Value = UnsafeByteOperations.UnsafeWrap(value) };
}
