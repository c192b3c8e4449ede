using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace RecoverKV.Host.Etcd;

/// <summary>What precedes and surrounds every call: etcd's <c>hasleader</c> metadata, what a learner refuses, and the
/// end of streams when the server stops or the node is removed. Thread-safe.</summary>
/// <param name="backend">The cluster.</param>
/// <param name="stopping">Cancelled when the server stops.</param>
internal sealed class Admission(Backend backend, CancellationToken stopping)
{
    /// <summary>Refreshes what response headers say about the cluster. Refuses a call that requires a leader while this
    /// node knows none.</summary>
    public async ValueTask CheckAsync(HttpContext http)
    {
        try
        {
            if ((await backend.RecentStatusAsync(http.RequestAborted)).Sequencer is not null) return;
        }
        catch (RpcException)
        {
            // The node is still starting. Clients do not repeat a write, so it waits for the cluster instead.
        }

        var headers = http.Request.Headers;
        if (headers["hasleader"] == "true" || headers["Grpc-Metadata-hasleader"] == "true") throw EtcdErrors.NoLeader;
    }

    /// <summary>As in etcd, a learner serves only its status and serializable reads, and a removed node serves
    /// nothing.</summary>
    /// <param name="request">The request; null for a stream.</param>
    public void CheckStanding(IMessage? request)
    {
        if (backend.Removed.IsCancellationRequested) throw EtcdErrors.Stopped;
        if (backend.IsLearner && request is not (Api.StatusRequest or Api.RangeRequest { Serializable: true }))
            throw EtcdErrors.NotForLearner;
    }

    /// <summary>Runs a call that lasts for as long as its client wants.</summary>
    public async Task RunStreamAsync(HttpContext http, Func<CancellationToken, Task> serve)
    {
        if (http.Features.Get<IHttpMinRequestBodyDataRateFeature>() is { } rate) rate.MinDataRate = null;
        if (http.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } size)
            size.MaxRequestBodySize = null;
        await CheckAsync(http);
        var removed = backend.Removed;
        CheckStanding(null);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(http.RequestAborted, stopping, removed);
        try
        {
            await serve(end.Token);
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            throw EtcdErrors.Other(StatusCode.Unavailable, "this node is shutting down; use another one");
        }
        catch (OperationCanceledException) when (removed.IsCancellationRequested)
        {
            throw EtcdErrors.Stopped;
        }
    }
}
