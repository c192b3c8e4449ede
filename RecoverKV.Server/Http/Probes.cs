using Microsoft.AspNetCore.Http;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Monitoring;
using RecoverKV.Server.Store;
using RecoverKV.Server.Web;

namespace RecoverKV.Server.Http;

/// <summary><c>/livez</c>, <c>/readyz</c> and <c>/status</c>. They ask only this node, and reveal no keys.</summary>
internal sealed class Probes(NodeStore node)
{
    private const string Live = "/livez", Ready = "/readyz";

    private string NoStatus => node.IsRunning ? "the replica does not respond" : "the node is starting";

    /// <summary>Whether a path is served without a client certificate.</summary>
    public static bool IsProbe(PathString path) => path.Value is Live or Ready;

    /// <summary>Adds the routes.</summary>
    public void AddTo(Routes routes)
    {
        routes.Get(Live, LiveAsync);
        routes.Get(Ready, ReadyAsync);
        routes.Get("/status", StatusAsync);
    }

    // A restart helps only a node that is stuck. One that is starting, catching up, without a quorum or no member is
    // live.
    private async Task LiveAsync(HttpContext http) =>
        await RespondAsync(http, await StatusAsync() is null && node.IsRunning ? NoStatus : null);

    private async Task ReadyAsync(HttpContext http) => await RespondAsync(
        http,
        node.IsDraining ? NodeStore.ShuttingDown
        : await StatusAsync() is not { } status ? NoStatus
        : http.Request.Query.ContainsKey("spare") && status.Figures is not null ? Readiness.WhyNotRebuilt(status)
        : Readiness.WhyNotReady(status));

    private async Task StatusAsync(HttpContext http)
    {
        if (await StatusAsync() is not { } status)
        {
            await RespondAsync(http, NoStatus);
            return;
        }

        http.Response.ContentType = "application/json";
        await http.Response.WriteAsync(StatusJson.OfSelf(status), http.RequestAborted);
    }

    private async ValueTask<NodeStatus?> StatusAsync() => node.IsRunning ? await node.Gateway.StatusAsync() : null;

    private static Task RespondAsync(HttpContext http, string? failure) => http.WriteTextAsync(
        failure is null ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable, failure ?? "ok");
}
