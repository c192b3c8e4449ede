using System.Collections.Frozen;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using RecoverKV.Actors;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Monitoring;
using RecoverKV.Actors.Network;
using RecoverKV.Client.Network;
using RecoverKV.Server.Grpc;
using RecoverKV.Server.Store;

namespace RecoverKV.Server.Etcd;

/// <summary>A node's port for etcd's clients: gRPC, the JSON gateway and the health checks. It outlives restarts of the
/// node within the process.</summary>
internal sealed class EtcdEndpoint : IAsyncDisposable
{
    private const int MaxConnections = 4096;

    // etcd's Go client puts all its calls and watches on one connection.
    private const int MaxStreamsPerConnection = 16 * 1024;

    private static readonly TimeSpan ShutdownTimeout = TimeSpan.FromSeconds(2);

    private readonly CancellationTokenSource _stopping = new();
    private readonly Backend _backend;
    private readonly WebApplication _server;

    private EtcdEndpoint(NodeStore node, IReadOnlyList<IPAddress> addresses, Action<LoggedEvent> log)
    {
        var settings = node.Settings;
        var credentials = settings.Etcd.Tls ? new NodeCredentials(settings.Tls, settings.Self.Node.Name) : null;
        // The node itself reports what happens to the certificate files.
        _ = credentials?.WatchAsync(static _ => { }, () => _stopping.IsCancellationRequested);
        _backend = new Backend(node);
        _server = Build(addresses, credentials, new RateLimitedLog(log));
    }

    /// <summary>Starts to listen. Requests wait or fail until the node has started.</summary>
    /// <exception cref="NodeFailedException">It cannot listen on its address.</exception>
    public static async Task<EtcdEndpoint> StartAsync(NodeStore node, Action<LoggedEvent> log)
    {
        var settings = node.Settings;
        EtcdEndpoint? endpoint = null;
        try
        {
            endpoint = new EtcdEndpoint(
                node, await ListenAddresses.OfAsync(settings.Etcd.Host, NameResolver.System), log);
            await endpoint._server.StartAsync();
            return endpoint;
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            if (endpoint is not null) await endpoint.DisposeAsync();
            throw ListenFailure.Of(
                e, "etcd's API", settings.Etcd.Host, settings.Etcd.Port,
                "port for etcd's API with recoverkv.etcd.port");
        }
    }

    /// <summary>The memory that its calls hold.</summary>
    public CallBudget Budget => _backend.Budget;

    /// <summary>The connections of its callers.</summary>
    public UserClients Clients => _backend.Clients;

    /// <summary>The methods that it serves.</summary>
    public IReadOnlyList<EtcdMethod> Methods { get; private set; } = [];

    /// <summary>Ends the streams, and gives other calls a moment to finish.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        using (var timeout = new CancellationTokenSource(ShutdownTimeout)) await _server.StopAsync(timeout.Token);
        await _server.DisposeAsync();
        await _backend.DisposeAsync();
    }

    private WebApplication Build(IReadOnlyList<IPAddress> addresses, NodeCredentials? credentials, RateLimitedLog log)
    {
        var reader = new RangeReader(_backend);
        var maintenance = new MaintenanceService(_backend);
        var admission = new Admission(_backend, _stopping.Token);
        var methods = new EtcdMethods(_backend, reader, maintenance, admission);
        Methods = methods.All;
        var routes = new HttpRoutes(_backend, maintenance);
        var silent = new SilentConnections();

        // An empty builder reads no files or variables of ASP.NET, and logs nothing.
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            (kestrel.AddServerHeader, kestrel.AllowAlternateSchemes) = (false, true);
            kestrel.RequestHeaderEncodingSelector = AnyAuthority.For;
            kestrel.Limits.MaxConcurrentConnections = MaxConnections;
            kestrel.Limits.Http2.MaxStreamsPerConnection = MaxStreamsPerConnection;
            // A client that does not read its watch events only holds its own bounded buffers.
            kestrel.Limits.MinResponseDataRate = null;
            kestrel.Limits.KeepAliveTimeout = TimeSpan.FromHours(2);
            foreach (var address in addresses)
                kestrel.Listen(
                    address, _backend.Settings.Etcd.Port, listen => Listen(listen, silent, credentials, log));
        });
        var services = builder.Services;
        services.AddSingleton<IConnectionListenerFactory>(new BoundedListeners(silent));
        services.AddSingleton<IHostLifetime, NoLifetime>();
        // ASP.NET's gRPC library serves only the health service, and UNIMPLEMENTED for unknown methods.
        services.AddRoutingCore().AddGrpc(grpc =>
        {
            grpc.MaxReceiveMessageSize = CallBudget.Small;
            // A few compressed bytes could expand into many.
            grpc.CompressionProviders = [];
        });
        services.AddGrpcHealthChecks().AddCheck("read", routes);
        services.Configure<HealthCheckPublisherOptions>(health => health.Period = TimeSpan.FromSeconds(5));

        var server = builder.Build();
        var byPath = methods.All.ToFrozenDictionary(method => $"/{method.Name}");
        server.Use((http, next) =>
        {
            SilentConnections.Called(http);
            return IsGrpc(http.Request) && byPath.TryGetValue(http.Request.Path.Value ?? "", out var method)
                ? method.RunAsync(new GrpcCall(http, Budget, _backend.MaxMessageBytes), _backend)
                : next(http);
        });
        server.UseRouting();
        server.MapGrpcHealthChecksService();
        routes.Map(server, methods);
        return server;
    }

    private static bool IsGrpc(HttpRequest request) =>
        HttpProtocol.IsHttp2(request.Protocol) && HttpMethods.IsPost(request.Method)
        && request.ContentType is GrpcCall.ContentType or $"{GrpcCall.ContentType}+proto";

    // An etcd member exits when it is removed, and only closed connections make its clients use the other endpoints.
    private async Task WhileInClusterAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        var removed = _backend.Removed;
        if (removed.IsCancellationRequested) return;
        var lifetime = connection.Features.GetRequiredFeature<IConnectionLifetimeNotificationFeature>();
        await using var closing = removed.Register(lifetime.RequestClose);
        await next(connection);
    }

    private void Listen(
        ListenOptions listen, SilentConnections silent, NodeCredentials? credentials, RateLimitedLog log)
    {
        listen.Protocols = HttpProtocols.Http1AndHttp2;
        listen.Use(next => connection => WhileInClusterAsync(connection, next));
        listen.Use(next => connection => _backend.Metrics.WhileConnectedAsync(Front.Etcd, () => next(connection)));
        listen.Use(next => connection => silent.RunAsync(connection, async () =>
        {
            if (credentials is null) await PlainHttp2.DetectAsync(connection);
            await next(connection);
        }));
        if (credentials is not null)
            listen.UseHttps(
                ServerTls.Of(credentials, log, SslApplicationProtocol.Http2, SslApplicationProtocol.Http11));
    }
}
