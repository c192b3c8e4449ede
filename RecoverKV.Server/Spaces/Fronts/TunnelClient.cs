using System.Net;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using RecoverKV.Actors.Configuration;
using RecoverKV.Client.Network;
using RecoverKV.Server.Spaces.Hosting;

namespace RecoverKV.Server.Spaces.Fronts;

/// <summary>Forwards calls to another node's <see cref="TunnelServer"/>, as HTTP/2 over the nodes' own port. Each space
/// has its own connections, so that one cannot use up the flow-control window of another. Thread-safe.</summary>
internal sealed class TunnelClient(SpaceHost host) : IDisposable
{
    private const int BufferBytes = 16 * 1024;
    private static readonly HttpRequestOptionsKey<Member> Target = new("target");

    private static readonly HashSet<string> NotForwarded = new(
        [ForwardedCall.Header, "Connection", "Expect", "Keep-Alive", "Transfer-Encoding", "Upgrade"],
        StringComparer.OrdinalIgnoreCase);

    private readonly HttpMessageInvoker _client = new(new SocketsHttpHandler
    {
        ConnectCallback = async (context, _) =>
        {
            context.InitialRequestMessage.Options.TryGetValue(Target, out var node);
            return (await host.Links.ConnectAsync(node!, Role.Tunnel)).Stream;
        },
        UseProxy = false,
        UseCookies = false,
        AllowAutoRedirect = false,
        EnableMultipleHttp2Connections = true,
        // A watch must not hang on a node that is cut off.
        KeepAlivePingDelay = TimeSpan.FromSeconds(2),
        KeepAlivePingTimeout = TimeSpan.FromSeconds(3),
    });

    public async Task ForwardAsync(Member node, Guid space, SpaceApi api, HttpContext http, CancellationToken stop)
    {
        // The other node enforces the limits.
        if (http.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } size)
            size.MaxRequestBodySize = null;
        http.Features.Get<IHttpMinRequestBodyDataRateFeature>()?.MinDataRate = null;
        using var end = CancellationTokenSource.CreateLinkedTokenSource(http.RequestAborted, stop);
        var body = new RequestBody(http.Request.Body, end.Token);
        using var request = NewRequest(
            node, space, HttpMethod.Parse(http.Request.Method), $"{http.Request.Path}{http.Request.QueryString}");
        request.Content = body;
        request.Headers.Add(ForwardedCall.Header, ForwardedCall.Describe(space, api, http));
        foreach (var (name, values) in http.Request.Headers.Where(header => !NotForwarded.Contains(header.Key)))
        {
            // Repeated values would be joined, and the fronts read only the first.
            if (!request.Headers.TryAddWithoutValidation(name, values[0]))
                body.Headers.TryAddWithoutValidation(name, values[0]);
        }

        try
        {
            using var response = await _client.SendAsync(request, end.Token);
            await CopyAsync(response, http.Response, end.Token);
        }
        catch (HttpRequestException e) when (body.IsUsed && e.HttpRequestError == HttpRequestError.ConnectionError)
        {
            // Only a call that was never sent may be sent elsewhere.
            throw new IOException(e.Message, e);
        }
        finally
        {
            // Kestrel reuses the request's stream once the call has ended.
            await end.CancelAsync();
            await body.Copying.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Whether a linearizable read succeeds at a node's replica.</summary>
    public async Task<bool> IsServingAsync(Member node, Guid space)
    {
        using var request = NewRequest(node, space, HttpMethod.Get, "/readyz");
        request.Headers.Add(ForwardedCall.Header, ForwardedCall.DescribeOwn(space));
        using var limit = new CancellationTokenSource(Etcd.Backend.ReadTimeout);
        try
        {
            using var response = await _client.SendAsync(request, limit.Token);
            return response.IsSuccessStatusCode;
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException or ObjectDisposedException)
        {
            return false;
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _client.Dispose();

    private static HttpRequestMessage NewRequest(Member node, Guid space, HttpMethod method, string path)
    {
        var pool = $"{space:N}.n{Convert.ToHexString(BitConverter.GetBytes(Etcd.Backend.MemberId(node.Node.Name)))}";
        var request = new HttpRequestMessage(method, $"http://{pool}{path}");
        (request.Version, request.VersionPolicy) = (HttpVersion.Version20, HttpVersionPolicy.RequestVersionExact);
        request.Options.Set(Target, node);
        return request;
    }

    private static async Task CopyAsync(HttpResponseMessage from, HttpResponse to, CancellationToken end)
    {
        to.StatusCode = (int)from.StatusCode;
        foreach (var (name, values) in from.Headers.NonValidated.Concat(from.Content.Headers.NonValidated))
            to.Headers[name] = values.ToString();
        // A gRPC error without messages must be a single frame.
        if (to.Headers.GrpcStatus.Count > 0) return;
        await CopyAsync(await from.Content.ReadAsStreamAsync(end), to.Body, end);
        foreach (var (name, values) in from.TrailingHeaders.NonValidated) to.AppendTrailer(name, values.ToString());
    }

    private static async Task CopyAsync(Stream from, Stream to, CancellationToken end)
    {
        using var buffer = System.Buffers.MemoryPool<byte>.Shared.Rent(BufferBytes);
        while (true)
        {
            // The first flush sends the headers.
            await to.FlushAsync(end);
            var count = await from.ReadAsync(buffer.Memory, end);
            if (count == 0) return;
            await to.WriteAsync(buffer.Memory[..count], end);
        }
    }

    private sealed class RequestBody(Stream source, CancellationToken end) : HttpContent
    {
        private bool _isUsed;

        public bool IsUsed => _isUsed;

        public Task Copying { get; private set; } = Task.CompletedTask;

        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
            SerializeToStreamAsync(stream, context, default);

        protected override Task SerializeToStreamAsync(
            Stream stream, TransportContext? context, CancellationToken token) =>
            Interlocked.Exchange(ref _isUsed, true)
                ? throw new IOException("a request cannot be sent twice")
                : Copying = SendAsync(stream, token);

        protected override bool TryComputeLength(out long length)
        {
            length = 0;
            return false;
        }

        private async Task SendAsync(Stream stream, CancellationToken token)
        {
            using var either = CancellationTokenSource.CreateLinkedTokenSource(end, token);
            await CopyAsync(source, stream, either.Token);
        }
    }
}
