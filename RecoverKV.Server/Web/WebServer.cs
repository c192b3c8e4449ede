using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using RecoverKV.Actors;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Network;

namespace RecoverKV.Server.Web;

/// <summary>The HTTP server of a front. It is Kestrel without ASP.NET's host, so it reads no files or variables, logs
/// only unhandled exceptions and leaves signals to the program.</summary>
internal sealed class WebServer(WebPort port) : IAsyncDisposable
{
    private static readonly TimeSpan ShutdownTimeout = TimeSpan.FromSeconds(2);

    // Many clients may connect at the same moment. Each has this long for its first request.
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(10);

    private readonly CancellationTokenSource _stopping = new();
    private readonly PortConnections _connections = new(port.MaxConnections, port.Memory, port.Spared);
    private KestrelServer? _kestrel;

    /// <summary>Cancelled when the server begins to stop. It should end the front's streams.</summary>
    public CancellationToken Stopping => _stopping.Token;

    /// <summary>Starts to listen.</summary>
    /// <param name="serve">Serves a request.</param>
    /// <param name="front">The server's owner, which is disposed if the start fails.</param>
    /// <exception cref="NodeFailedException">It cannot listen on its address.</exception>
    public async Task StartAsync(RequestDelegate serve, IAsyncDisposable front)
    {
        var application = new HttpApplication(ServeAsync, new FrontErrors(port.Log));
        try
        {
            var options = new KestrelServerOptions { AddServerHeader = false };
            port.Configure(options);
            options.ConfigureEndpointDefaults(
                listen => listen.Use(next => connection => application.RunAsync(connection, next)));
            foreach (var url in port.Addresses) await AddAsync(options, url);
            var listeners = new BoundedListeners(
                _connections, port.Opening, cause => port.Failed?.Invoke(NodeSockets.PortLost(port.Name, cause)),
                port.Memory);
            _kestrel = new KestrelServer(Options.Create(options), listeners, NullLoggerFactory.Instance);
            await _kestrel.StartAsync(application, CancellationToken.None);
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            await front.DisposeAsync();
            var place = string.Join(" or ", port.Addresses.Select(url => url.Endpoint));
            throw new NodeFailedException(e.InnerException is AddressInUseException
                ? $"{place} is in use: stop the process that listens on it, or choose another {port.Remedy}"
                : $"{port.Name} cannot listen on {place}: {FailureText.Cause(e)}");
        }

        Task ServeAsync(HttpContext http)
        {
            http.Features.Get<PortConnections.Place>()?.EndSilence();
            return serve(http);
        }
    }

    /// <summary>Ends the streams, and gives other requests a moment to finish.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        using var timeout = new CancellationTokenSource(ShutdownTimeout);
        if (_kestrel is not null) await _kestrel.StopAsync(timeout.Token);
        _kestrel?.Dispose();
    }

    // etcd's Go client connects to all its endpoints and may use only one, so a silent connection stays open unless
    // there are many.
    private static async Task KeepPlaceAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        using var place = connection.Features.GetRequiredFeature<PortConnections.Place>();
        await using var timer = new Timer(_ => place.CloseExcessSilent(), null, Grace, Timeout.InfiniteTimeSpan);
        await next(connection);
    }

    private async Task AddAsync(KestrelServerOptions options, ListenUrl url)
    {
        foreach (var address in await ListenAddresses.OfAsync(url.Host, port.Resolver, port.Log))
            options.Listen(new IPEndPoint(address, url.Port), listen => Listen(listen, url.Tls));
    }

    private void Listen(ListenOptions listen, bool hasTls)
    {
        listen.Protocols = port.Protocols;
        listen.Use(next => connection => KeepPlaceAsync(connection, next));
        listen.Use(next => connection => ConnectionBuffers.RunAsync(connection, next, port.Memory));
        listen.Use(next => connection => OtherProtocols.RunAsync(connection, next, port));
        if (hasTls)
        {
            ServerTls.Use(listen, port, port.Credentials!);
            listen.Use(next => connection => OtherProtocols.RunAsync(connection, next, port));
        }
        else if (port.Protocols == HttpProtocols.Http1AndHttp2)
        {
            listen.Use(next => connection => PlainHttp2.RunAsync(connection, next, Stopping));
        }

        listen.Use(next => connection => BalancedConnections.RunAsync(connection, next, port, Stopping));
        listen.Use(next => connection => port.OnConnection(connection, next));
    }
}
