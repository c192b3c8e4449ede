using Microsoft.AspNetCore.Http;

namespace RecoverKV.Server.Http.WebConsole;

/// <summary>A file of the <c>Page</c> directory, which is embedded in the program.</summary>
/// <param name="Resource">The name of the resource, such as <c>console/main.js</c>.</param>
internal sealed record PageFile(string Resource)
{
    /// <summary>The path of its URL.</summary>
    public string Path => Resource == "console/index.html" ? "/" : $"/{Resource}";

    /// <summary>All the files.</summary>
    public static IEnumerable<PageFile> All() => typeof(PageFile).Assembly.GetManifestResourceNames()
        .Where(name => name.StartsWith("console/", StringComparison.Ordinal))
        .Select(name => new PageFile(name));

    /// <summary>Sends the file as the response.</summary>
    public async Task SendAsync(HttpContext http)
    {
        await using var content = typeof(PageFile).Assembly.GetManifestResourceStream(Resource)!;
        http.Response.ContentLength = content.Length;
        http.Response.ContentType = System.IO.Path.GetExtension(Resource) switch
        {
            ".html" => "text/html; charset=utf-8",
            ".css" => "text/css; charset=utf-8",
            ".js" => "text/javascript; charset=utf-8",
            ".svg" => "image/svg+xml",
            _ => "application/octet-stream",
        };
        await content.CopyToAsync(http.Response.Body, http.RequestAborted);
    }
}
