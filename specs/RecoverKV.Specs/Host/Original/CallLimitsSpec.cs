using System.Buffers.Binary;
using System.Net;
using System.Net.Http.Headers;
using Google.Protobuf;
using Grpc.Core;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Network;
using RecoverKV.Client;
using RecoverKV.Server.Original;
using RecoverKV.Server.Web;
using RecoverKV.Specs.Client;
using RecoverKV.Specs.Host.Original.Wire;
using RecoverKV.Specs.Network;
using RecoverKV.Specs.Storage;

namespace RecoverKV.Specs.Host.Original;

/// <summary>What strangers may hold of the endpoint, and who gets in where it has TLS.</summary>
public sealed class CallLimitsSpec : IAsyncLifetime
{
    private const int Large = 1000 * 1024;
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);
    private readonly FakeCluster _cluster = new(3);
    private readonly CallBudget _budget = new(new(256 * 1024 * 1024, 2560 * 1024));
    private readonly List<string> _notices = [];
    private GrpcEndpoint? _endpoint;
    private int _port;

    private long Held => _budget.Requests.Taken + _budget.Responses.Taken;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        if (_endpoint is not null) await _endpoint.DisposeAsync();
        await _cluster.DisposeAsync();
    }

    [Fact]
    public async Task Requests_that_are_half_there_have_a_bound_together_and_small_ones_have_room()
    {
        await StartAsync();
        using var client = new OriginalClient(_port);
        Assert.Equal(Answer.Ok(0), await client.InitAsync("s:1"));
        using var strangers = new ConnectionFlood(_port);
        using var others = new ConnectionFlood(_port);
        using var third = new ConnectionFlood(_port);
        var halves = new List<HalfRequest>();
        for (var i = 1; i <= 2; i++)
        {
            halves.Add((i == 1 ? strangers : others).Begin(Large));
            await Poll.UntilAsync(() => Held >= i * 3 * Large, Limit);
        }

        _budget.Timeout = TimeSpan.FromMilliseconds(100);
        Assert.Equal(
            StatusCode.ResourceExhausted, await StatusAsync(await third.Begin(Large).Response.WaitAsync(Limit)));
        _budget.Timeout = Limit;
        Assert.InRange(Held, Large, _budget.Requests.MaxLarge);

        Assert.Equal(Answer.Ok(1, "small"), await client.SetAsync("a", "small"));
        foreach (var half in halves) half.End();
        await Poll.UntilAsync(() => Held == 0, Limit);
        Assert.Equal(Answer.Ok(1, new string('v', Large)), await client.SetAsync("b", new string('v', Large)));
    }

    [Fact]
    public async Task Many_refused_requests_do_not_break_their_connection()
    {
        await StartAsync();
        using var client = new OriginalClient(_port) { ThrowsErrors = true };
        await client.InitAsync("s:1");
        Assert.True(_budget.Requests.TryTake(_budget.Requests.MaxBytes));
        Assert.True(_budget.Backlog.TryTake(_budget.Backlog.MaxBytes));
        var value = new string('v', 100_000);

        await Parallel.ForAsync(0, 1000, async (_, _) => Assert.StartsWith(
            "too many requests",
            (await Assert.ThrowsAsync<RpcException>(() => client.SetAsync("a", value))).Status.Detail,
            StringComparison.Ordinal));
    }

    [Fact]
    public async Task Answers_that_nobody_takes_have_a_bound_together()
    {
        await StartAsync();
        using var client = new OriginalClient(_port);
        Assert.Equal(Answer.Ok(0), await client.InitAsync("s:1"));
        await client.SetAsync("a", new string('v', Large));
        using var strangers = new ConnectionFlood(_port);
        var answers = new List<HttpResponseMessage> { await strangers.GetAsync("client", "a") };
        var rest = _budget.Responses.MaxBytes - Held;
        Assert.InRange(Held, 1, Large / 4);
        Assert.True(_budget.Responses.TryTake(rest));

        _budget.Timeout = TimeSpan.FromMilliseconds(100);
        Assert.Equal(
            StatusCode.ResourceExhausted, await StatusAsync(await strangers.GetAsync("client", "a").WaitAsync(Limit)));
        _budget.Timeout = Limit;
        Assert.Equal(Answer.Ok(1, "x"), await client.SetAsync("b", "x"));
        foreach (var answer in answers) answer.Dispose();
        _budget.Responses.Return(rest);
        await Poll.UntilAsync(() => Held == 0, Limit);
        Assert.Equal(Large, (await client.GetAsync("a")).Value.Length);
    }

    [Theory]
    [InlineData("required", "client", true)]
    [InlineData("required", "b", true)]
    [InlineData("required", null, false)]
    [InlineData("required", "expired", false)]
    [InlineData("required", "foreign", false)]
    [InlineData("optional", null, true)]
    [InlineData("optional", "self-signed", false)]
    public async Task With_TLS_clients_get_in_as_the_node_has_it(string clients, string? certificate, bool gets)
    {
        using var certificates = new TestCertificates("a", "b");
        var settings = new Neighbours("a").Settings("a", more: certificates.Settings("a", clients));
        await StartAsync(new NodeCredentials(settings.Tls, "a"));
        using var handler = new SocketsHttpHandler();
        handler.SslOptions.RemoteCertificateValidationCallback = (_, shown, _, _) => shown is not null;
        if (certificate is not null)
            handler.SslOptions.LocalCertificateSelectionCallback = (_, _, _, _, _) => certificates[certificate];
        using var client = new OriginalClient(_port, handler);
        var answer = await client.InitAsync("s:1");
        if (gets) Assert.Equal(Answer.Ok(0), answer);
        // No call reaches the service. With TLS 1.3 a client has ended its part before its certificate is refused;
        // .NET's gives the same closed connection two names, by whether it had begun to read.
        else Assert.True(answer.Status is StatusCode.Unavailable or StatusCode.Internal, answer.ToString());
        Assert.Equal(!gets, _notices.Any(n => n.Contains("a client at", StringComparison.Ordinal)));
    }

    private async Task StartAsync(NodeCredentials? credentials = null)
    {
        _port = Ports.Next();
        _endpoint = await GrpcEndpoint.StartAsync(new GrpcOptions
        {
            Host = "localhost",
            Port = _port,
            PortSetting = "--some-option",
            LongestWrite = 1025 * 1024,
            Contact = _cluster.ContactPoints,
            Servers = new ServerNames([("s:1", "n1")]),
            Budget = _budget,
            Credentials = credentials,
            Notice = entry => _notices.Add(entry.Message),
        });
    }

    private static async Task<StatusCode> StatusAsync(HttpResponseMessage response)
    {
        await response.Content.ReadAsByteArrayAsync().WaitAsync(Limit);
        var status = response.Headers.TryGetValues("grpc-status", out var early)
            ? early
            : response.TrailingHeaders.GetValues("grpc-status");
        return (StatusCode)int.Parse(status.Single(), System.Globalization.CultureInfo.InvariantCulture);
    }

    /// <summary>Who speaks HTTP/2 by himself.</summary>
    private sealed class ConnectionFlood(int port) : IDisposable
    {
        private readonly HttpClient _http = new(new SocketsHttpHandler { EnableMultipleHttp2Connections = true });

        /// <summary>All of a message of so many bytes but the last.</summary>
        public HalfRequest Begin(int length)
        {
            var content = new HalfRequest(length);
            content.Response = SendAsync("setValue", content);
            return content;
        }

        /// <summary>The answer, of which nothing was taken yet.</summary>
        public Task<HttpResponseMessage> GetAsync(string id, string key)
        {
            var message = new Request { ClientID = id, Key = key }.ToByteArray();
            var frame = new byte[5 + message.Length];
            BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(1), message.Length);
            message.CopyTo(frame, 5);
            var content = new ByteArrayContent(frame);
            content.Headers.ContentType = new MediaTypeHeaderValue("application/grpc");
            return SendAsync("getValue", content);
        }

        public void Dispose() => _http.Dispose();

        private Task<HttpResponseMessage> SendAsync(string method, HttpContent content) => _http.SendAsync(
            new HttpRequestMessage(HttpMethod.Post, $"http://localhost:{port}/recoverKV.RecoverKV/{method}")
            {
                Content = content,
                Version = HttpVersion.Version20,
                VersionPolicy = HttpVersionPolicy.RequestVersionExact,
                Headers = { { "te", "trailers" } },
            },
            HttpCompletionOption.ResponseHeadersRead);
    }

    private sealed class HalfRequest : HttpContent
    {
        private readonly int _length;
        private readonly TaskCompletionSource _end = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public HalfRequest(int length)
        {
            _length = length;
            Headers.ContentType = new MediaTypeHeaderValue("application/grpc");
        }

        public Task<HttpResponseMessage> Response { get; set; } =
            Task.FromException<HttpResponseMessage>(new InvalidOperationException());

        public void End() => _end.TrySetResult();

        protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context)
        {
            var head = new byte[5];
            BinaryPrimitives.WriteInt32BigEndian(head.AsSpan(1), _length);
            await stream.WriteAsync(head);
            await stream.WriteAsync(new byte[_length - 1]);
            await stream.FlushAsync();
            await _end.Task;
        }

        protected override bool TryComputeLength(out long length)
        {
            length = 0;
            return false;
        }
    }
}
