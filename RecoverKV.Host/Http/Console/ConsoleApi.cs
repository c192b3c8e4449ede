using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using RecoverKV.Actors.Configuration;
using RecoverKV.Client;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace RecoverKV.Host.Http.WebConsole;

/// <summary>
/// The operations that the page calls. Each is a POST of a JSON object: a key may be too long for a URL, and a form on
/// another site cannot send that content type. An absent key or a failed condition is a result, not an error.
/// </summary>
internal sealed class ConsoleApi : IAsyncDisposable
{
    /// <summary>How many watches may be open at once.</summary>
    public const int MaxWatches = 16;

    // Each may hold a few MiB.
    private const int MaxConcurrentCalls = 8;

    // Two of the longest keys, with every byte escaped.
    private const int MaxRequestBytes = 1024 * 1024;

    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(5);

    private readonly SemaphoreSlim _calls = new(MaxConcurrentCalls);
    private readonly SemaphoreSlim _watches = new(MaxWatches);
    private readonly OwnNode _node;
    private readonly NodeSettings _settings;
    private readonly CancellationToken _stopping;
    private readonly ClusterMonitor _monitor;

    // A node whose console nobody uses needs no client for data.
    private readonly Lazy<ClientSource> _clients;

    public ConsoleApi(OwnNode node, CancellationToken stopping)
    {
        (_node, _settings, _stopping) = (node, node.Settings, stopping);
        _monitor = new ClusterMonitor(Connect(node, ClusterMonitor.StatusTimeout));
        _clients = new(() => Connect(node, Deadline));
    }

    private bool IsEditable => _settings.Http.Console == ConsoleAccess.ReadWrite;

    private int LongestWrite => _node.View is { } view ? view.MaxKeyBytes + view.MaxValueBytes : _settings.LongestWrite;

    /// <summary>Runs an operation, and sends its result or its error.</summary>
    public async Task RunAsync(HttpContext http, string operation)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(http.RequestAborted, _stopping);
        try
        {
            CheckRequest(http);
            await DispatchAsync(http, operation, ended.Token);
        }
        catch (Exception e) when (ErrorOf(e) is var (status, message))
        {
            await ConsoleJson.WriteErrorAsync(http, status, message);
        }
        catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException or IOException)
        {
            // The browser has gone or does not read, or the node is stopping.
            http.Abort();
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _monitor.DisposeAsync();
        if (_clients.IsValueCreated) await _clients.Value.DisposeAsync();
        _calls.Dispose();
        _watches.Dispose();
    }

    private static ClientSource Connect(OwnNode node, TimeSpan deadline) => new(
        OwnNode.Contact(node.Settings),
        new RecoverKvClientOptions { Tls = OwnNode.Tls(node.Settings), LocalNode = node, Deadline = deadline },
        followsNewCluster: true);

    private static void CheckRequest(HttpContext http)
    {
        if (!HttpMethods.IsPost(http.Request.Method))
        {
            http.Response.Headers.Allow = HttpMethods.Post;
            throw new BadHttpRequestException("expected a POST request", Status405MethodNotAllowed);
        }

        if (!http.Request.HasJsonContentType())
            throw new BadHttpRequestException("expected Content-Type: application/json", Status415UnsupportedMediaType);
    }

    private static (int Status, string Message)? ErrorOf(Exception exception) => exception switch
    {
        BadHttpRequestException e => (e.StatusCode, e.Message),
        JsonException e => (Status400BadRequest, $"invalid request: {e.Message}"),
        InvalidRequestException e => (Status400BadRequest, e.Message),
        CompactedException e => (Status410Gone, e.Message),
        RevisionUnknownException e => (Status410Gone, e.Message),
        RecoverKvException e => (Status503ServiceUnavailable, e.Message),
        _ => null,
    };

    private Task DispatchAsync(HttpContext http, string operation, CancellationToken ended) => operation switch
    {
        "cluster" => ClusterAsync(http, ended),
        "keys" => CallAsync<KeyList.Request, KeyList.Page>(http, KeyList.ReadAsync, ended),
        "get" => CallAsync<SingleKey.Get, SingleKey.Found>(http, SingleKey.GetAsync, ended),
        "leases" => CallAsync<LeaseList.Request, LeaseList.Page>(http, LeaseList.ReadAsync, ended),
        "watch" => WatchAsync(http, ended),
        "put" or "delete" when !IsEditable => throw new BadHttpRequestException(
            "the console is read-only: set recoverkv.http.console = read-write to allow edits", Status403Forbidden),
        "put" => CallAsync<SingleKey.Put, SingleKey.Edited>(
            http, SingleKey.PutAsync, ended, MaxRequestBytes + 2L * LongestWrite),
        "delete" => CallAsync<SingleKey.Delete, SingleKey.Edited>(http, SingleKey.DeleteAsync, ended),
        _ => throw new BadHttpRequestException($"unknown operation \"{operation}\"", Status404NotFound),
    };

    private async Task ClusterAsync(HttpContext http, CancellationToken ended)
    {
        var request = await ReadAsync<ClusterRequest>(http, maxBytes: 1024, ended);
        var (time, nodes, points, events, pool) = await _monitor.NextAsync(request.After, ended);
        await ConsoleJson.WriteLineAsync(
            http, new { Node = _settings.Self.Node.Name, IsEditable, time, nodes, points, events, pool }, ended);
    }

    private async Task CallAsync<TRequest, TResult>(
        HttpContext http, Func<RecoverKvClient, TRequest, CancellationToken, Task<TResult>> call,
        CancellationToken ended, long maxBytes = MaxRequestBytes)
    {
        if (!await _calls.WaitAsync(Deadline, ended))
            throw new BadHttpRequestException("the console is busy with other requests", Status429TooManyRequests);
        try
        {
            var request = await ReadAsync<TRequest>(http, maxBytes, ended);
            var result = await call(await _clients.Value.GetAsync(ended), request, ended);
            await ConsoleJson.WriteLineAsync(http, result, ended);
        }
        finally
        {
            _calls.Release();
        }
    }

    private async Task WatchAsync(HttpContext http, CancellationToken ended)
    {
        if (!await _watches.WaitAsync(TimeSpan.Zero, ended))
            throw new BadHttpRequestException(
                $"this node's console already has {MaxWatches} watches: stop one of them", Status429TooManyRequests);
        try
        {
            var request = await ReadAsync<LiveWatch.Request>(http, MaxRequestBytes, ended);
            await LiveWatch.RunAsync(
                await _clients.Value.GetAsync(ended), request,
                (batch, cancellation) => ConsoleJson.WriteLineAsync(http, batch, cancellation), ended);
        }
        finally
        {
            _watches.Release();
        }
    }

    private static Task<T> ReadAsync<T>(HttpContext http, long maxBytes, CancellationToken ended)
    {
        http.Features.GetRequiredFeature<IHttpMaxRequestBodySizeFeature>().MaxRequestBodySize = maxBytes;
        return ConsoleJson.ReadAsync<T>(http, ended);
    }

    /// <param name="After">The time of the last response that the page got.</param>
    private sealed record ClusterRequest(long After = 0);
}
