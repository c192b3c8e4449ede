using System.Net;
using Grpc.Core;
using Microsoft.Extensions.Logging.Abstractions;
using RecoverKV.Client;
using RecoverKV.Server;
using RecoverKV.Server.Etcd.Api;
using RecoverKV.Specs.Etcd;
using RecoverKV.Specs.Monitoring;
using RecoverKV.Specs.Network;

namespace RecoverKV.Specs.Fronts;

/// <summary>A client that is pointed at another of the node's ports is told which port it has reached, and which one is
/// for it.</summary>
public sealed class WrongPortSpec : IDisposable
{
    private const string Native = "native", Etcd = "etcd", Http = "HTTP", Grpc = "gRPC", Actor = "actor";

    private readonly TemporaryFolder _folder = new();
    private readonly TestCertificates _certificates = new();

    private readonly Dictionary<string, int> _ports =
        new[] { Native, Etcd, Http, Grpc, Actor }.ToDictionary(name => name, _ => Ports.Next());

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, true)]
    [InlineData(true, false)]
    public async Task A_native_client_is_sent_to_the_native_port(bool nodeHasTls, bool clientHasTls)
    {
        await using var server = await StartAsync(nodeHasTls);
        var options = new RecoverKvClientOptions
        {
            Deadline = TimeSpan.FromSeconds(4),
            Tls = clientHasTls ? new() { Authority = _certificates.Own.Authority } : null,
        };

        await Task.WhenAll(new[] { Etcd, Http, Grpc, Actor }.Select(async port =>
        {
            var failure = await Assert.ThrowsAsync<NotDoneException>(
                () => RecoverKvClient.ConnectAsync([$"127.0.0.1:{_ports[port]}"], options));
            Assert.EndsWith(
                $"this is the {port} port; use the native port, {server.Endpoint}.", failure.Message,
                StringComparison.Ordinal);
        }));
    }

    [Fact]
    public async Task A_gRPC_or_HTTP_client_is_told_the_ports_for_it()
    {
        await using var server = await StartAsync(tls: false);

        foreach (var port in (string[])[Native, Http, Grpc, Actor])
        {
            using var client = new EtcdClient(_ports[port]);
            var failure = await Assert.ThrowsAsync<RpcException>(() => client.PutAsync("k"));
            Assert.EndsWith(Message(port), failure.Status.Detail, StringComparison.Ordinal);
        }

        foreach (var port in _ports.Keys)
        {
            using var http = new HttpPort(_ports[port]);
            var (status, body) = await http.GetAsync(port == Http ? "/version" : "/status");
            Assert.Equal(port is Etcd or Http ? HttpStatusCode.NotFound : HttpStatusCode.BadRequest, status);
            Assert.EndsWith(Message(port) + "\n", body, StringComparison.Ordinal);
        }

        using var etcd = new EtcdClient(_ports[Etcd]);
        Assert.Equal($"unknown service; {Message(Etcd)}", await FailureAsync("recoverKV.RecoverKV/getValue"));
        Assert.Equal("this method is not implemented", await FailureAsync("etcdserverpb.KV/Other"));

        async Task<string> FailureAsync(string method) => (await Assert.ThrowsAsync<RpcException>(
            () => etcd.CallAsync<PutResponse>(method, new PutRequest()))).Status.Detail;
    }

    [Fact]
    public async Task An_HTTPS_client_is_told_at_the_native_port()
    {
        await using var server = await StartAsync(tls: true);
        using var https = new HttpPort(_ports[Native], _certificates.Own.Authority);

        Assert.Equal((HttpStatusCode.BadRequest, Message(Native) + "\n"), await https.GetAsync("/metrics"));
    }

    public void Dispose()
    {
        _certificates.Dispose();
        _folder.Dispose();
    }

    private string Message(string port) =>
        $"this is the {port} port of a RecoverKV node; etcd's API is on port {_ports[Etcd]}, the original's gRPC "
        + $"service is on port {_ports[Grpc]}, and the HTTP port is {_ports[Http]}";

    private Task<RecoverKvServer> StartAsync(bool tls)
    {
        _certificates.Own.MakeNode("n", ["127.0.0.1"], days: 1);
        var front = tls ? "enabled = on, tls = on" : "enabled = on";
        return RecoverKvServer.StartAsync(
            $$"""
            recoverkv {
              node = n, members = ["n@127.0.0.1:{{_ports[Native]}}"], data = "{{_folder.Path.Replace('\\', '/')}}/n"
              {{(tls ? _certificates.Settings("n", "optional") : "")}}
              etcd { {{front}}, port = {{_ports[Etcd]}} }
              http { {{front}}, port = {{_ports[Http]}} }
              grpc { {{front}}, port = {{_ports[Grpc]}} }
              actors { {{front}}, port = {{_ports[Actor]}} }
            }
            """,
            NullLoggerFactory.Instance);
    }
}
