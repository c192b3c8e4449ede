using System.Diagnostics;
using Google.Protobuf;
using Grpc.Core;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Monitoring;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Grpc.Wire;

namespace RecoverKV.Server.Grpc;

/// <summary>
/// The six calls of the original, on the native client. Every answer has a code; where the original adds a gRPC error
/// status, both are sent, as its client library makes a code of its own of an error status.
/// </summary>
internal sealed class OriginalService(GrpcOptions options, ClientSource nodes, ClientRecords records)
    : Wire.RecoverKV.RecoverKVBase
{
    private readonly ServerOrders _orders = new(options, records);

    public override Task<Response> getValue(Request request, ServerCallContext context) =>
        AnswerAsync(context, RequestKind.Read, async (store, end) =>
        {
            var key = KeyOf(request);
            if (await records.FindAsync(store, request.ClientID, end) is null)
                throw Refusal.UnknownClient(request.ClientID);
            var read = await store.GetAsync(key, options.Consistency, end);
            return read.Version is { } version ? Answer(Codes.Found, version.Value) : Answer(Codes.Absent);
        });

    public override Task<Response> setValue(Request request, ServerCallContext context) =>
        AnswerAsync(context, RequestKind.Write, async (store, end) =>
        {
            var key = KeyOf(request);
            // Without an error status: the original's client library would make a failed write of it.
            if (await records.FindAsync(store, request.ClientID, end) is null) return Answer(Codes.Failed);
            var written = await store.PutAsync(key, request.Value.Memory, returnPrevious: true, end);
            // The code for a key that existed has the old value with it.
            if (written.PreviousOmitted) throw new OutcomeUnknownException(
                $"The write was applied (uid {written.Uid}), but the previous value is no longer available.");
            return written.Previous[0] is { } old
                ? Answer(Codes.Existed, old.Value)
                : Answer(Codes.New, request.Value.Memory);
        });

    public override Task<Response> initLBState(StateRequest request, ServerCallContext context) =>
        AnswerAsync(context, RequestKind.Admin, async (store, end) =>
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

            return Answer(await records.OpenAsync(store, request.ClientID, named!, end) ? Codes.Done : Codes.Failed);
        });

    private static readonly TimeSpan SecondLook = TimeSpan.FromMilliseconds(250);

    // For the original, a node is ALIVE if it answers reads, also alone or outside the in-sync set.
    private static async Task<bool> AreAliveAsync(
        RecoverKvClient store, IEnumerable<string?> named, CancellationToken end)
    {
        var status = await store.GetStatusAsync(end);
        return named.All(n => status.Nodes.Any(s => s.Node == n && (s.IsServing || s.IsAlone)));
    }

    public override Task<Response> freeLBState(StateRequest request, ServerCallContext context) =>
        AnswerAsync(context, RequestKind.Admin, async (store, end) =>
            await records.FreeAsync(store, request.ClientID, end)
                ? Answer(Codes.Done)
                : throw Refusal.UnknownClient(request.ClientID));

    public override Task<Response> stopServer(KillRequest request, ServerCallContext context) =>
        AnswerAsync(context, RequestKind.Admin, async (store, end) =>
        {
            await _orders.StopAsync(store, request, end);
            return Answer(Codes.Done);
        });

    public override Task<Response> partitionServer(PartitionRequest request, ServerCallContext context) =>
        AnswerAsync(context, RequestKind.Admin, async (store, end) =>
        {
            await _orders.PartitionAsync(store, request, end);
            return Answer(Codes.Done);
        });

    private async Task<Response> AnswerAsync(
        ServerCallContext context, RequestKind kind, Func<RecoverKvClient, CancellationToken, Task<Response>> run)
    {
        var (requests, arrived) = (options.Metrics.Requests(Front.Original, kind), Stopwatch.GetTimestamp());
        try
        {
            var answer = await run(await nodes.GetAsync(context.CancellationToken), context.CancellationToken);
            CallLimits.Answers(context.GetHttpContext(), answer.Value.Length);
            requests.Record(answer.SuccessCode < 0 ? RequestResult.Rejected : RequestResult.Ok, arrived);
            return answer;
        }
        catch (Exception failure)
        {
            // Whatever happens is this call's failure alone, and its client must hear of it.
            context.Status = Refusal.StatusOf(failure, context);
            if (context.Status.StatusCode == StatusCode.Internal)
                options.Notice(new LoggedEvent(LogEvents.EndpointError, $"gRPC: {context.Status.Detail}"));
            requests.Record(GrpcResults.Of(context.Status.StatusCode, failure is StoreFullException), arrived);
            return Answer(kind == RequestKind.Write ? Codes.WriteFailed : Codes.Failed);
        }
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
