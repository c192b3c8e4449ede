using System.Security.Cryptography;
using RecoverKV.Actors.Configuration;
using RecoverKV.Host;
using RecoverKV.Specs.Network;

namespace RecoverKV.Specs.Configuration;

/// <summary>What a node says to settings of TLS, and to files, that cannot work.</summary>
public sealed class TlsSettingsSpec : IDisposable
{
    private TestCertificates? _certificates;

    private TestCertificates Certificates => _certificates ??= new("a", "b");

    public void Dispose() => _certificates?.Dispose();

    [Theory]
    [InlineData("10.0.0.1", "")]
    [InlineData("host.example", "")]
    [InlineData("127.0.0.1", "bind.host = 0.0.0.0")]
    [InlineData("127.0.0.1", "bind.host = \"::\"")]
    public void A_node_that_others_can_reach_does_without_TLS_only_if_that_is_said(string host, string more)
    {
        Refused("recoverkv.tls.mode: expected on or off, got no value", host, more);
        Refused("recoverkv.tls.mode: expected on or off, got no value", host, $"{more}\ntls.mode = \"\"");
        Assert.False(Load(host, $"{more}\ntls.mode = off").Tls.On);
    }

    [Theory]
    [InlineData("127.0.0.1", "")]
    [InlineData("localhost", "")]
    [InlineData("[::1]", "")]
    [InlineData("10.0.0.1", "bind.host = 127.0.0.1")]
    public void On_loopback_it_need_not_be_said(string host, string more) => Assert.False(Load(host, more).Tls.On);

    [Fact]
    public void With_certificates_no_secret_is_needed()
    {
        var settings = Load("10.0.0.1", Certificates.Settings("a"), secret: "");
        Assert.True(settings.Tls is { On: true, ClientsNeedCertificates: true });
        Assert.Empty(settings.Secret);
        Assert.False(Load("10.0.0.1", Certificates.Settings("a", "optional")).Tls.ClientsNeedCertificates);
    }

    [Theory]
    [InlineData("mode", "maybe", "recoverkv.tls.mode: expected on or off, got \"maybe\"")]
    [InlineData(
        "client-certificates", "none",
        "recoverkv.tls.client-certificates: expected required or optional, got \"none\"")]
    [InlineData(
        "certificate", "", "recoverkv.tls.certificate: expected the path of the node's certificate, got no value")]
    [InlineData(
        "certificate", "/no/such.pem", "recoverkv.tls.certificate is \"/no/such.pem\": expected a readable PEM file")]
    [InlineData("certificate", "/", "recoverkv.tls.certificate is \"/\": expected a readable PEM file")]
    [InlineData("key", "", "recoverkv.tls.key is empty")]
    [InlineData("key", "/no/such.key", "recoverkv.tls.key is \"/no/such.key\": expected a readable PEM file")]
    [InlineData("authority", "", "recoverkv.tls.authority is empty")]
    [InlineData("authority", "/no/such.pem", "recoverkv.tls.authority is \"/no/such.pem\"")]
    public void What_is_missing_is_named_with_its_key(string key, string value, string what) => Refused(
        value.StartsWith('/') ? what.Replace(value, Path.GetFullPath(value), StringComparison.Ordinal) : what,
        "10.0.0.1", $"{Certificates.Settings("a")}\ntls.{key} = \"{value}\"");

    [Theory]
    [InlineData(
        "b", "b", "recoverkv.tls.certificate is", "it was issued for b; expected recoverkv://node/a as the only node")]
    [InlineData("client", "client", "recoverkv.tls.certificate is", "it is not a node certificate")]
    [InlineData("expired", "expired", "recoverkv.tls.certificate is", "it expired on 20")]
    [InlineData("early", "early", "recoverkv.tls.certificate is", "it is not valid before 20")]
    [InlineData("a", "b", "recoverkv.tls.key is", "the private key, in PEM format, of the certificate in ")]
    public void A_certificate_that_is_not_the_nodes_is_refused(string certificate, string key, string what, string why)
    {
        var own = Certificates.Own;
        var files = $"tls.certificate = {HoconText.Quote(own.Certificate(certificate))}\n"
            + $"tls.key = {HoconText.Quote(own.Key(key))}";
        var message = Refused(what, "10.0.0.1", $"{Certificates.Settings("a")}\n{files}");
        Assert.Contains(why, message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("certificate")]
    [InlineData("key")]
    [InlineData("authority")]
    public void What_is_no_PEM_is_refused(string key)
    {
        var file = Certificates.At("noise.pem");
        foreach (var text in new[]
        {
            "", "hello", "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n", new string('x', 2_000_000)
        })
        {
            File.WriteAllText(file, text);
            Refused(
                $"recoverkv.tls.{key} is \"{file}\"", "10.0.0.1",
                $"{Certificates.Settings("a")}\ntls.{key} = {HoconText.Quote(file)}");
        }

        var noise = new byte[5000];
        new Random(5).NextBytes(noise);
        File.WriteAllBytes(file, noise);
        Refused(
            $"recoverkv.tls.{key} is \"{file}\"", "10.0.0.1",
            $"{Certificates.Settings("a")}\ntls.{key} = {HoconText.Quote(file)}");
    }

    [Fact]
    public void A_key_with_a_password_is_refused()
    {
        using var key = ECDsa.Create();
        key.ImportFromPem(File.ReadAllText(Certificates.Own.Key("a")));
        var file = Certificates.At("locked.key");
        File.WriteAllText(file, key.ExportEncryptedPkcs8PrivateKeyPem(
            "x", new PbeParameters(PbeEncryptionAlgorithm.Aes256Cbc, HashAlgorithmName.SHA256, 1000)));
        Assert.Contains(
            "expected an unencrypted private key",
            Refused(
                "recoverkv.tls.key is", "10.0.0.1", $"{Certificates.Settings("a")}\ntls.key = {HoconText.Quote(file)}"),
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("localhost", "", false, false)]
    [InlineData("localhost", "", true, true)]
    [InlineData("localhost", "off", true, false)]
    [InlineData("localhost", "on", true, true)]
    [InlineData("0.0.0.0", "", true, true)]
    [InlineData("0.0.0.0", "off", true, false)]
    public void The_endpoint_has_TLS_as_the_node(string host, string tls, bool node, bool has)
    {
        var more = $"grpc.enabled = on\ngrpc.host = {host}\ngrpc.tls = \"{tls}\"\n";
        Assert.Equal(has, Load("127.0.0.1", more + (node ? Certificates.Settings("a") : "")).Grpc.Tls);
    }

    [Fact]
    public void An_endpoint_that_others_can_reach_does_without_TLS_only_if_that_is_said()
    {
        const string endpoint = "grpc.enabled = on\ngrpc.host = 0.0.0.0";
        Refused("recoverkv.grpc.tls: expected on or off, got no value", "127.0.0.1", endpoint);
        Refused("recoverkv.grpc.tls: expected off, got on", "127.0.0.1", $"{endpoint}\ngrpc.tls = on");
        Assert.False(Load("127.0.0.1", $"{endpoint}\ngrpc.tls = off").Grpc.Tls);
        Assert.False(Load("127.0.0.1", $"{endpoint}\ntls.mode = off").Grpc.Tls);
        Assert.StartsWith("recoverkv.grpc.tls", Load("127.0.0.1", $"{endpoint}\ntls.mode = off").Warnings.Single());
        Assert.Empty(Load("127.0.0.1", $"{endpoint}\ngrpc.tls = off").Warnings);
        Assert.False(Load("127.0.0.1", "grpc.host = 0.0.0.0").Grpc.Tls);
    }

    private static string Refused(string what, string host, string more)
    {
        var message = Assert.Throws<InvalidSettingsException>(() => Load(host, more)).Message;
        Assert.StartsWith(what, message, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', message);
        return message;
    }

    private static NodeSettings Load(string host, string more, string secret = "by which nodes know each other") =>
        NodeSettings.Load(NodeSettings.Parse($$"""
            recoverkv {
              node = a
              members = ["a@{{host}}:4051", "b@127.0.0.1:4052"]
              data = "/x"
              secret = "{{secret}}"
              {{more}}
            }
            """));
}
