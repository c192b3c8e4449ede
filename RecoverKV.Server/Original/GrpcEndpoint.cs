using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using RecoverKV.Actors;
using RecoverKV.Actors.Monitoring;
using RecoverKV.Actors.Network;
using RecoverKV.Client;
using RecoverKV.Server.Web;

namespace RecoverKV.Server.Original;

/// <summary>The port for the clients of the original: their service, reflection and the health service.</summary>
internal sealed class GrpcEndpoint : IAsyncDisposable
{
    // What a message may have beside its key and value.
    private const int Overhead = 4 * 1024;

    private const int MaxConnections = 1000, MaxStreamsPerConnection = 100;

    private static readonly TimeSpan DiscardTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan HealthTimeout = TimeSpan.FromSeconds(2);

    private readonly GrpcRoutes _methods;
    private readonly GrpcOptions _options;
    private readonly ClientSource _nodes;
    private readonly WebServer _server;
    private int _calls, _discards;
    private int _disposed;

    private GrpcEndpoint(GrpcOptions options)
    {
        (_options, _nodes) = (options, options.ConnectToNodes());
        const string name = "the gRPC port";
        var wrongPort = options.LocalNode is { } node
            ? WrongPort.MessageForHttp(name, node.Settings)
            : "this port serves only the gRPC clients of the original RecoverKV";
        _methods = new GrpcRoutes(wrongPort);
        _server = new WebServer(
            new WebPort(name, options.Host, options.Port, $"gRPC port with {options.PortSetting}", options.Notice)
            {
                Resolver = options.Resolver,
                NativeAddress = options.Contact is [var first, ..] ? first : null,
                WrongPortMessage = wrongPort,
                Protocols = HttpProtocols.Http2,
                MaxConnections = MaxConnections,
                Memory = options.Budget.Connections,
                Credentials = options.Credentials,
                Failed = options.LocalNode?.Fail,
                Configure = kestrel => SetLimits(kestrel.Limits),
                OnConnection = (connection, next) =>
                    options.Metrics.WhileConnectedAsync(Front.Original, () => next(connection)),
            });
        new OriginalService(options, _nodes, new ClientRecords(options.Consistency)).AddTo(_methods);
        new GrpcHealth(IsServingAsync, _server.Stopping).AddTo(_methods);
        ReflectionService.AddTo(_methods);
    }

    /// <summary>Listens, and looks for the nodes meanwhile.</summary>
    /// <exception cref="NodeFailedException">It cannot listen there.</exception>
    public static async Task<GrpcEndpoint> StartAsync(GrpcOptions options)
    {
        var endpoint = new GrpcEndpoint(options);
        await endpoint._server.StartAsync(endpoint.ServeAsync, endpoint);
        return endpoint;
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _disposed, 1) != 0) return;
        await _server.DisposeAsync();
        await _nodes.DisposeAsync();
    }

    private void SetLimits(KestrelServerLimits limits)
    {
        // A call checks the size of each message.
        limits.MaxRequestBodySize = null;
        // A client that sends very slowly holds memory for a bounded time.
        limits.RequestHeadersTimeout = TimeSpan.FromSeconds(10);
        limits.MinRequestBodyDataRate = new(bytesPerSecond: 4 * 1024, gracePeriod: TimeSpan.FromSeconds(10));
        limits.MaxRequestHeadersTotalSize = 16 * 1024;
        limits.Http2.MaxStreamsPerConnection = MaxStreamsPerConnection;
        _options.Budget.SetWindows(limits.Http2);
    }

    private Task ServeAsync(HttpContext http) => GrpcRoutes.IsGrpc(http.Request)
        ? ServeCallAsync(http)
        : http.WriteTextAsync(StatusCodes.Status415UnsupportedMediaType, "this port serves only gRPC");

    private async Task ServeCallAsync(HttpContext http)
    {
        var isUnread = false;
        var call = new GrpcCall(http, _options.Budget, _options.LongestWrite + Overhead, response =>
        {
            isUnread = response is null;
            return Refusal.NoMemory(http, response);
        });
        try
        {
            // Idle streams on this port must not use up the calls of etcd's port.
            isUnread = Interlocked.Increment(ref _calls) > _options.Budget.MaxCalls / 2;
            await (isUnread
                ? call.RunAsync(_ => throw RpcCall.Error(StatusCode.ResourceExhausted, "too many calls"))
                : _methods.ServeAsync(call));
        }
        finally
        {
            Interlocked.Decrement(ref _calls);
        }

        // A client of the reflection service waits for a response before it ends its request.
        if (isUnread && !http.Request.Path.Value!.StartsWith("/grpc.reflection", StringComparison.Ordinal))
            await DiscardRequestAsync(http);
    }

    // Kestrel keeps a stream for 5 s if its request was not read to the end. With twice the limit of streams, it resets
    // new ones and then closes the connection, which would fail the calls that were not refused.
    private async Task DiscardRequestAsync(HttpContext http)
    {
        using var timeout = new CancellationTokenSource(DiscardTimeout);
        if (Interlocked.Increment(ref _discards) <= _options.Budget.MaxCalls / 8)
            await DiscardAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Interlocked.Decrement(ref _discards);

        async Task DiscardAsync() => await http.Request.BodyReader.CopyToAsync(Stream.Null, timeout.Token);
    }

    private async Task<bool> IsServingAsync(CancellationToken cancellation)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        end.CancelAfter(HealthTimeout);
        try
        {
            var store = await _nodes.GetAsync(end.Token);
            await store.GetAsync(ReservedKeys.Probe, _options.Consistency, end.Token);
            return true;
        }
        catch (Exception e) when (e is RecoverKvException or OperationCanceledException or ObjectDisposedException)
        {
            return false;
        }
    }
}
