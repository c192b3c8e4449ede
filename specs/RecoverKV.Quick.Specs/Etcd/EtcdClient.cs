using System.Net.Security;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using RecoverKV.Server.Etcd.Api;

namespace RecoverKV.Specs.Etcd;

/// <summary>A gRPC and an HTTP client of etcd's API on a loopback port. Every call has a deadline.</summary>
internal sealed class EtcdClient(int port, SslClientAuthenticationOptions? tls = null) : IDisposable
{
    private Metadata? _metadata;

    private readonly GrpcChannel _channel = GrpcChannel.ForAddress(
        AddressOf(port, tls),
        new()
        {
            MaxReceiveMessageSize = null,
            HttpHandler = Handler(tls),
            DisposeHttpClient = true,
        });

    public HttpClient Http { get; } = new(Handler(tls)) { BaseAddress = AddressOf(port, tls) };

    public TimeSpan Limit { get; init; } = TimeSpan.FromMinutes(1);

    private CallOptions Options => new(_metadata, deadline: DateTime.UtcNow + Limit);

    public static ByteString B(string text) => ByteString.CopyFromUtf8(text);

    /// <summary>The end of the range of all keys with a prefix.</summary>
    public static ByteString EndOf(string prefix) => B(prefix[..^1] + (char)(prefix[^1] + 1));

    public static RequestOp PutOp(string key, string value) =>
        new() { RequestPut = new() { Key = B(key), Value = B(value) } };

    /// <summary>A client that shares this one's connections, and sends a token with its gRPC calls.</summary>
    public EtcdClient With(string token, string name = "token")
    {
        var client = (EtcdClient)MemberwiseClone();
        client._metadata = new() { { name, token } };
        return client;
    }

    public async Task<string> LoginAsync(string name, string password) =>
        (await CallAsync<AuthenticateResponse>(
            "etcdserverpb.Auth/Authenticate", new AuthenticateRequest { Name = name, Password = password })).Token;

    public Task WaitUntilReadyAsync() => Poll.UntilAsync(
        async () =>
        {
            using var response = await Http.GetAsync("/readyz");
            return response.IsSuccessStatusCode;
        },
        isReady => isReady);

    public async Task<TResponse> CallAsync<TResponse>(string name, IMessage request)
        where TResponse : class, IMessage<TResponse>, new() =>
        await _channel.CreateCallInvoker()
            .AsyncUnaryCall(Method<TResponse>(MethodType.Unary, name), null, Options, request);

    public AsyncDuplexStreamingCall<IMessage, TResponse> Stream<TResponse>(string name)
        where TResponse : class, IMessage<TResponse>, new() =>
        _channel.CreateCallInvoker()
            .AsyncDuplexStreamingCall(Method<TResponse>(MethodType.DuplexStreaming, name), null, Options);

    public async Task<long> PutAsync(string key, string value = "v") =>
        (await CallAsync<PutResponse>("etcdserverpb.KV/Put", PutOp(key, value).RequestPut)).Header.Revision;

    public Task<RangeResponse> RangeAsync(RangeRequest request) =>
        CallAsync<RangeResponse>("etcdserverpb.KV/Range", request);

    public Task<TxnResponse> TxnAsync(params IEnumerable<RequestOp> operations) =>
        CallAsync<TxnResponse>("etcdserverpb.KV/Txn", new TxnRequest { Success = { operations } });

    public async Task<long> GrantAsync(long seconds) =>
        (await CallAsync<LeaseGrantResponse>(
            "etcdserverpb.Lease/LeaseGrant", new LeaseGrantRequest { TTL = seconds })).ID;

    public Task<StatusResponse> StatusAsync() =>
        CallAsync<StatusResponse>("etcdserverpb.Maintenance/Status", new StatusRequest());

    public void Dispose()
    {
        _channel.Dispose();
        Http.Dispose();
    }

    private static Uri AddressOf(int port, SslClientAuthenticationOptions? tls) =>
        new($"{(tls is null ? "http" : "https")}://127.0.0.1:{port}");

    private static SocketsHttpHandler Handler(SslClientAuthenticationOptions? tls) =>
        new() { UseProxy = false, SslOptions = tls };

    private static Method<IMessage, TResponse> Method<TResponse>(MethodType type, string name)
        where TResponse : class, IMessage<TResponse>, new() => new(
            type, name.Split('/')[0], name.Split('/')[1],
            Marshallers.Create<IMessage>(message => message.ToByteArray(), _ => throw new NotSupportedException()),
            Marshallers.Create(message => message.ToByteArray(), new MessageParser<TResponse>(() => new()).ParseFrom));
}

internal static class StreamExtensions
{
    public static async Task<T> NextAsync<T>(this AsyncDuplexStreamingCall<IMessage, T> call)
    {
        Assert.True(await call.ResponseStream.MoveNext(CancellationToken.None), "the stream has ended");
        return call.ResponseStream.Current;
    }

    public static async Task<T> AskAsync<T>(this AsyncDuplexStreamingCall<IMessage, T> call, IMessage request)
    {
        try
        {
            await call.RequestStream.WriteAsync(request);
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.Cancelled)
        {
            // A refusal may overtake the request, which cancels the write. The response has the call's real status.
        }

        return await call.NextAsync();
    }
}
