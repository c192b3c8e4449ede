using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Grpc.Health.V1;
using Grpc.Reflection;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using RecoverKV.Actors;
using RecoverKV.Actors.Monitoring;
using RecoverKV.Actors.Network;
using RecoverKV.Client;
using ServiceDescriptor = Google.Protobuf.Reflection.ServiceDescriptor;

namespace RecoverKV.Server.Grpc;

/// <summary>Serves the clients of the original: HTTP/2, their service, reflection, and the standard service of
/// health.</summary>
internal sealed class GrpcEndpoint : IAsyncDisposable
{
    /// <summary>Room in a message beside its key and value. A larger one is answered with RESOURCE_EXHAUSTED before it
    /// is read.</summary>
    private const int Beside = 4 * 1024;

    private const int MaxConnections = 1000, MaxCallsOfOne = 100, Window = 128 * 1024;

    // Who sends slower than any line holds memory for so long and no longer (SilentConnections.cs: a connection).
    private static readonly TimeSpan HeadersLimit = TimeSpan.FromSeconds(10);
    private static readonly MinDataRate SlowestUpload = new(
        bytesPerSecond: 4 * 1024, gracePeriod: TimeSpan.FromSeconds(10));

    private static readonly TimeSpan LastCalls = TimeSpan.FromSeconds(2);

    private readonly WebApplication _server;
    private readonly ClientSource _nodes;
    private int _disposed;

    private GrpcEndpoint(WebApplication server, ClientSource nodes, GrpcOptions options)
    {
        (_server, _nodes) = (server, nodes);
        _ = options.Credentials?.WatchAsync(options.Notice, () => Volatile.Read(ref _disposed) != 0);
    }

    /// <summary>Listens, and looks for the nodes meanwhile.</summary>
    /// <exception cref="NodeFailedException">It cannot listen there.</exception>
    public static async Task<GrpcEndpoint> StartAsync(GrpcOptions options)
    {
        var addresses = await ResolveAsync(options);
        var nodes = options.ConnectToNodes();
        var server = Build(options, nodes, addresses);
        try
        {
            await server.StartAsync();
            return new GrpcEndpoint(server, nodes, options);
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            await server.DisposeAsync();
            await nodes.DisposeAsync();
            throw ListenFailure.Of(
                e, "gRPC", options.Host, options.Port, $"gRPC port with {options.PortSetting}");
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _disposed, 1) != 0) return;
        using (var timeout = new CancellationTokenSource(LastCalls)) await _server.StopAsync(timeout.Token);
        await _server.DisposeAsync();
        await _nodes.DisposeAsync();
    }

    private static WebApplication Build(GrpcOptions options, ClientSource nodes, IReadOnlyList<IPAddress> addresses)
    {
        var tls = options.Credentials is { } credentials
            ? ServerTls.Of(credentials, new RateLimitedLog(options.Notice), SslApplicationProtocol.Http2)
            : null;
        var silent = new SilentConnections();
        // Empty: neither files nor variables of ASP.NET have a say, and nothing logs.
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.AddServerHeader = false;
            var limits = kestrel.Limits;
            limits.MaxRequestBodySize = options.LongestWrite + Beside;
            limits.MaxConcurrentConnections = MaxConnections;
            limits.RequestHeadersTimeout = HeadersLimit;
            limits.MinRequestBodyDataRate = SlowestUpload;
            limits.MaxRequestHeadersTotalSize = 16 * 1024;
            limits.Http2.MaxStreamsPerConnection = MaxCallsOfOne;
            // What comes before a call has begun to read it.
            limits.Http2.InitialConnectionWindowSize = 2 * Window;
            limits.Http2.InitialStreamWindowSize = Window;
            // Some clients resolve localhost to ::1 first.
            if (addresses.Count == 0) kestrel.ListenLocalhost(options.Port, Listen);
            foreach (var address in addresses) kestrel.Listen(address, options.Port, Listen);
        });
        var services = builder.Services;
        services.AddSingleton<IConnectionListenerFactory>(new BoundedListeners(silent));
        services.AddRoutingCore();
        services.AddSingleton<IHostLifetime, NoLifetime>();
        services.AddSingleton(new OriginalService(options, nodes, new ClientRecords(options.Consistency)));
        services.AddGrpc(grpc =>
        {
            grpc.MaxReceiveMessageSize = options.LongestWrite + Beside;
            grpc.MaxSendMessageSize = null;
            // Few bytes must not become many: nothing compressed is taken, which the original's clients do not send.
            grpc.CompressionProviders = [];
        });
        services.AddGrpcHealthChecks().AddCheck("store", new EndpointHealth(options, nodes));
        services.Configure<HealthCheckPublisherOptions>(
            p => (p.Delay, p.Period) = (TimeSpan.Zero, TimeSpan.FromSeconds(5)));
        ServiceDescriptor[] described = [StringTypes.Describe(), Health.Descriptor];
        services.AddSingleton(new ReflectionServiceImpl(described));
        services.AddSingleton(new ReflectionV1ServiceImpl(described));

        var server = builder.Build();
        var calls = options.Calls;
        server.Use((context, next) =>
        {
            SilentConnections.Called(context);
            return calls.RunAsync(context, () => next(context));
        });
        server.MapGrpcService<OriginalService>();
        server.MapGrpcHealthChecksService();
        server.MapGrpcService<ReflectionServiceImpl>();
        server.MapGrpcService<ReflectionV1ServiceImpl>();
        return server;

        void Listen(ListenOptions listen)
        {
            listen.Protocols = HttpProtocols.Http2;
            listen.Use(next => connection => options.Metrics.WhileConnectedAsync(
                Front.Original, () => silent.RunAsync(connection, () => next(connection))));
            if (tls is not null) listen.UseHttps(tls);
        }
    }

    /// <summary>The addresses to listen on; none: both of loopback.</summary>
    internal static async Task<IReadOnlyList<IPAddress>> ResolveAsync(GrpcOptions options)
    {
        if (options.Host.Equals("localhost", StringComparison.OrdinalIgnoreCase)) return [];
        try
        {
            return await ListenAddresses.OfAsync(options.Host, options.Resolver);
        }
        catch (SocketException e)
        {
            throw new NodeFailedException($"gRPC cannot listen on {options.Host}: {e.Message}");
        }
    }
}
