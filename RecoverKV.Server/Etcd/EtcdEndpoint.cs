using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using RecoverKV.Actors;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Monitoring;
using RecoverKV.Server.Monitoring;
using RecoverKV.Server.Spaces;
using RecoverKV.Server.Spaces.Fronts;
using RecoverKV.Server.Store;
using RecoverKV.Server.Web;

namespace RecoverKV.Server.Etcd;

/// <summary>A node's port for etcd's clients: gRPC, the JSON gateway, the health checks and the metrics. It outlives
/// restarts of the node within the process.</summary>
internal sealed class EtcdEndpoint : IAsyncDisposable
{
    private const long MaxHoldMilliseconds = 60_000;

    private readonly NodeStore _node;
    private readonly EtcdApi _api;
    private readonly WebServer _server;

    private EtcdEndpoint(NodeStore node, Action<LoggedEvent> log, MetricsExport? metrics, bool opensLate)
    {
        // A node that takes longer, as for a state transfer, must still report its status and serve other spaces.
        var end = Environment.TickCount64 + MaxHoldMilliseconds;
        var port = EtcdApi.PortOf(node, log) with
        {
            OnConnection = ServeAsync,
            HoldsConnections = IsArriving,
            Opening = opensLate ? ArrivedAsync() : Task.CompletedTask,
        };
        (_node, _server) = (node, new WebServer(port));
        _api = new EtcdApi(node, metrics, _server.Stopping);

        bool IsArriving() => Environment.TickCount64 < end && node.IsArriving;

        async Task ArrivedAsync()
        {
            while (IsArriving())
            {
                var pause = Task.Delay(50);
                await (node.Progress?.Served is { IsCompleted: false } served ? Task.WhenAny(served, pause) : pause);
            }
        }
    }

    /// <summary>The memory that its calls may hold.</summary>
    public CallBudget Budget => _node.Budget;

    public IReadOnlyList<EtcdMethod> Methods => _api.Methods;

    /// <summary>Serves a request as if it had arrived on this port.</summary>
    public RequestDelegate Route { get; private set; } = null!;

    /// <summary>Starts to listen.</summary>
    /// <param name="node">The default space.</param>
    /// <param name="log">The node's log.</param>
    /// <param name="metrics">Serves <c>/metrics</c>.</param>
    /// <param name="spaces">Serves the calls whose host name selects a key space, and those at a spare.</param>
    /// <param name="opensLate">Whether the port refuses connections until the node serves.</param>
    /// <exception cref="Actors.NodeFailedException">The port is in use.</exception>
    public static async Task<EtcdEndpoint> StartAsync(
        NodeStore node, Action<LoggedEvent> log, MetricsExport? metrics = null, KeySpaces? spaces = null,
        bool opensLate = false)
    {
        var endpoint = new EtcdEndpoint(node, log, metrics, opensLate);
        var domain = $".{node.Settings.Etcd.SpaceDomain}";
        endpoint.Route = RouteAsync;
        await endpoint._server.StartAsync(
            HalfClose.ExceptForLocks(WaitingCall.ElsewhereWhenDraining(node, RouteAsync)), endpoint);
        return endpoint;

        Task RouteAsync(HttpContext http) => spaces is null ? endpoint._api.ServeAsync(http)
            : domain == "." && SpaceHostNames.Objection(http, spaces.Host) is { } why
                ? SpaceCalls.RefuseAsync(http, why)
            : Select(http, spaces) is { } space ? spaces.Calls.ServeAsync(space, SpaceApi.Etcd, http)
            : node.Settings.Pool.IsSpare ? spaces.Calls.ServeDefaultAsync(http, endpoint._api)
            : endpoint._api.ServeAsync(http);

        string? Select(HttpContext http, KeySpaces pool) =>
            domain != "." && SpaceHostNames.SpaceOf(http, domain) is { } name and not Client.SpaceName.Default ? name
            : pool.Host.ForwardsDefault && http.Request.Path != "/metrics" ? Client.SpaceName.Default
            : null;
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _server.DisposeAsync();

    // An etcd member exits when it is removed, and only closed connections make its clients use the other endpoints.
    private async Task ServeAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        var removed = _node.Removed;
        if (removed.IsCancellationRequested) return;
        var lifetime = connection.Features.GetRequiredFeature<IConnectionLifetimeNotificationFeature>();
        await using var closing = removed.Register(lifetime.RequestClose);
        await _node.Metrics.WhileConnectedAsync(Front.Etcd, () => HalfClose.RunAsync(connection, next));
    }
}
