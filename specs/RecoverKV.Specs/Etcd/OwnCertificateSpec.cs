using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using RecoverKV.Actors.Configuration;
using RecoverKV.Client;
using RecoverKV.Server;
using RecoverKV.Specs.Host;
using RecoverKV.Specs.Monitoring;

namespace RecoverKV.Specs.Etcd;

/// <summary>etcd's port with the files that etcd had, which OpenSSL makes here, beside a node with a CA of its own.
/// </summary>
public sealed class OwnCertificateSpec : IDisposable
{
    private const string Rsa = "genrsa -traditional", Ec = "ecparam -genkey -name prime256v1";

    private readonly TemporaryFolder _folder = new();
    private readonly int _port = Ports.Next(5);

    public void Dispose() => _folder.Dispose();

    [ProgramFact("curl", "apt-get install curl openssl")]
    public async Task The_certificates_of_etcd_open_its_ports_and_no_other_and_are_reloaded()
    {
        await using var server = await StartAsync();

        foreach (var host in (string[])["127.0.0.1", "127.0.0.2"])
            Assert.Contains("\"revision\"", await PutAsync("root", host));
        Assert.DoesNotContain("\"revision\"", await PutAsync(null));
        Assert.DoesNotContain("\"revision\"", await PutAsync("own/client"));
        Assert.Equal("200", await StatusAsync(2, "/status", "own/authority.pem", "own/client"));
        foreach (var name in (string[])["root", "server"])
        {
            Assert.NotEqual("200", await StatusAsync(2, "/status", "own/authority.pem", name));
            var tls = new TlsOptions { Authority = At("own/authority.pem"), Certificate = At($"{name}.pem") };
            await Assert.ThrowsAnyAsync<RecoverKvException>(() => RecoverKvClient.ConnectAsync(
                [server.Endpoint], new() { Tls = tls with { Key = At($"{name}.key") } }));
        }

        using var probes = new EtcdClient(_port + 3);
        Assert.Contains("\netcd_mvcc_put_total 2\n", await probes.Http.GetStringAsync("/metrics"));
        Assert.Equal("""{"health":"true","reason":""}""", await probes.Http.GetStringAsync("/health"));
        using var refused = await probes.Http.PostAsync("/v3/kv/range", new StringContent("""{"key":"aw=="}"""));
        Assert.Equal(HttpStatusCode.NotFound, refused.StatusCode);

        await IssueAsync(Ec);
        await Poll.UntilAsync(() => PutAsync("root"), text => text.Contains("\"revision\""));
    }

    [ProgramFact("curl", "apt-get install curl openssl")]
    public async Task A_certificate_is_no_user_if_that_is_switched_off()
    {
        await using var server = await StartAsync("auth.initial-root = root, etcd.certificate-users = off");

        Assert.Contains("user name is empty", await PutAsync("root"));
    }

    [ProgramFact("openssl", "apt-get install openssl")]
    public async Task Certs_and_init_sign_with_an_existing_RSA_CA()
    {
        await IssueAsync(Rsa);

        Assert.Equal(0, (await CommandRun.OfAsync(["certs", _folder.Path, "--client", "app"])).Code);
        Assert.Equal(0, (await CommandRun.OfAsync(["init", _folder.Path, "a@10.0.0.1"])).Code);

        await ShellAsync("openssl verify -CAfile authority.pem app.pem a/a.pem admin/admin.pem root.pem");
    }

    [Theory]
    [InlineData("listen = [\"https://127.0.0.1:1\"]", "https needs recoverkv.etcd.certificate")]
    [InlineData("listen = [\"127.0.0.1:1\"]", "expected http://HOST:PORT")]
    [InlineData("metrics-listen = [\"http://127.0.0.1:2379\"]", "has this address already")]
    [InlineData("authority = ca", "apply only with the port's own certificate")]
    [InlineData("certificate = c, key = k", "client-certificates = optional")]
    public void An_incomplete_setting_is_refused(string setting, string message) =>
        Assert.Contains(message, Assert.Throws<InvalidSettingsException>(() => NodeSettings.FromText(
            $$"""recoverkv { node = a, members = ["a@127.0.0.1:9"], data = d, etcd { {{setting}} } }""")).Message);

    private string At(string name) => _folder.File(name);

    private async Task<RecoverKvServer> StartAsync(string settings = "")
    {
        await IssueAsync(Rsa);
        await CommandRun.OfAsync(["certs", At("own"), "--node", "a@127.0.0.1", "--client", "client"]);
        return await RecoverKvServer.StartAsync(
            $$"""
            recoverkv {
              node = a, members = ["a@127.0.0.1:{{_port}}"], data = "{{At("data")}}", durability = os
              tls { mode = on, certificate = "{{At("own/a.pem")}}", key = "{{At("own/a.key")}}" }
              tls.authority = "{{At("own/authority.pem")}}"
              http { enabled = on, port = {{_port + 2}} }
              etcd {
                enabled = on, listen = ["https://127.0.0.1:{{_port + 1}}", "https://127.0.0.2:{{_port + 1}}"]
                metrics-listen = ["http://127.0.0.1:{{_port + 3}}"]
                certificate = "{{At("server.pem")}}", key = "{{At("server.key")}}"
                authority = "{{At("authority.pem")}}"
              }
              {{settings}}
            }
            """,
            NullLoggerFactory.Instance);
    }

    // The server's certificate even claims to be the node's.
    private Task<string> IssueAsync(string generate) => ShellAsync($"""
        set -e
        for name in authority server root; do openssl {generate} > $name.key; done
        openssl req -x509 -key authority.key -subj /CN=etcd-ca -out authority.pem
        for name in server root; do
          openssl req -x509 -CA authority.pem -CAkey authority.key -key $name.key -subj /CN=$name -out $name.pem \
            -addext basicConstraints=CA:FALSE -addext subjectAltName=IP:127.0.0.1,IP:127.0.0.2,URI:recoverkv://node/a
        done
        """);

    private Task<string> PutAsync(string? client, string host = "127.0.0.1") => CurlAsync(
        $$"""https://{{host}}:{{_port + 1}}/v3/kv/put -d '{"key":"aw=="}' --cacert authority.pem""", client);

    private Task<string> StatusAsync(int port, string path, string authority, string? client) => CurlAsync(
        $"https://127.0.0.1:{_port + port}{path} --cacert {authority} -o /dev/null -w '%{{http_code}}'", client);

    private Task<string> CurlAsync(string arguments, string? client) => ShellAsync(
        $"curl -s -m 60 --noproxy '*' {arguments} "
        + $"{(client is null ? "" : $"--cert {client}.pem --key {client}.key")} || true");

    private async Task<string> ShellAsync(string script)
    {
        var (code, output) = await Programs.RunAsync(new("sh", ["-c", script]) { WorkingDirectory = _folder.Path });
        Assert.True(code == 0, output);
        return output;
    }
}
