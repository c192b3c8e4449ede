using Microsoft.AspNetCore.Http;
using RecoverKV.Server.Store;
using RecoverKV.Server.Web;

namespace RecoverKV.Server.Http.WebConsole;

/// <summary>The web console: its page at <c>/</c>, and the page's files and API under <c>/console/</c>.</summary>
internal sealed class ConsoleRoutes : IAsyncDisposable
{
    public const string Api = "/console/api/";

    private readonly ConsoleGuard _guard;
    private readonly ConsoleApi _api;

    /// <summary>Adds the routes, and starts to sample the cluster.</summary>
    /// <param name="routes">The routes of the node's HTTP port.</param>
    /// <param name="node">The node.</param>
    /// <param name="stopping">Ends the watches and the requests that wait.</param>
    public ConsoleRoutes(Routes routes, NodeStore node, CancellationToken stopping)
    {
        _guard = new ConsoleGuard(node.Settings);
        _api = new ConsoleApi(node, stopping);
        foreach (var file in PageFile.All()) routes.Get(file.Path, http => ServeAsync(http, file));
        routes.Add($"{Api}*", CallAsync);
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _api.DisposeAsync();

    // Other sites may link to the page, which holds no data.
    private Task ServeAsync(HttpContext http, PageFile file)
    {
        ConsoleGuard.SetHeaders(http.Response);
        return _guard.WhyWrongHost(http.Request) is { } why
            ? http.WriteTextAsync(StatusCodes.Status403Forbidden, why)
            : file.SendAsync(http);
    }

    // Every request for data passes through here.
    private Task CallAsync(HttpContext http)
    {
        ConsoleGuard.SetHeaders(http.Response);
        return (_guard.WhyWrongHost(http.Request) ?? ConsoleGuard.WhyOtherSite(http.Request)) is { } why
            ? ConsoleJson.WriteErrorAsync(http, StatusCodes.Status403Forbidden, why)
            : _api.RunAsync(http, http.Request.Path.Value![Api.Length..].TrimEnd('/'));
    }
}
