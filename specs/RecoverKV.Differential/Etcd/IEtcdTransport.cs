using System.Text.Json.Nodes;

namespace RecoverKV.Differential.Etcd;

/// <summary>A way to call etcd's API. Messages are given and returned in the format of the JSON gateway.</summary>
internal interface IEtcdTransport : IDisposable
{
    /// <summary>Calls the method that has this path in the JSON gateway.</summary>
    /// <returns>The response, or an error with <c>error</c> and <c>code</c>.</returns>
    Task<JsonObject> CallAsync(string path, JsonObject request, string? token);

    /// <summary>Opens a watch stream, sends one request, and returns the responses.</summary>
    IAsyncEnumerable<JsonObject> WatchAsync(JsonObject request, string? token, CancellationToken cancellation);
}
