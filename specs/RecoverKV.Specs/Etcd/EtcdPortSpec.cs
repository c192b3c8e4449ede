using System.Net;
using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Text;
using Grpc.Core;
using Grpc.Health.V1;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using RecoverKV.Server;
using RecoverKV.Server.Web;
using RecoverKV.Specs.Host;
using RecoverKV.Specs.Network;
using RecoverKV.Specs.Storage;

namespace RecoverKV.Specs.Etcd;

/// <summary>How etcd's port treats connections, and what it serves beside etcd's methods.</summary>
public sealed class EtcdPortSpec(SharedEtcdNode shared) : IClassFixture<SharedEtcdNode>
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(1);
    private static readonly byte[] Get = "GET /version HTTP/1.0\r\nHost: x\r\n\r\n"u8.ToArray();

    private int Port => new Uri(shared.Node.Url).Port;

    [Fact]
    public async Task A_request_is_answered_after_a_half_close()
    {
        for (var i = 0; i < 5; i++)
        {
            using var socket = await ConnectAsync(Port);
            var response = ReadToEndAsync(socket);
            await socket.SendAsync("GET /health HTTP/1.1\r\nHost: x\r\n\r\n"u8.ToArray());
            socket.Shutdown(SocketShutdown.Send);
            Assert.StartsWith("HTTP/1.1 200 ", await response, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task An_unused_HTTP2_connection_stays_open_and_ends_without_a_reset()
    {
        using var socket = await ConnectAsync(Port);
        // The preface, and an empty SETTINGS frame.
        await socket.SendAsync("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0"u8.ToArray());
        var received = ReadToEndAsync(socket);
        await Task.Delay(TimeSpan.FromSeconds(3));
        Assert.False(received.IsCompleted);
        socket.Shutdown(SocketShutdown.Send);
        Assert.NotEmpty(await received);
    }

    [Fact]
    [Trait(Tier.Name, Tier.Slow)]
    public async Task Silent_connections_stay_open_unless_they_are_many_and_never_lock_out_others()
    {
        var port = Ports.Next();
        await using var server = new WebServer(new WebPort("a port", "127.0.0.1", port, "", _ => { })
        {
            Protocols = HttpProtocols.Http1,
            MaxConnections = 8,
        });
        await server.StartAsync(http => http.Response.WriteAsync("served"), server);
        var silent = new List<Socket>();
        try
        {
            for (var i = 0; i < 20; i++) silent.Add(await ConnectAsync(port));
            using var caller = await ConnectAsync(port);
            await caller.SendAsync(Get);
            Assert.EndsWith("served", await ReadToEndAsync(caller), StringComparison.Ordinal);

            // A quarter of the port's connections, the youngest, outlast the grace period.
            foreach (var socket in silent[..^2])
                Assert.True(await Record.ExceptionAsync(() => ReadToEndAsync(socket)) is null or IOException);
            await Task.Delay(500);
            foreach (var socket in silent[^2..])
            {
                await socket.SendAsync(Get);
                Assert.EndsWith("served", await ReadToEndAsync(socket), StringComparison.Ordinal);
            }
        }
        finally
        {
            silent.ForEach(socket => socket.Dispose());
        }
    }

    [Fact]
    public async Task A_refused_compression_names_the_accepted_encoding()
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, "/etcdserverpb.KV/Range")
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Headers = { { "grpc-encoding", "snappy" } },
            Content = new ByteArrayContent([1, 0, 0, 0, 0]),
        };
        request.Content.Headers.ContentType = new MediaTypeHeaderValue("application/grpc");
        using var response = await shared.Node.Client.Http.SendAsync(request);
        Assert.Equal(["12"], response.Headers.GetValues("grpc-status"));
        Assert.Equal(["identity,gzip"], response.Headers.GetValues("grpc-accept-encoding"));
    }

    [Fact]
    public async Task The_health_service_knows_the_server_and_no_other_name()
    {
        using var handler = new SocketsHttpHandler { UseProxy = false };
        using var channel = GrpcChannel.ForAddress(shared.Node.Url, new() { HttpHandler = handler });
        var health = new Health.HealthClient(channel);
        using var watch = health.Watch(new(), deadline: DateTime.UtcNow + Limit);
        do Assert.True(await watch.ResponseStream.MoveNext());
        while (watch.ResponseStream.Current.Status != HealthCheckResponse.Types.ServingStatus.Serving);
        var unknown =
            await Assert.ThrowsAsync<RpcException>(async () => await health.CheckAsync(new() { Service = "x" }));
        Assert.Equal(StatusCode.NotFound, unknown.StatusCode);
    }

    [Fact]
    public async Task The_status_has_the_quota() => Assert.Equal(
        shared.Node.Own.Settings.Quota.Memory, (await shared.Node.Client.StatusAsync()).DbSizeQuota);

    [Fact]
    public async Task Metrics_are_served_without_the_HTTP_port()
    {
        using var folder = new TemporaryFolder();
        var port = RunningUp.FreePorts();
        await using var server = await RecoverKvServer.StartAsync(
            $$"""
            recoverkv {
              node = a, members = ["a@127.0.0.1:{{port}}"], data = "{{folder.Path.Replace('\\', '/')}}/a"
              etcd { enabled = on, port = {{port + 1}} }
              http.enabled = off
            }
            """,
            Microsoft.Extensions.Logging.Abstractions.NullLoggerFactory.Instance);
        using var client = new EtcdClient(port + 1);
        // The format that `etcdctl check datascale` parses.
        Assert.Matches(
            @"(?m)^process_resident_memory_bytes \d+$",
            await client.Http.GetStringAsync(new Uri("/metrics", UriKind.Relative)));
    }

    private static async Task<Socket> ConnectAsync(int port)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPAddress.Loopback, port);
        return socket;
    }

    private static async Task<string> ReadToEndAsync(Socket socket)
    {
        using var reader = new StreamReader(new NetworkStream(socket), Encoding.ASCII);
        return await reader.ReadToEndAsync().WaitAsync(Limit);
    }
}
