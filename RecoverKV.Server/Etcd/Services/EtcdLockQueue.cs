using System.Runtime.CompilerServices;
using Google.Protobuf;
using Grpc.Core;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Coordination;

namespace RecoverKV.Server.Etcd;

/// <summary>A <see cref="LockQueue"/> as a caller of etcd's API reads it from this node's replica. As in etcd, every
/// key with its prefix is a contender. An observer keeps only the holder, so that a caller cannot tie up the node's
/// memory.</summary>
internal sealed class EtcdLockQueue(Backend backend, RangeReader reader, Caller caller, ByteString name)
    : LockQueue((byte[])[.. name.Span, (byte)'/'], remembered: 1)
{
    private const long MaxCutOffMilliseconds = 2000;

    protected override async Task<(IReadOnlyList<KeyValue> Found, long Revision)> ReadAsync(
        RangeQuery query, CancellationToken cancellation)
    {
        // Only one contender is kept while the call waits.
        using var memory = caller.Response;
        var found = await memory.CollectAsync(
            () => reader.ReadAsync(caller, query, ReadConsistency.Linearizable, cancellation), cancellation);
        return ([.. found.Keys.Items], found.Revision);
    }

    protected override async IAsyncEnumerable<WatchEvent> WatchAsync(
        KeyRange range, long revision, bool withoutPuts, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var create = new Api.WatchCreateRequest
        {
            Key = Responses.Bytes(range.From),
            RangeEnd = Responses.Bytes(range.To!.Value),
            StartRevision = revision + 1,
        };
        if (withoutPuts) create.Filters.Add(Api.WatchCreateRequest.Types.FilterType.Noput);
        while (await NextEventsAsync(create, cancellation) is { Count: > 0 } events)
        {
            for (var i = 0; i < events.Count; i++)
            {
                var kv = events[i].Item with { Key = events[i].Item.Key.Detach(), Uid = 0 };
                var isLast = i == events.Count - 1 || events[i + 1].Item.ModRevision > kv.ModRevision;
                yield return new(
                    kv.Version == 0 ? WatchEventKind.Delete : WatchEventKind.Put, kv, null, kv.ModRevision, isLast);
            }

            create.StartRevision = events[^1].Item.ModRevision + 1;
        }
    }

    // Whole revisions; none if the watch is refused, or the history no longer reaches back that far.
    private async Task<IReadOnlyList<WatchChange>> NextEventsAsync(
        Api.WatchCreateRequest create, CancellationToken cancellation)
    {
        for (long? cutOffAt = null; ;)
        {
            try
            {
                return await FirstEventsAsync(create, cancellation);
            }
            catch (RpcException e) when (e.StatusCode == StatusCode.Unavailable
                && !backend.Removed.IsCancellationRequested)
            {
                // A contender keeps its place through an election. A node that is cut off would never tell it its turn.
                if (backend.IsFollowing) cutOffAt = null;
                else if (Environment.TickCount64 - (cutOffAt ??= Environment.TickCount64) > MaxCutOffMilliseconds)
                    throw backend.Unavailable;
                await Task.Delay(5 * Backend.RetryPause, cancellation);
            }
        }
    }

    private async Task<IReadOnlyList<WatchChange>> FirstEventsAsync(
        Api.WatchCreateRequest create, CancellationToken cancellation)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        Api.WatchResponse? last = null;
        using var session = new WatchSession(backend, caller, response =>
        {
            if (last is not null || response is { Canceled: false, Changes: null }) return Task.CompletedTask;
            last = response;
            return end.CancelAsync();
        });
        try
        {
            await session.RunAsync(RequestsAsync(), end.Token);
        }
        catch (OperationCanceledException) when (last is not null)
        {
            // It has what it waited for.
        }

        // After a refusal the caller reads again, and fails with the reason. The pause is for a node without space.
        if (last!.CancelReason.Length > 0) await Task.Delay(5 * Backend.RetryPause, cancellation);
        return last.Changes?.Changes ?? [];

        async IAsyncEnumerable<Api.WatchRequest> RequestsAsync()
        {
            yield return new() { CreateRequest = create };
        }
    }
}
