using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Network;
using RecoverKV.Actors.Pool;
using RecoverKV.Actors.Listener;
using RecoverKV.Client.Network;
using RecoverKV.Specs.Network;

namespace RecoverKV.Specs.Pool;

/// <summary>Node a finds node b, which its own settings do not list. The API server is a mock on loopback.</summary>
public sealed class DiscoverySpec : IAsyncLifetime, IDisposable
{
    private const string Pods = """
        {"items": [
          {"metadata": {}, "status": {"phase": "Running", "podIP": "127.0.0.1"}},
          {"metadata": {}, "status": {"phase": "Pending"}},
          {"metadata": {}, "status": {"phase": "Failed", "podIP": "127.0.0.2"}},
          {"metadata": {"deletionTimestamp": "now"}, "status": {"phase": "Running", "podIP": "127.0.0.3"}}]}
        """;

    private readonly Neighbours _nodes = new("b");
    private readonly TestCertificates _certificates = new("api");
    private readonly TcpListener _api = new(IPAddress.Loopback, 0);
    private readonly List<LoggedEvent> _log = [];
    private readonly List<ActorSystem> _systems = [];
    private SocketTransport _transport = null!;

    private string Kubernetes => $$"""
        method = kubernetes-api
        service = "app=kv,tier in (a)"
        kubernetes { url = "https://127.0.0.1:{{((IPEndPoint)_api.LocalEndpoint).Port}}" }
        kubernetes.credentials = "{{_certificates.At("")}}"
        """;

    public async Task InitializeAsync()
    {
        _api.Start();
        File.Copy(_certificates.Own.Authority, _certificates.At("ca.crt"));
        await File.WriteAllTextAsync(_certificates.At("token"), "the-token\n");
        await File.WriteAllTextAsync(_certificates.At("namespace"), "prod");
        _systems.Add(Neighbours.System(_nodes.ListenerContext("b")));
        _transport = _nodes.Transport(_systems[0], "b");
        (await _transport.Listen()).Item2.SetResult(null!);
    }

    public async Task DisposeAsync()
    {
        await _transport.Shutdown();
        await Task.WhenAll(_systems.Select(system => system.Terminate()));
    }

    public void Dispose()
    {
        _api.Dispose();
        _certificates.Dispose();
    }

    private Task<Probed> FindAsync(string discovery)
    {
        var settings = new Neighbours("a").Settings(
            "a", more: $"discovery {{\n port = {_nodes["b"].Port}\n {discovery}\n}}");
        var resolver = new NameResolver(host => Task.FromResult<IPAddress[]>(
            host == "kv.example" ? [IPAddress.Loopback] : []));
        var config = ConfigurationFactory.ParseString("akka { loglevel = OFF, stdout-loglevel = OFF }")
            .WithFallback(AkkaConfig.Of(settings).GetValue("akka.discovery").AtKey("discovery").Root.AtKey("akka"));
        var system = ActorSystem.Create("specs", ActorSystemSetup.Create(
            BootstrapSetup.Create().WithConfig(config), new ListenerContext(settings) { Resolver = resolver }));
        _systems.Add(system);
        return new Contacts(system, _log.Add).FindAsync([], CancellationToken.None);
    }

    /// <summary>Answers one request, and returns its lines.</summary>
    private async Task<List<string>> RespondAsync(string certificate, string status, string body)
    {
        using var socket = await _api.AcceptTcpClientAsync().WaitAsync(BarePeer.Limit);
        await using var stream = new SslStream(socket.GetStream());
        using var own = _certificates[certificate];
        await stream.AuthenticateAsServerAsync(own);
        using var reader = new StreamReader(stream);
        List<string> request = [];
        while (await reader.ReadLineAsync() is { Length: > 0 } line) request.Add(line);
        if (request.Count > 0)
            await stream.WriteAsync(
                Encoding.ASCII.GetBytes($"HTTP/1.1 {status}\r\nContent-Length: {body.Length}\r\n\r\n{body}"));
        return request;
    }

    [Fact]
    public async Task DNS_yields_the_nodes_at_the_addresses_of_a_name()
    {
        var found = await FindAsync("method = dns, service = kv.example");
        Assert.Equal(_nodes["b"], Assert.Single(found.Nodes).Member);
    }

    [Fact]
    public async Task A_name_without_addresses_is_reported()
    {
        var found = await FindAsync("method = dns, service = other.example");
        Assert.Contains("cannot resolve other.example", Assert.Single(found.Failures));
        Assert.Equal(LogEvents.DiscoveryFailed, Assert.Single(_log).Type);
    }

    [Fact]
    public async Task Kubernetes_yields_the_nodes_in_the_running_pods()
    {
        var finding = FindAsync(Kubernetes);
        var request = await RespondAsync("api", "200 OK", Pods);

        Assert.Equal(
            "GET /api/v1/namespaces/prod/pods?labelSelector=app%3Dkv%2Ctier%20in%20%28a%29 HTTP/1.1", request[0]);
        Assert.Contains("Authorization: Bearer the-token", request);
        Assert.Equal(_nodes["b"], Assert.Single((await finding).Nodes).Member);
        Assert.Empty((await finding).Failures);
    }

    [Theory]
    [InlineData("403 Forbidden", "{}", "needs the permission to list pods in namespace prod")]
    [InlineData("200 OK", "<html>", "discovery by kubernetes-api failed")]
    public async Task A_failure_of_the_API_is_reported(string status, string body, string failure)
    {
        var finding = FindAsync(Kubernetes);
        await RespondAsync("api", status, body);
        Assert.Contains(failure, Assert.Single((await finding).Failures));
    }

    [Fact]
    public async Task A_server_of_another_CA_is_not_trusted()
    {
        var finding = FindAsync(Kubernetes);
        var responding = RespondAsync("foreign", "200 OK", Pods);
        await ((Task)responding).ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);

        Assert.Contains("certificate", Assert.Single((await finding).Failures));
        Assert.Empty(responding.IsCompletedSuccessfully ? await responding : []);
    }
}
