using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using RecoverKV.Client;
using RecoverKV.Server;
using RecoverKV.Specs.Etcd.Migration;
using RecoverKV.Specs.Host;
using RecoverKV.Specs.Monitoring;

namespace RecoverKV.Specs.Etcd;

/// <summary>Compares etcd's port with etcd 3.4 and 3.5. The clients are in <c>client-certificates.sh</c>.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class ClientCertificatesSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly int _port = Ports.Next(3);

    public void Dispose() => _folder.Dispose();

    [ProgramFact("etcdutl", SourceEtcd.NewerRemedy)]
    public async Task The_port_and_the_check_accept_what_etcd_accepts_and_other_ports_keep_their_rules()
    {
        using var urls = new TcpListener(IPAddress.Loopback, 0);
        urls.Start();
        var script = Path.Combine(AppContext.BaseDirectory, "Etcd", "client-certificates.sh");
        var clients = (await ShellAsync($"bash '{script}' http://{urls.LocalEndpoint}/"))
            .Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => line.Split(' '))
            .ToDictionary(line => line[0], line => line[1]);
        string[] flags =
        [
            "--cert-file", At("server.pem"), "--key-file", At("server.key"),
            "--trusted-ca-file", At("trusted.pem"), "--client-cert-auth",
        ];
        using var older = await SourceEtcd.StartAsync(flags);
        using var newer = await SourceEtcd.StartProgramAsync(SourceEtcd.Newer("etcd"), flags);
        await ShellAsync("cat ca.pem listed.pem > own.pem");
        var settings = Settings($$"""
            etcd.authority = "{{At("trusted.pem")}}"
            tls { mode = on, certificate = "{{At("node.pem")}}", key = "{{At("node.key")}}" }
            tls.authority = "{{At("own.pem")}}"
            http { enabled = on, port = {{_port + 2}} }
            """);
        await using var server = await RecoverKvServer.StartAsync(settings, NullLoggerFactory.Instance);
        var check = await CheckAsync(settings, [.. clients.Keys]);

        foreach (var (name, who) in clients)
        {
            var (etcd, node) = (who is "both" or "etcd", who is "both" or "node");
            var served = await ServedAsync(
                name, "server-ca", $"{{{older.Url},{newer.Url},https://127.0.0.1:{_port + 1}}}/version");
            Assert.Equal(
                (name, etcd, etcd, node, node),
                (name, served[0], served[1], served[2], !check.Error.Contains(At($"{name}.pem"))));
        }

        Assert.False(urls.Pending());
        Assert.Equal(3, check.Code);
        Assert.Contains("it has the subject of its CA", check.Error);
        Assert.Equal(0, (await CheckAsync(settings, "twin-listed")).Code);
        Assert.Contains("expected a readable PEM file", (await CheckAsync(settings, "missing")).Error);
        foreach (var name in (string[])["plain", "any-usage", "listed"])
        {
            var tls = new TlsOptions { Authority = At("ca.pem"), Certificate = At($"{name}.pem") };
            var refusal = await Record.ExceptionAsync(async () =>
            {
                await using var client = await RecoverKvClient.ConnectAsync(
                    [server.Endpoint], new() { Tls = tls with { Key = At($"{name}.key") } });
            });
            var http = await ServedAsync(name, "ca", $"https://127.0.0.1:{_port + 2}/status");
            Assert.Equal((name, name == "plain", name == "plain"), (name, refusal is null, http[0]));
        }
    }

    [ProgramFact("openssl", "apt-get install openssl")]
    public async Task The_check_refuses_a_key_that_the_port_cannot_serve_with()
    {
        foreach (var (key, remedy) in new[] { ("ed25519", "have the same CA issue"), ("rsa:512", "2,048 bits") })
        {
            await ShellAsync($"openssl req -x509 -nodes -newkey {key} -subj /CN=a -keyout server.key -out server.pem");

            var check = await CheckAsync(Settings("etcd.client-certificates = optional"));

            Assert.NotEqual(0, check.Code);
            Assert.Contains(At("server.pem"), check.Error);
            Assert.Contains(remedy, check.Error);
        }
    }

    [Fact]
    public async Task A_client_certificate_needs_the_check_and_a_port_with_TLS()
    {
        Assert.Contains("needs --check", (await CommandRun.OfAsync(["node", "--client-cert", "app.pem"])).Error);
        var check = await CheckAsync(Settings("""etcd { certificate = "", key = "" }"""), "app");
        Assert.Contains("does not serve etcd's API with TLS", check.Error);
    }

    private string At(string name) => _folder.File(name).Replace('\\', '/');

    private string Settings(string more) => $$"""
        recoverkv {
          node = a, members = ["a@127.0.0.1:{{_port}}"], data = "{{At("data")}}", durability = os
          etcd { enabled = on, port = {{_port + 1}} }
          etcd { certificate = "{{At("server.pem")}}", key = "{{At("server.key")}}" }
          {{more}}
        }
        """;

    private async Task<CommandRun> CheckAsync(string settings, params string[] clients)
    {
        await File.WriteAllTextAsync(At("node.conf"), settings);
        return await CommandRun.OfAsync(
            ["node", "--check", "--config", At("node.conf"), .. clients.Select(c => $"--client-cert={At(c)}.pem")]);
    }

    private async Task<bool[]> ServedAsync(string client, string ca, string urls)
    {
        var results = await ShellAsync(
            $"OPENSSL_CONF=weak.cnf curl -s -m 60 --noproxy '*' --cacert {ca}.pem --cert {client}.pem "
            + $"--key {client}.key -o /dev/null -w '%{{exitcode}} ' '{urls}' || true");
        var codes = results.Trim().Split(' ');
        // These are no refusals: no connection, a timeout, and a certificate that curl cannot use.
        Assert.DoesNotContain(codes, code => code is "7" or "28" or "58" or "60");
        return [.. codes.Select(code => code == "0")];
    }

    private async Task<string> ShellAsync(string script)
    {
        var (code, output) = await Programs.RunAsync(new("sh", ["-c", script]) { WorkingDirectory = _folder.Path });
        Assert.True(code == 0, output);
        return output;
    }
}
