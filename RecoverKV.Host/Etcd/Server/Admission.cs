using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace RecoverKV.Host.Etcd;

/// <summary>What precedes and surrounds every call: etcd's <c>hasleader</c> metadata, and the end of streams when the
/// server stops. Thread-safe.</summary>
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

    /// <summary>Runs a call that lasts for as long as its client wants.</summary>
    public async Task RunStreamAsync(HttpContext http, Func<CancellationToken, Task> serve)
    {
        if (http.Features.Get<IHttpMinRequestBodyDataRateFeature>() is { } rate) rate.MinDataRate = null;
        if (http.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } size)
            size.MaxRequestBodySize = null;
        await CheckAsync(http);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(http.RequestAborted, stopping);
        try
        {
            await serve(end.Token);
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            throw EtcdErrors.Other(StatusCode.Unavailable, "this node is shutting down; use another one");
        }
    }
}
