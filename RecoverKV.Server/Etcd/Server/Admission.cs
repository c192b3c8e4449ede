using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using RecoverKV.Actors.Requests;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Web;

namespace RecoverKV.Server.Etcd;

/// <summary>What precedes and surrounds every call: etcd's <c>hasleader</c> metadata, what a learner refuses, the
/// method's access rule, and the end of streams when the server stops, or the node is removed or cut off.
/// Thread-safe.</summary>
/// <param name="backend">The cluster.</param>
/// <param name="stopping">Cancelled when the server stops.</param>
internal sealed class Admission(Backend backend, CancellationToken stopping)
{
    /// <summary>Refreshes what response headers say about the cluster. Refuses a call that requires a leader while this
    /// node is cut off. During a start or an election the call waits instead.</summary>
    public async ValueTask CheckAsync(HttpContext http)
    {
        try
        {
            await backend.RecentStatusAsync(http.RequestAborted);
        }
        catch (RpcException)
        {
            // The node is starting or busy, and the call waits for that by itself.
        }

        if (!backend.CutOff.IsCancellationRequested || !RequiresLeader(http)) return;
        if (!backend.WaitsForDisk) throw EtcdErrors.NoLeader;
        // etcd's Go client retries this at once.
        await Task.Delay(10 * Backend.RetryPause, http.RequestAborted);
        throw EtcdErrors.Other(StatusCode.Unavailable, "the disk of this node is not responding; use another one");
    }

    /// <summary>As in etcd, a learner serves only its status, serializable reads and snapshots, and a removed node
    /// serves nothing. An observer serves everything.</summary>
    /// <param name="http">The HTTP exchange.</param>
    /// <param name="request">The request; null for a stream.</param>
    public void CheckStanding(HttpContext http, IMessage? request)
    {
        if (backend.Removed.IsCancellationRequested) throw EtcdErrors.Stopped;
        if (backend.AwaitsPromotion && request is not (Api.StatusRequest or Api.RangeRequest { Serializable: true })
            && !http.Request.Path.Value!.EndsWith("/snapshot", StringComparison.OrdinalIgnoreCase))
            throw EtcdErrors.NotForLearner(http.Request.Headers["client-api-version"]);
    }

    /// <summary>The caller of a method, unless its rule refuses that caller.</summary>
    public async ValueTask<Caller> AuthorizeAsync(
        RpcCall call, string method, AccessRule rule, CancellationToken cancellation)
    {
        var credentials = new CallerCredentials(call.Http);
        var caller = new Caller(backend, credentials, rule == AccessRule.Open ? Principal.Anonymous : null)
        {
            Call = call,
        };
        var requirement = rule switch
        {
            AccessRule.Open or AccessRule.Requests => Requirement.Nothing,
            // If authentication has only just been enabled, the node refuses the requests of these methods.
            AccessRule.User => backend.IsAuthEnabled ? Requirement.User : Requirement.Nothing,
            AccessRule.Root => Requirement.Root,
            AccessRule.Backup => Requirement.Backup,
            _ => Requirement.Unknown,
        };
        if (requirement != Requirement.Nothing) await caller.RequireAsync(requirement, $"call {method}", cancellation);
        return caller;
    }

    /// <summary>Runs a call that lasts for as long as its client wants.</summary>
    public async Task RunStreamAsync(HttpContext http, Func<CancellationToken, Task> serve)
    {
        await CheckAsync(http);
        var removed = backend.Removed;
        CheckStanding(http, null);
        var cutOff = RequiresLeader(http) ? backend.CutOff : default;
        using var end = CancellationTokenSource.CreateLinkedTokenSource(http.RequestAborted, stopping, removed, cutOff);
        try
        {
            await serve(end.Token);
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            throw EtcdErrors.Other(StatusCode.Unavailable, Store.NodeStore.ShuttingDown);
        }
        catch (OperationCanceledException) when (removed.IsCancellationRequested)
        {
            throw EtcdErrors.Stopped;
        }
        catch (OperationCanceledException) when (cutOff.IsCancellationRequested)
        {
            // After any other text than "no leader", etcd's Go client resumes its watches at another endpoint.
            throw http.Request.Path.Value!.EndsWith("/watch", StringComparison.OrdinalIgnoreCase) || backend.WaitsForDisk
                ? EtcdErrors.Other(StatusCode.Unavailable, "this node has lost its cluster; use another one")
                : EtcdErrors.NoLeader;
        }
    }

    private static bool RequiresLeader(HttpContext http) =>
        http.Request.Headers["hasleader"] == "true" || http.Request.Headers["Grpc-Metadata-hasleader"] == "true";
}
