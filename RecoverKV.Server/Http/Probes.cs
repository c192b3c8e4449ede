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

    /// <summary>Why a node should get no requests; null if it should.</summary>
    public static string? WhyNotReady(NodeStatus status) => status.IsServing ? null
        : $"{StatusText.Name(new StatusOverview([status]).StateOf(status))}: " + (status.Reason ?? status switch
        {
            { Figures.Standing: NodeStanding.Learner } when !IsObserver(status) =>
                "the node is a learner, and is not promoted yet",
            { Sequencer: null } => "the node knows no sequencer",
            { Mode: NodeMode.Ready } => "the node has no read lease",
            { Gap: > 0 } => FormattableString.Invariant($"the node is catching up, and lacks {status.Gap} writes"),
            _ when IsObserver(status) => "the observer is catching up",
            _ => "the node is waiting to join the in-sync set",
        });

    /// <summary>Adds the routes.</summary>
    public void AddTo(Routes routes)
    {
        routes.Get(Live, LiveAsync);
        routes.Get(Ready, ReadyAsync);
        routes.Get("/status", StatusAsync);
    }

    private static bool IsObserver(NodeStatus status) => new StatusOverview([status]).IsObserver(status);

    // A restart helps only a node that is stuck. One that is starting, catching up, without a quorum or no member is
    // live.
    private async Task LiveAsync(HttpContext http) =>
        await RespondAsync(http, await StatusAsync() is null && node.IsRunning ? NoStatus : null);

    private async Task ReadyAsync(HttpContext http) =>
        await RespondAsync(http, await StatusAsync() is { } status ? WhyNotReady(status) : NoStatus);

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
