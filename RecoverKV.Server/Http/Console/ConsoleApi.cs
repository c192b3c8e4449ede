using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using RecoverKV.Actors.Configuration;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Writes;
using RecoverKV.Server.Store;
using RecoverKV.Server.Web;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace RecoverKV.Server.Http.WebConsole;

/// <summary>
/// The operations that the page calls. Each is a POST of a JSON object: a key may be too long for a URL, and a form on
/// another site cannot send that content type. An absent key or a failed condition is a result, not an error.
/// </summary>
internal sealed class ConsoleApi : IAsyncDisposable
{
    /// <summary>How many watches may be open at once.</summary>
    public const int MaxWatches = 16;

    /// <summary>The refusal of an edit.</summary>
    public const string ReadOnly = "the console is read-only: set recoverkv.http.console = read-write to allow edits";

    // A call that waits for its turn holds what has arrived of its request.
    private const int MaxConcurrentCalls = 8, MaxWaitingCalls = 64;

    // A call's client, and a page of its response.
    private const int CallBytes = 96 * 1024;

    // The copies of a request on its way to the sequencer.
    private const int MemoryPerByte = 5;

    // Two of the longest keys, with every byte escaped.
    private const int MaxRequestBytes = 1024 * 1024;

    // The longest name and password, likewise.
    private const int MaxLoginBytes = 8 * 1024;

    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(5);

    private readonly SemaphoreSlim _calls = new(MaxConcurrentCalls);
    private readonly SemaphoreSlim _watches = new(MaxWatches);
    private readonly NodeStore _node;
    private readonly NodeSettings _settings;
    private readonly CancellationToken _stopping;
    private readonly ClusterMonitor _monitor;
    private readonly ConsoleLogins _logins;
    private int _waitingCalls;

    public ConsoleApi(NodeStore node, CancellationToken stopping)
    {
        (_node, _settings, _stopping) = (node, node.Settings, stopping);
        _monitor = new ClusterMonitor(
            node.ClientOf(Principal.Anonymous, new RecoverKvClientOptions { Deadline = ClusterMonitor.StatusTimeout }));
        _logins = new ConsoleLogins(node);
    }

    private static BadHttpRequestException NoMemory =>
        new("this node has no memory for the request", Status429TooManyRequests);

    private bool IsEditable => _settings.Http.Console == ConsoleAccess.ReadWrite;

    private int LongestWrite => _node.View is { } view ? view.MaxKeyBytes + view.MaxValueBytes : _settings.LongestWrite;

    private long MaxPlanBytes => Math.Max(KeyRevert.MaxPlanBytes, 2L * LongestWrite);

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
            await ConsoleJson.WriteErrorAsync(http, status, message, isRefused: e is AccessDeniedException);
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
        _calls.Dispose();
        _watches.Dispose();
    }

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
        AuthenticationFailedException e => (Status401Unauthorized, e.Message),
        PermissionDeniedException e => (Status403Forbidden, e.Message),
        InvalidRequestException e => (Status400BadRequest, e.Message),
        CompactedException e => (Status410Gone, e.Message),
        RevisionUnknownException e => (Status410Gone, e.Message),
        RecoverKvException e => (Status503ServiceUnavailable, e.Message),
        _ => null,
    };

    private Task DispatchAsync(HttpContext http, string name, CancellationToken ended) => OperationOf(name) switch
    {
        ConsoleOperation.Cluster => ClusterAsync(http, ended),
        ConsoleOperation.Session => SessionAsync(http, ended),
        ConsoleOperation.Login => LoginAsync(http, ended),
        ConsoleOperation.Keys => CallAsync<KeyList.Request, KeyList.Page>(
            http,
            async (client, list, who, end) => await KeyList.ReadAsync(client, list, _logins.Readable(who), end) with
            {
                MayWrite = MayWrite(who, list.Prefix, null),
            }, ended),
        ConsoleOperation.Get => CallAsync<SingleKey.Get, SingleKey.Found>(
            http, async (client, get, who, end) => await SingleKey.GetAsync(client, get, end) with
            {
                MayWrite = MayWrite(who, "", get.Key),
            }, ended, workBytes: 2L * LongestWrite),
        ConsoleOperation.Leases => CallAsync<LeaseList.Request, LeaseList.Page>(
            http, (client, list, who, end) => LeaseList.ReadAsync(client, list, _logins.Readable(who), end), ended),
        ConsoleOperation.Users => CallAsync<AccessList.Request, AccessList.Page<AccessList.UserRow>>(
            http, (client, list, who, end) => AccessList.UsersAsync(client, list, _logins.LimitedUser(who), end),
            ended),
        ConsoleOperation.Roles => CallAsync<AccessList.Request, AccessList.Page<AccessList.RoleRow>>(
            http, (client, list, who, end) => AccessList.RolesAsync(client, list, _logins.LimitedUser(who), end),
            ended),
        ConsoleOperation.Spaces => CallAsync<JsonElement, IReadOnlyList<SpaceInfo>>(
            http, (client, _, _, end) => client.ListSpacesAsync(end), ended, maxBytes: 1024),
        ConsoleOperation.Watch => WatchAsync(http, ended),
        ConsoleOperation.History => CallAsync<KeyHistory.ListRevisions, KeyHistory.Revisions>(
            http, async (client, list, who, end) => await KeyHistory.RevisionsAsync(client, list, end) with
            {
                MayWrite = MayWrite(who, list.Prefix, list.Key),
            }, ended, workBytes: KeyHistory.Memory),
        ConsoleOperation.Changes => CallAsync<KeyHistory.ListChanges, KeyHistory.Changes>(
            http, (client, list, _, end) => KeyHistory.ChangesAsync(client, list, end), ended,
            workBytes: KeyHistory.Memory),
        ConsoleOperation.Compare => CallAsync<KeyVersions.Compare, KeyVersions.Difference>(
            http, (client, compare, _, end) => KeyVersions.CompareAsync(client, compare, end), ended,
            workBytes: JsonFields.Memory + (long)KeyVersions.MemoryPerByte * LongestWrite),
        { } operation when IsEdit(operation) && !IsEditable =>
            throw new BadHttpRequestException(ReadOnly, Status403Forbidden),
        ConsoleOperation.Put => EditAsync<SingleKey.Put, SingleKey.Edited>(
            http, SingleKey.PutAsync, ended, MaxRequestBytes + 2L * LongestWrite),
        ConsoleOperation.Delete => EditAsync<SingleKey.Delete, SingleKey.Edited>(http, SingleKey.DeleteAsync, ended),
        // The plan, and as much again for the pages that it reads and the transactions that it writes.
        ConsoleOperation.Revert => CallAsync<KeyRevert.Revert, KeyRevert.Outcome>(
            http, (client, revert, _, end) => KeyRevert.RunAsync(client, revert, MaxPlanBytes, end, _stopping), ended,
            workBytes: 2 * MaxPlanBytes),
        _ => throw new BadHttpRequestException($"unknown operation \"{name}\"", Status404NotFound),
    };

    /// <summary>Whether a read-only console refuses an operation.</summary>
    public static bool IsEdit(ConsoleOperation operation) =>
        operation is ConsoleOperation.Put or ConsoleOperation.Delete or ConsoleOperation.Revert;

    public static ConsoleOperation? OperationOf(string name) => Enum.GetValues<ConsoleOperation>()
        .Cast<ConsoleOperation?>().FirstOrDefault(it => JsonNamingPolicy.CamelCase.ConvertName($"{it}") == name);

    private bool MayWrite(Principal principal, string prefix, string? key) =>
        _logins.MayWrite(principal, KeyHistory.RangeOf(prefix, key));

    private async Task ClusterAsync(HttpContext http, CancellationToken ended)
    {
        var request = await ReadAsync<ClusterRequest>(http, maxBytes: 1024, ended);
        var (time, nodes, points, events, pool, health) = await _monitor.NextAsync(request.After, ended);
        var (node, isAuthEnabled) = (_settings.Self.Node.Name, _logins.IsEnabled);
        var response = new ClusterResponse(
            node, IsEditable, isAuthEnabled, time, nodes, points, events, pool, health.Verdict, health.Reasons);
        await ConsoleJson.WriteLineAsync(http, response, ended);
    }

    private async Task SessionAsync(HttpContext http, CancellationToken ended) =>
        await ConsoleJson.WriteLineAsync(http, await _logins.SessionAsync(http), ended);

    private async Task LoginAsync(HttpContext http, CancellationToken ended)
    {
        var credentials = await ReadAsync<ConsoleLogins.Credentials>(http, MaxLoginBytes, ended);
        await ConsoleJson.WriteLineAsync(http, await _logins.LoginAsync(http, credentials), ended);
    }

    private Task EditAsync<TRequest, TResult>(
        HttpContext http, Func<IWriter, TRequest, CancellationToken, Task<TResult>> edit, CancellationToken ended,
        long maxBytes = MaxRequestBytes) => _node.IsOutside
        ? CallAsync<TRequest, TResult>(http, (client, request, _, end) => edit(client, request, end), ended, maxBytes)
        : ServeAsync<TRequest, TResult>(
            http, (request, who) => edit(_node.WriterOf(who) with { Timeout = Deadline }, request, ended), maxBytes,
            ended);

    private Task CallAsync<TRequest, TResult>(
        HttpContext http, Func<RecoverKvClient, TRequest, Principal, CancellationToken, Task<TResult>> call,
        CancellationToken ended, long maxBytes = MaxRequestBytes, long workBytes = 0) => ServeAsync<TRequest, TResult>(
        http, async (request, principal) =>
        {
            await using var client = await ConnectAsync(principal, ended);
            return await call(client, request, principal, ended);
        }, maxBytes, ended, workBytes);

    private async Task ServeAsync<TRequest, TResult>(
        HttpContext http, Func<TRequest, Principal, Task<TResult>> call, long maxBytes, CancellationToken ended,
        long workBytes = 0)
    {
        var principal = await _logins.PrincipalAsync(http);
        if (!await WaitForTurnAsync(ended))
            throw new BadHttpRequestException("the console is busy with other requests", Status429TooManyRequests);
        try
        {
            var request = await ReadAsync<TRequest>(http, maxBytes, ended, CallBytes + workBytes);
            await ConsoleJson.WriteLineAsync(http, await call(request, principal), ended);
        }
        finally
        {
            _calls.Release();
        }
    }

    private async Task<bool> WaitForTurnAsync(CancellationToken ended)
    {
        try
        {
            return Interlocked.Increment(ref _waitingCalls) <= MaxWaitingCalls
                && await _calls.WaitAsync(Deadline, ended);
        }
        finally
        {
            Interlocked.Decrement(ref _waitingCalls);
        }
    }

    private async Task WatchAsync(HttpContext http, CancellationToken ended)
    {
        var principal = await _logins.PrincipalAsync(http);
        if (!await _watches.WaitAsync(TimeSpan.Zero, ended))
            throw new BadHttpRequestException(
                $"this node's console already has {MaxWatches} watches: stop one of them", Status429TooManyRequests);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(ended, _node.CutOff);
        try
        {
            using var memory = new Reservation(_node.Budget.Watches);
            if (!memory.TryGrowTo(LiveWatch.Memory)) throw NoMemory;
            var request = await ReadAsync<LiveWatch.Request>(http, MaxRequestBytes, ended);
            // Large requests wait until no other holds any of their memory.
            http.Features.GetRequiredFeature<Reservation>().Dispose();
            await using var client = await ConnectAsync(principal, ended);
            await LiveWatch.RunAsync(
                client, request, (batch, limit) => ConsoleJson.WriteLineAsync(http, batch, limit), end.Token);
        }
        catch (OperationCanceledException) when (end.IsCancellationRequested && !ended.IsCancellationRequested)
        {
            throw Client.Akka.Store.LocalReplica.WatchEnded;
        }
        finally
        {
            _watches.Release();
        }
    }

    private Task<RecoverKvClient> ConnectAsync(Principal principal, CancellationToken ended) =>
        _node.ConnectAsync(principal, ended, new() { Deadline = Deadline, ConnectTimeout = Deadline });

    // The reservation lasts until the response has been sent.
    private async Task<T> ReadAsync<T>(HttpContext http, long maxBytes, CancellationToken ended, long workBytes = 0)
    {
        var memory = new Reservation(_node.Budget.Requests);
        http.Features.Set(memory);
        http.Response.RegisterForDispose(memory);
        var bytes = workBytes + MemoryPerByte * Math.Min(http.Request.ContentLength ?? maxBytes, maxBytes);
        if (!await _node.Budget.ReserveRequestAsync(memory, bytes, ended)) throw NoMemory;
        http.Features.GetRequiredFeature<IHttpMaxRequestBodySizeFeature>().MaxRequestBodySize = maxBytes;
        return await ConsoleJson.ReadAsync<T>(http, ended);
    }

    /// <param name="After">The time of the last response that the page got.</param>
    public sealed record ClusterRequest(long After = 0);

    public sealed record ClusterResponse(
        string Node, bool IsEditable, bool IsAuthEnabled, double Time, IReadOnlyList<NodeView> Nodes,
        IReadOnlyList<TrafficPoint> Points, IReadOnlyList<ClusterEvent> Events, IReadOnlyList<PoolView> Pool,
        string Verdict, IReadOnlyList<string> Reasons);
}
