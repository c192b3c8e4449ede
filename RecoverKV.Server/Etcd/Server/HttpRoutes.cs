using System.Text.Json.Nodes;
using Grpc.Core;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Etcd;

/// <summary>What etcd's port serves beside gRPC: the JSON gateway, the version and the health checks.</summary>
internal sealed class HttpRoutes(Backend backend, MaintenanceService maintenance) : IHealthCheck
{
    private static readonly EtcdMethod FromWebPage = new(
        "", [], AccessRule.Open,
        _ => throw EtcdErrors.Other(StatusCode.PermissionDenied, "requests from web pages are not allowed"));

    private static readonly EtcdMethod Unknown = new(
        "", [], AccessRule.Open,
        _ => throw EtcdErrors.Other(StatusCode.Unimplemented, "this method is not implemented"));

    /// <summary>Adds the routes.</summary>
    public void Map(IEndpointRouteBuilder routes, EtcdMethods methods)
    {
        foreach (var method in methods.All)
        {
            foreach (var path in method.Paths)
            {
                routes.MapPost($"/v3/{path}", http => ServeAsync(http, method));
                routes.MapPost($"/v3beta/{path}", http => ServeAsync(http, method));
            }
        }

        routes.MapPost("/v3/{**path}", http => ServeAsync(http, Unknown));
        routes.MapPost("/v3beta/{**path}", http => ServeAsync(http, Unknown));
        routes.MapGet("/version", http => JsonCall.WriteAsync(http, new JsonObject
        {
            ["etcdserver"] = backend.Settings.Etcd.Version.ToString(),
            ["etcdcluster"] = maintenance.ClusterVersion,
            ["storage"] = maintenance.ClusterVersion,
        }.ToJsonString()));
        routes.MapGet("/health", HealthAsync);
        routes.MapGet("/livez", http => ProbeAsync(http, ReadConsistency.Stale));
        routes.MapGet("/readyz", http => ProbeAsync(http, ReadConsistency.Linearizable));
    }

    /// <summary>gRPC's standard health service.</summary>
    public async Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context, CancellationToken cancellationToken = default) =>
        await FailureAsync(ReadConsistency.Linearizable, cancellationToken) is { } failure
            ? HealthCheckResult.Unhealthy(failure)
            : HealthCheckResult.Healthy();

    private Task ServeAsync(HttpContext http, EtcdMethod method) =>
        // Browsers add this header. Without the check, any web page could write to a node on its visitor's machine.
        (http.Request.Headers.Origin.Count > 0 ? FromWebPage : method)
        .RunAsync(new JsonCall(http, backend.Budget, 2 * backend.MaxMessageBytes), backend);

    private async Task HealthAsync(HttpContext http)
    {
        var isLocal = http.Request.Query["serializable"] == "true";
        var failure = await FailureAsync(
            isLocal ? ReadConsistency.Stale : ReadConsistency.Linearizable, http.RequestAborted);
        http.Response.StatusCode = failure is null ? 200 : 503;
        var health = new JsonObject { ["health"] = failure is null ? "true" : "false", ["reason"] = failure ?? "" };
        await JsonCall.WriteAsync(http, health.ToJsonString());
    }

    private async Task ProbeAsync(HttpContext http, ReadConsistency consistency)
    {
        var failure = await FailureAsync(consistency, http.RequestAborted);
        (http.Response.StatusCode, http.Response.ContentType) = (failure is null ? 200 : 503, "text/plain");
        await http.Response.WriteAsync($"{failure ?? "ok"}\n", http.RequestAborted);
    }

    // Why a read fails; null if it succeeds.
    private async Task<string?> FailureAsync(ReadConsistency consistency, CancellationToken cancellation)
    {
        try
        {
            await backend.Itself.RevisionAsync(consistency, cancellation);
            return null;
        }
        catch (RpcException e)
        {
            return e.Status.Detail;
        }
    }
}
