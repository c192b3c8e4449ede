using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;
using RecoverKV.Server.Etcd;
using RecoverKV.Server.Etcd.Api;
using RecoverKV.Server.Importing;

namespace RecoverKV.Host.Importing;

/// <summary>A gRPC client of one etcd member. It logs in, repeats calls during an election, and explains failures. All
/// calls must be safe to repeat. Thread-safe.</summary>
/// <param name="endpoint">The member's client URL.</param>
/// <param name="tls">The certificates; without them, an https URL is verified with the system's CAs.</param>
/// <param name="login">The user and password, if any.</param>
/// <param name="timeout">The time limit of each call.</param>
internal sealed class EtcdConnection(Uri endpoint, Credentials? tls, AuthenticateRequest? login, TimeSpan timeout)
    : IEtcdConnection, IDisposable
{
    private const int MaxAttempts = 5;
    private const int MaxErrorLength = 300;
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    private GrpcChannel? _channel;
    private volatile string? _token, _certificateError;
    private volatile bool _hasResponded;

    public string Name => $"{endpoint.Scheme}://{endpoint.Host}:{endpoint.Port}";

    public AuthenticateRequest? Login => _token is null ? null : login;

    private GrpcChannel Channel => LazyInitializer.EnsureInitialized(ref _channel, Connect);

    public async Task<T> CallAsync<T>(string method, IMessage request, CancellationToken cancellation)
        where T : class, IMessage<T>, new()
    {
        var mustLogIn = !_hasResponded;
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                if (mustLogIn && login is not null) await LogInAsync(login, cancellation);
                return await SendAsync<T>(method, request, _token, cancellation);
            }
            catch (RpcException e)
            {
                cancellation.ThrowIfCancellationRequested();
                // A token expires, and a change of the users invalidates it.
                mustLogIn = _token is not null && (e.StatusCode == StatusCode.Unauthenticated
                    || e.Status.Detail == "etcdserver: revision of auth store is old");
                if (attempt == MaxAttempts || !(mustLogIn || _hasResponded && e.StatusCode == StatusCode.Unavailable))
                    throw new ImportException(Explain(e), e);
                if (!mustLogIn) await Task.Delay(RetryPause, cancellation);
            }
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _channel?.Dispose();

    private GrpcChannel Connect()
    {
        var handler = new SocketsHttpHandler { UseProxy = false, AllowAutoRedirect = false };
        if (tls is not null)
        {
            handler.SslOptions = tls.ClientOptions(endpoint.IdnHost);
            handler.SslOptions.RemoteCertificateValidationCallback = (_, certificate, chain, _) =>
                certificate is X509Certificate2 shown
                && (_certificateError = tls.WhyNotServer(shown, chain, endpoint.IdnHost)) is null;
        }

        return GrpcChannel.ForAddress(
            endpoint,
            new()
            {
                HttpHandler = handler,
                DisposeHttpClient = true,
                MaxReceiveMessageSize = ClientLimits.FrameBytesMost,
            });
    }

    private async Task LogInAsync(AuthenticateRequest request, CancellationToken cancellation)
    {
        try
        {
            _token = (await SendAsync<AuthenticateResponse>("Auth/Authenticate", request, null, cancellation)).Token;
        }
        catch (RpcException e) when (e.Status.Detail == EtcdErrors.AuthDisabled.Status.Detail)
        {
            _token = null;
        }
    }

    private async Task<T> SendAsync<T>(string name, IMessage request, string? token, CancellationToken cancellation)
        where T : class, IMessage<T>, new()
    {
        var parser = new MessageParser<T>(() => new T());
        var method = new Method<IMessage, T>(
            MethodType.Unary, $"etcdserverpb.{name.Split('/')[0]}", name.Split('/')[1],
            Marshallers.Create<IMessage>(message => message.ToByteArray(), _ => throw new NotSupportedException()),
            Marshallers.Create<T>(
                (_, _) => throw new NotSupportedException(),
                context => parser.ParseFrom(context.PayloadAsReadOnlySequence())));
        Metadata? headers = token is null ? null : new() { { "token", token } };
        using var call = Channel.CreateCallInvoker().AsyncUnaryCall(
            method, null, new CallOptions(headers, DateTime.UtcNow + timeout, cancellation), request);
        var response = await call;
        _hasResponded = true;
        return response;
    }

    private string Explain(RpcException failure)
    {
        if (_certificateError is { } error) return $"{Name} is not trusted: {error}";
        if (failure.StatusCode == StatusCode.DeadlineExceeded)
            return $"{Name} did not respond within {timeout.TotalSeconds} s (--timeout)";
        if (failure.Status.DebugException?.GetBaseException() is { } cause)
        {
            // A server closes the connection if it expects TLS, or a certificate.
            var isDown = _hasResponded || cause is SocketException
            {
                SocketErrorCode: not (SocketError.ConnectionReset or SocketError.Shutdown),
            };
            return $"cannot read from {Name}: {Printable.Excerpt(cause.Message.TrimEnd('.'), MaxErrorLength)}; "
                + (isDown ? "check that etcd is running there"
                    : "check that this is etcd's client port, and whether it requires --cacert, --cert and --key");
        }

        var detail = failure.Status.Detail;
        if (detail == EtcdErrors.Compacted.Status.Detail)
            return "etcd compacted the revision that was being copied; stop whatever compacts it (kube-apiserver, or "
                + "--auto-compaction-retention), and run the command again";
        return $"{Name} answered: {Printable.Excerpt(detail, MaxErrorLength)}" + detail switch
        {
            "etcdserver: user name is empty" => "; give a user with --user",
            "etcdserver: permission denied" => "; the user must be allowed to read all keys and leases",
            _ when login is not null && detail.Contains("authentication failed", StringComparison.Ordinal) =>
                StrayCharacters.LoginHint(login.Name, login.Password),
            _ => "",
        };
    }
}
