using Microsoft.AspNetCore.Http;
using RecoverKV.Actors.Configuration;
using RecoverKV.Client;
using RecoverKV.Server.Spaces;
using RecoverKV.Server.Spaces.Fronts;
using RecoverKV.Server.Web;

namespace RecoverKV.Server.Http.WebConsole;

/// <summary>The console of each key space, under <c>/spaces/NAME/</c>. This node serves the page and applies its own
/// guards. A node with a replica serves the API.</summary>
internal sealed class SpaceConsoles(NodeSettings settings, Routes routes, KeySpaces spaces)
{
    public const string Prefix = "/spaces/";

    private readonly ConsoleGuard _guard = new(settings);
    private readonly HashSet<string> _files = [.. PageFile.All().Select(file => file.Path)];

    public Task ServeAsync(HttpContext http)
    {
        ConsoleGuard.SetHeaders(http.Response);
        var parts = http.Request.Path.Value![Prefix.Length..].Split('/', 2);
        if (SpaceName.Check(parts[0]) is { } problem)
            return http.WriteTextAsync(StatusCodes.Status404NotFound, problem);
        if (!spaces.Calls.TryClaim(parts[0], http.Features)) http.Response.Headers.Connection = "close";
        if (parts is not [var name, var rest])
        {
            // The page's URLs are relative.
            http.Response.Redirect($"{parts[0]}/");
            return Task.CompletedTask;
        }

        var path = $"/{rest}";
        http.Request.Path = new PathString(path);
        if (_files.Contains(path)) return routes.ServeAsync(http);
        if (!path.StartsWith(ConsoleRoutes.Api, StringComparison.Ordinal)
            || ConsoleApi.OperationOf(path[ConsoleRoutes.Api.Length..]) is not { } operation)
            return http.WriteTextAsync(StatusCodes.Status404NotFound, "the console has no such page");
        return name == SpaceName.Default && !spaces.Host.ForwardsDefault
            ? routes.ServeAsync(http)
            : CallAsync(http, name, operation);
    }

    private Task CallAsync(HttpContext http, string space, ConsoleOperation operation)
    {
        if ((_guard.WhyWrongHost(http.Request) ?? ConsoleGuard.WhyOtherSite(http.Request)) is { } why)
            return ConsoleJson.WriteErrorAsync(http, StatusCodes.Status403Forbidden, why);
        if (ConsoleApi.IsEdit(operation) && settings.Http.Console != ConsoleAccess.ReadWrite)
            return ConsoleJson.WriteErrorAsync(http, StatusCodes.Status403Forbidden, ConsoleApi.ReadOnly);

        // Both have been checked, and the node with the replica does not know this node's host names.
        http.Request.Headers.Host = "localhost";
        http.Request.Headers.Remove("Origin");
        return spaces.Calls.ServeAsync(space, SpaceApi.Console, http);
    }
}
