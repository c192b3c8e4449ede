using System.Text.Json.Nodes;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Web;

namespace RecoverKV.Server.Etcd;

/// <summary>What etcd's port serves beside gRPC: the JSON gateway, the version and the health checks.</summary>
internal sealed class HttpRoutes(Backend backend, MaintenanceService maintenance)
{
    private static readonly EtcdMethod FromWebPage = new(
        "", [], AccessRule.Open,
        _ => throw EtcdErrors.Other(StatusCode.PermissionDenied, "requests from web pages are not allowed"));

    private static readonly EtcdMethod Unknown = new(
        "", ["*"], AccessRule.Open,
        _ => throw EtcdErrors.Other(StatusCode.Unimplemented, "this method is not implemented"));

    private sealed record Check(string Name, Func<CancellationToken, Task<string?>> FailureAsync);

    /// <summary>Adds the routes.</summary>
    public void AddTo(Routes routes, IEnumerable<EtcdMethod> methods)
    {
        foreach (var (method, path) in methods.Append(Unknown).SelectMany(m => m.Paths, (m, path) => (m, path)))
        {
            routes.Add($"/v3/{path}", http => ServeAsync(http, method), HttpMethods.Post);
            routes.Add($"/v3beta/{path}", http => ServeAsync(http, method), HttpMethods.Post);
        }

        routes.Get("/version", http => JsonCall.WriteAsync(http, new JsonObject
        {
            ["etcdserver"] = backend.Settings.Etcd.Version.ToString(),
            ["etcdcluster"] = maintenance.ClusterVersion,
            ["storage"] = maintenance.ClusterVersion,
        }.ToJsonString()));
        routes.Get("/health", HealthAsync);
        Check local = new("serializable_read", end => FailureAsync(ReadConsistency.Stale, end));
        AddProbes(routes, "/livez", local);
        // A replica that finds its data damaged stops serving it.
        AddProbes(
            routes, "/readyz", local with { Name = "data_corruption" }, local,
            new("linearizable_read", end => FailureAsync(ReadConsistency.Linearizable, end)),
            new("non_learner", _ => Task.FromResult(backend.AwaitsPromotion ? "this node is a learner" : null)));
    }

    /// <summary>Whether the node serves linearizable reads.</summary>
    public async Task<bool> IsServingAsync(CancellationToken cancellation) =>
        await FailureAsync(ReadConsistency.Linearizable, cancellation) is null;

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
        var (health, reason) = (failure is null ? "true" : "false", GatewayJson.Quote(failure ?? ""));
        await JsonCall.WriteAsync(http, $"{{\"health\":\"{health}\",\"reason\":{reason}}}");
    }

    private static void AddProbes(Routes routes, string path, params Check[] checks)
    {
        routes.Get(path, http => ProbeAsync(http, checks.ExceptBy(http.Request.Query["exclude"], check => check.Name)));
        foreach (var check in checks) routes.Get($"{path}/{check.Name}", http => ProbeAsync(http, [check]));
    }

    private static async Task ProbeAsync(HttpContext http, IEnumerable<Check> checks)
    {
        var results = await Task.WhenAll(
            checks.Select(async check => (check.Name, Failure: await check.FailureAsync(http.RequestAborted))));
        var failure = Array.Find(results, result => result.Failure is not null).Failure;
        var lines = (http.Request.Query.ContainsKey("verbose") ? results : [])
            .Select(one => one.Failure is null ? $"[+]{one.Name} ok" : $"[-]{one.Name} failed: {one.Failure}");
        (http.Response.StatusCode, http.Response.ContentType) = (failure is null ? 200 : 503, "text/plain");
        await http.Response.WriteAsync($"{string.Join('\n', lines.Append(failure ?? "ok"))}\n", http.RequestAborted);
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
