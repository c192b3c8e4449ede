using Microsoft.AspNetCore.Http;

namespace RecoverKV.Server.Web;

/// <summary>The paths of a port. Case and a trailing slash are ignored. Thread-safe once all are added.</summary>
/// <param name="notFound">The text of a 404, for a client that has chosen the wrong port.</param>
internal sealed class Routes(string notFound)
{
    private readonly Dictionary<string, (string[] Methods, RequestDelegate Serve)> _routes =
        new(StringComparer.OrdinalIgnoreCase);

    /// <summary>The paths, as they were added.</summary>
    public IEnumerable<string> Paths => _routes.Keys;

    /// <summary>Serves GET and HEAD.</summary>
    public void Get(string path, RequestDelegate serve) => Add(path, serve, HttpMethods.Get, HttpMethods.Head);

    /// <summary>Serves the given methods, or all if none is given. A path that ends in <c>/*</c> stands for all below
    /// it that have no route of their own.</summary>
    public void Add(string path, RequestDelegate serve, params string[] methods) => _routes.Add(path, (methods, serve));

    /// <summary>Serves a request, or answers 404 or 405.</summary>
    public Task ServeAsync(HttpContext http)
    {
        var path = http.Request.Path.Value is { Length: > 1 } given ? given.TrimEnd('/') : "/";
        var isFound = _routes.TryGetValue(path, out var route);
        if (!isFound && _routes.Keys.FirstOrDefault(key => IsBelow(path, key)) is { } parent)
            (isFound, route) = (true, _routes[parent]);
        if (!isFound) return http.WriteTextAsync(StatusCodes.Status404NotFound, $"not found; {notFound}");
        if (route.Methods is [] || route.Methods.Contains(http.Request.Method)) return route.Serve(http);
        http.Response.StatusCode = StatusCodes.Status405MethodNotAllowed;
        http.Response.Headers.Allow = string.Join(", ", route.Methods);
        return Task.CompletedTask;
    }

    private static bool IsBelow(string path, string pattern) =>
        pattern.EndsWith('*') && path.AsSpan().StartsWith(pattern.AsSpan(..^1), StringComparison.OrdinalIgnoreCase);
}
