using Microsoft.AspNetCore.Http;
using RecoverKV.Client;

namespace RecoverKV.Server.Web;

/// <summary>Responses of one line.</summary>
internal static class TextResponses
{
    /// <summary>Sends a status and a line of plain text.</summary>
    public static Task WriteTextAsync(this HttpContext http, int status, string line)
    {
        (http.Response.StatusCode, http.Response.ContentType) = (status, "text/plain; charset=utf-8");
        return http.Response.WriteAsync($"{Printable.Line(line)}\n", http.RequestAborted);
    }
}
