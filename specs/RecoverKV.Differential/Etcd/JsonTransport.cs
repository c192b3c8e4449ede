using System.Net;
using System.Net.Http.Json;
using System.Runtime.CompilerServices;
using System.Text.Json.Nodes;

namespace RecoverKV.Differential.Etcd;

/// <summary>etcd's JSON gateway. An error also has its HTTP status, as <c>http</c>.</summary>
internal sealed class JsonTransport(HttpMessageHandler connections) : IEtcdTransport
{
    private readonly HttpClient _http = new(connections) { BaseAddress = new Uri("http://localhost/v3/") };

    public async Task<JsonObject> CallAsync(string path, JsonObject request, string? token)
    {
        using var post = Post(path, request, token);
        using var response = await _http.SendAsync(post);
        var body = (await response.Content.ReadFromJsonAsync<JsonObject>())!;
        if (response.StatusCode != HttpStatusCode.OK) body["http"] = (int)response.StatusCode;
        return body;
    }

    public async IAsyncEnumerable<JsonObject> WatchAsync(
        JsonObject request, string? token, [EnumeratorCancellation] CancellationToken cancellation)
    {
        using var post = Post("watch", request, token);
        using var response = await _http.SendAsync(post, HttpCompletionOption.ResponseHeadersRead, cancellation);
        using var lines = new StreamReader(await response.Content.ReadAsStreamAsync(cancellation));
        while (await lines.ReadLineAsync(cancellation) is { } line)
            if (line.Length > 0) yield return JsonNode.Parse(line)!["result"]!.AsObject();
    }

    public void Dispose() => _http.Dispose();

    private static HttpRequestMessage Post(string path, JsonObject request, string? token)
    {
        var post = new HttpRequestMessage(HttpMethod.Post, path) { Content = JsonContent.Create(request) };
        if (token is not null) post.Headers.TryAddWithoutValidation("Authorization", token);
        return post;
    }
}
