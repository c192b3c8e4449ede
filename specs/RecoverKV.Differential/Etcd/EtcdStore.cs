using System.Net.Sockets;
using System.Text.Json;
using System.Text.Json.Nodes;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Differential.Etcd;

/// <summary>A server of etcd's API, which it owns, called through gRPC or through the JSON gateway.</summary>
internal sealed class EtcdStore : IStore
{
    private readonly IEtcdServer _server;
    private readonly IEtcdTransport _transport;
    private readonly bool _serializable;
    private readonly Dictionary<string, string> _tokens = [];

    public EtcdStore(IEtcdServer server, bool grpc = false, bool serializable = false)
    {
        (_server, _serializable) = (server, serializable);
        var connections = new SocketsHttpHandler { ConnectCallback = ConnectAsync, UseProxy = false };
        _transport = grpc ? new GrpcTransport(connections) : new JsonTransport(connections);
        if (server is EtcdProcess) _transport = new ClosedHoles(_transport);
    }

    public async Task<Answer> DoAsync(Request request)
    {
        var (path, body) = EtcdRequests.Of(request);
        if (_serializable) MakeSerializable(body);
        var response = await _transport.CallAsync(path, body, TokenOf(request.User));
        if (response["token"] is { } token) _tokens[((Request.Auth)request).Name] = (string)token!;
        if (path == "auth/disable" && !response.ContainsKey("error")) _tokens.Clear();
        return EtcdAnswers.Of(request, JsonSerializer.SerializeToElement(response)) with
        {
            Wire = WireText.Of(response),
        };
    }

    public async Task<IEvents> WatchAsync(WatchRequest request, string? user) =>
        await EtcdEvents.BeginAsync(_transport, EtcdRequests.Of(request), TokenOf(user));

    public ValueTask DisposeAsync()
    {
        _transport.Dispose();
        _server.Dispose();
        return ValueTask.CompletedTask;
    }

    private static void MakeSerializable(JsonNode? node)
    {
        if (node is JsonObject range && range.ContainsKey("serializable")) range["serializable"] = true;
        else if (node is JsonObject other) foreach (var (_, field) in other) MakeSerializable(field);
        else if (node is JsonArray list) foreach (var item in list) MakeSerializable(item);
    }

    private string? TokenOf(string? user) => user is null ? null : _tokens.GetValueOrDefault(user);

    private async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext _, CancellationToken cancellation)
    {
        var socket = new Socket(_server.Address.AddressFamily, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            if (socket.AddressFamily != AddressFamily.Unix) socket.NoDelay = true;
            await socket.ConnectAsync(_server.Address, cancellation);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
