using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Text.Json;
using System.Text.Json.Nodes;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Differential.Etcd;

/// <summary>An etcd, asked by its JSON gateway.</summary>
internal sealed class EtcdStore : IStore
{
    private readonly EtcdProcess? _process;
    private readonly HttpClient _http;

    private EtcdStore(EtcdProcess process)
    {
        _process = process;
        _http = new HttpClient(new SocketsHttpHandler { ConnectCallback = ConnectAsync, UseProxy = false })
        {
            BaseAddress = new Uri("http://etcd/v3/"),
        };
    }

    private EtcdStore(Uri server) =>
        _http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new Uri(server, "/v3/") };

    private async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext _, CancellationToken cancellation)
    {
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            await socket.ConnectAsync(new UnixDomainSocketEndPoint(_process!.Socket), cancellation);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Any running server of etcd's API.</summary>
    public static EtcdStore At(Uri server) => new(server);

    /// <summary>Starts an empty one.</summary>
    public static async Task<EtcdStore> StartAsync() => new(await EtcdProcess.StartAsync());

    public async Task<Answer> DoAsync(Request request)
    {
        var (path, body) = EtcdRequests.Of(request);
        using var response = await SendAsync(path, body, HttpCompletionOption.ResponseContentRead);
        using var answer = JsonDocument.Parse(await response.Content.ReadAsByteArrayAsync());
        return EtcdAnswers.Of(request, answer.RootElement);
    }

    public async Task<IEvents> WatchAsync(WatchRequest request) => await EtcdEvents.BeginAsync(
        await SendAsync("watch", EtcdRequests.Of(request), HttpCompletionOption.ResponseHeadersRead));

    private async Task<HttpResponseMessage> SendAsync(string path, JsonObject body, HttpCompletionOption until)
    {
        using var content = new ByteArrayContent(JsonSerializer.SerializeToUtf8Bytes(body));
        content.Headers.ContentType = new MediaTypeHeaderValue("application/json");
        using var request = new HttpRequestMessage(HttpMethod.Post, path) { Content = content };
        return await _http.SendAsync(request, until);
    }

    public ValueTask DisposeAsync()
    {
        _http.Dispose();
        _process?.Dispose();
        return ValueTask.CompletedTask;
    }
}
