using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using RecoverKV.Chaos.Cluster;
using RecoverKV.Client;

namespace RecoverKV.Chaos.Etcd;

/// <summary>A gRPC connection to the etcd port of each node. Calls go round robin and avoid failed connections, as
/// those of etcd's Go client do, and are never repeated. Thread-safe.</summary>
internal sealed class EtcdChannels(string[] endpoints) : IDisposable
{
    /// <summary>The metadata that makes a node without a leader refuse a call.</summary>
    public static readonly Metadata RequireLeader = new() { { "hasleader", "true" } };

    // For a connection to open, between pings, and for the answer to a ping.
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(5);

    private const int BackoffMilliseconds = 3000;

    private readonly GrpcChannel[] _channels = [.. endpoints.Select(Connect)];
    private readonly long[] _avoidedUntil = new long[endpoints.Length];
    private uint _calls = (uint)Environment.ProcessId;

    /// <summary>Calls a method of the KV service at the next node.</summary>
    public async Task<TResponse> CallAsync<TResponse>(string name, IMessage request, CallOptions options)
        where TResponse : class, IMessage<TResponse>, new()
    {
        var node = Next();
        try
        {
            return await _channels[node].CreateCallInvoker()
                .AsyncUnaryCall(Method<TResponse>(MethodType.Unary, "KV", name), null, options, request);
        }
        catch (RpcException e) when (e.Status.DebugException is not null)
        {
            // A removed node closes each connection, and every write to it has an unknown outcome.
            Volatile.Write(ref _avoidedUntil[node], Environment.TickCount64 + BackoffMilliseconds);
            throw;
        }
    }

    /// <summary>Opens a watch stream at the next node.</summary>
    public AsyncDuplexStreamingCall<IMessage, Server.Etcd.Api.WatchResponse> Watch(CallOptions options) =>
        _channels[Next()].CreateCallInvoker().AsyncDuplexStreamingCall(
            Method<Server.Etcd.Api.WatchResponse>(MethodType.DuplexStreaming, "Watch", "Watch"), null, options);

    public void Dispose()
    {
        foreach (var channel in _channels) channel.Dispose();
    }

    private static GrpcChannel Connect(string endpoint)
    {
        var tls = ChaosTls.Inherited;
        var handler = new SocketsHttpHandler
        {
            UseProxy = false,
            ConnectTimeout = Silence,
            KeepAlivePingDelay = Silence,
            KeepAlivePingTimeout = Silence,
            SslOptions = tls is null ? new() : SslOptions(tls),
        };
        // With an HttpClient of its own, the channel reconnects at each call and does not back off.
        var http = new HttpClient(handler) { Timeout = Timeout.InfiniteTimeSpan };
        return GrpcChannel.ForAddress(
            $"{(tls is null ? "http" : "https")}://{endpoint}", new() { HttpClient = http, DisposeHttpClient = true });
    }

    private static SslClientAuthenticationOptions SslOptions(TlsOptions tls)
    {
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
        };
        policy.CustomTrustStore.ImportFromPemFile(tls.Authority!);
        return new()
        {
            CertificateChainPolicy = policy,
            ClientCertificateContext = SslStreamCertificateContext.Create(
                X509Certificate2.CreateFromPemFile(tls.Certificate!, tls.Key), null, offline: true),
        };
    }

    private static Method<IMessage, TResponse> Method<TResponse>(MethodType type, string service, string name)
        where TResponse : class, IMessage<TResponse>, new() => new(
            type, $"etcdserverpb.{service}", name,
            new Marshaller<IMessage>(message => message.ToByteArray(), _ => throw new NotSupportedException()),
            new Marshaller<TResponse>(
                _ => throw new NotSupportedException(), new MessageParser<TResponse>(() => new()).ParseFrom));

    private int Next()
    {
        for (var tries = 1; ; tries++)
        {
            var node = (int)(Interlocked.Increment(ref _calls) % _channels.Length);
            if (tries > _channels.Length || Volatile.Read(ref _avoidedUntil[node]) <= Environment.TickCount64)
                return node;
        }
    }
}
