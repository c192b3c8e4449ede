using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using RecoverKV.Chaos.Cluster;
using RecoverKV.Chaos.Load;
using RecoverKV.Client;
using RecoverKV.Server.Etcd;
using Api = RecoverKV.Server.Etcd.Api;

namespace RecoverKV.Chaos.Etcd;

/// <summary>A gRPC connection to the etcd port of each node. Calls go round robin and avoid failed connections, as
/// those of etcd's Go client do, and are never repeated. Each response is followed by a serializable read at the same
/// node, which is reported as a <see cref="Etcd.ReadBack"/>. Thread-safe.</summary>
/// <param name="endpoints">The nodes, in the order of their numbers.</param>
/// <param name="user">The user whose certificate it presents; null for that of the native clients.</param>
internal sealed class EtcdChannels(string[] endpoints, string? user = null) : IDisposable
{
    /// <summary>The metadata that makes a node without a leader refuse a call.</summary>
    public static readonly Metadata RequireLeader = new() { { "hasleader", "true" } };

    // For a connection to open, between pings, and for the answer to a ping.
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(5);

    // Longer than the front waits for a read lease or a connection, so that its own errors are seen too.
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(12);

    private const int BackoffMilliseconds = 3000;

    private readonly GrpcChannel[] _channels = [.. endpoints.Select(e => Connect(e, ChaosTls.InheritedAs(user)))];
    private readonly long[] _avoidedUntil = new long[endpoints.Length];
    private uint _calls = (uint)Environment.ProcessId;

    public string? User => user;

    /// <summary>Calls a method, such as <c>KV/Put</c>, at the next node. Half of the calls require a leader.</summary>
    public async Task<TResponse> CallAsync<TResponse>(
        string name, IMessage request, Func<TResponse, Api.ResponseHeader> header)
        where TResponse : class, IMessage<TResponse>, new()
    {
        var (node, began) = (Next(), MonotonicClock.Now);
        var response = await CallAsync<TResponse>(
            node, name, request, Random.Shared.Next(2) == 0 ? RequireLeader : null);
        ReadBack(node, name, began, header(response).Revision);
        return response;
    }

    /// <summary>Opens a watch stream.</summary>
    public AsyncDuplexStreamingCall<IMessage, Api.WatchResponse> Watch(int node, CallOptions options) =>
        _channels[node].CreateCallInvoker().AsyncDuplexStreamingCall(
            Method<Api.WatchResponse>(MethodType.DuplexStreaming, "Watch/Watch"), null, options);

    /// <summary>Starts the read that follows a response. The caller does not wait for it, because a longer operation
    /// would weaken the check of linearizability.</summary>
    public void ReadBack(int node, string method, long began, long revision)
    {
        if (revision > 0) _ = ReadBackAsync(node, method, began, revision);
    }

    /// <summary>The index of the next node.</summary>
    public int Next()
    {
        for (var tries = 1; ; tries++)
        {
            var node = (int)(Interlocked.Increment(ref _calls) % _channels.Length);
            if (tries > _channels.Length || Volatile.Read(ref _avoidedUntil[node]) <= Environment.TickCount64)
                return node;
        }
    }

    public void Dispose()
    {
        foreach (var channel in _channels) channel.Dispose();
    }

    private static GrpcChannel Connect(string endpoint, TlsOptions? tls)
    {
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

    private static Method<IMessage, TResponse> Method<TResponse>(MethodType type, string name)
        where TResponse : class, IMessage<TResponse>, new() => new(
            type, $"etcdserverpb.{name.Split('/')[0]}", name.Split('/')[1],
            new Marshaller<IMessage>(message => message.ToByteArray(), _ => throw new NotSupportedException()),
            new Marshaller<TResponse>(
                _ => throw new NotSupportedException(), new MessageParser<TResponse>(() => new()).ParseFrom));

    private async Task<TResponse> CallAsync<TResponse>(int node, string name, IMessage request, Metadata? metadata)
        where TResponse : class, IMessage<TResponse>, new()
    {
        try
        {
            return await _channels[node].CreateCallInvoker().AsyncUnaryCall(
                Method<TResponse>(MethodType.Unary, name), null, new(metadata, DateTime.UtcNow + Deadline), request);
        }
        catch (RpcException e) when (e.Status.DebugException is not null)
        {
            // A removed node closes each connection, and every write to it has an unknown outcome.
            Volatile.Write(ref _avoidedUntil[node], Environment.TickCount64 + BackoffMilliseconds);
            throw;
        }
    }

    // Half of the reads are at the revision of the response, and half at the current one.
    private async Task ReadBackAsync(int node, string method, long began, long revision)
    {
        var request = new Api.RangeRequest
        {
            Key = ByteString.CopyFromUtf8(Words.End),
            Serializable = true,
            Revision = Random.Shared.Next(2) * revision,
        };
        var found = 0L;
        try
        {
            found = (await CallAsync<Api.RangeResponse>(node, "KV/Range", request, null)).Header.Revision;
        }
        catch (RpcException e)
        {
            // Other errors do not show what the node has applied.
            if (!e.Is(EtcdErrors.Future)) return;
        }

        ReportingProcess.Tell(new ReadBack(node + 1, user, method, began, MonotonicClock.Now, revision, found));
    }
}
