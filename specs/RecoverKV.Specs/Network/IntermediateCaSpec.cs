using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using RecoverKV.Actors.Configuration;
using RecoverKV.Client;
using RecoverKV.Client.Network;
using RecoverKV.Host;
using RecoverKV.Specs.Host.Original;
using RecoverKV.Specs.Storage;

namespace RecoverKV.Specs.Network;

/// <summary>An intermediate CA as the trust anchor: it vouches for what it has signed, and for nothing else.</summary>
public sealed class IntermediateCaSpec : IAsyncLifetime
{
    private const string Untrusted = "it is not signed by a trusted CA";
    private static readonly DateTimeOffset Now = DateTimeOffset.UtcNow;
    private readonly RunningNodes _nodes = new();
    private readonly Issued _root, _ours, _sibling;

    public IntermediateCaSpec()
    {
        _root = Issue("root", null, Ca());
        (_ours, _sibling) = (Issue("ours", _root, Ca()), Issue("sibling", _root, Ca()));
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _nodes.DisposeAsync();

    [Fact]
    public void Its_certificates_are_trusted_whatever_is_presented_with_them()
    {
        var (leaf, below) = (Issue("leaf", _ours), Issue("below", _ours, Ca()));
        Assert.Null(WhyNot(_ours, leaf));
        Assert.Null(WhyNot(_ours, leaf, _ours));
        Assert.Null(WhyNot(_ours, leaf, _ours, _root));
        Assert.Null(WhyNot(_ours, leaf, Issue("ours", _root, Ca(), _ours.Key), _root));
        Assert.Null(WhyNot(_ours, Issue("leaf", below), below));
        Assert.Null(WhyNot(_root, leaf, _ours));
    }

    [Fact]
    public void The_root_and_its_other_intermediates_are_not_trusted()
    {
        Assert.Equal(Untrusted, WhyNot(_ours, Issue("leaf", _sibling), _sibling));
        Assert.Equal(Untrusted, WhyNot(_ours, Issue("leaf", _sibling), _ours, _sibling, _root));
        Assert.Equal(Untrusted, WhyNot(_ours, Issue("leaf", _root), _ours, _root));
        Assert.Equal(Untrusted, WhyNot(_ours, _ours, _root));
    }

    [Fact]
    public void A_CA_of_the_same_name_with_another_key_is_not_trusted()
    {
        var namesake = Issue("ours", _root, Ca());
        var (leaf, below) = (Issue("leaf", namesake), Issue("below", namesake, Ca()));
        Assert.NotNull(WhyNot(_ours, leaf));
        Assert.NotNull(WhyNot(_ours, leaf, _root));
        Assert.NotNull(WhyNot(_ours, leaf, namesake, _root));
        Assert.NotNull(WhyNot(_ours, Issue("leaf", below), below));
    }

    [Fact]
    public void Constraints_usages_and_validity_periods_apply()
    {
        var leaf = Issue("leaf", _ours);
        Assert.NotNull(WhyNot(_ours, Issue("signed by a leaf", leaf), leaf));
        Assert.NotNull(WhyNot(leaf, Issue("signed by a leaf", leaf)));

        var last = Issue("last", _root, new X509BasicConstraintsExtension(true, true, 0, true));
        var (below, unconstrained) = (Issue("below", last, Ca()), Issue("last", _root, Ca(), last.Key));
        Assert.NotNull(WhyNot(last, Issue("leaf", below), below, unconstrained));

        var forServers = Issue("leaf", _ours, new X509EnhancedKeyUsageExtension([KeyPurpose.Server.Oid], false));
        Assert.Equal("it is not valid for client authentication", WhyNot(_ours, forServers));

        var expired = Issue("expired", _root, Ca(), days: -1);
        Assert.StartsWith(
            "its CA (expired): it expired on ", WhyNot(expired, Issue("leaf", expired)), StringComparison.Ordinal);
        var expiredBelow = Issue("expired", _ours, Ca(), days: -1);
        Assert.NotNull(WhyNot(_ours, Issue("leaf", expiredBelow), expiredBelow));
    }

    [Fact]
    public async Task Nodes_clients_and_gRPC_work_with_it()
    {
        int[] ports = [Ports.Next(), Ports.Next()];
        var grpc = Ports.Next();
        // One node presents the whole chain, the other only its own certificate.
        foreach (var (node, chain) in new (string, Issued[])[] { ("a", [_ours, _root]), ("b", []) })
        {
            var names = new SubjectAlternativeNameBuilder();
            names.AddUri(NodeCertificate.Uri(node));
            names.AddDnsName("localhost");
            names.AddIpAddress(System.Net.IPAddress.Loopback);
            var files = Save(node, Issue(node, _ours, names.Build()), chain);
            await _nodes.StartAsync(NodeConfig.Of(
                $$"""
                recoverkv {
                  node = {{node}}
                  members = ["a@127.0.0.1:{{ports[0]}}", "b@127.0.0.1:{{ports[1]}}"]
                  tls.mode = on
                  grpc { enabled = {{(node == "a" ? "on" : "off")}}, tls = on, port = {{grpc}} }
                  log-level = OFF
                }
                """,
                [
                    $"recoverkv.data={_nodes.Folder.File(node)}", $"recoverkv.tls.authority={files.Authority}",
                    $"recoverkv.tls.certificate={files.Certificate}", $"recoverkv.tls.key={files.Key}",
                ]));
        }

        var trusted = Save("trusted", Issue("trusted", _ours), []);
        await using var client = await RunningNodes.ConnectAsync(ports, trusted);
        await client.PutAsync("key", "value");
        await RunningNodes.UntilAsync(client, n => n.Mode == RecoverKV.Client.Contracts.NodeMode.Alive);
        using var response = GrpcClient(grpc, trusted);
        Assert.Equal(Answer.Ok(0), await response.InitAsync($"127.0.0.1:{ports[0]}"));

        var other = Save("other", Issue("other", _sibling), [_sibling, _root]);
        using var rejected = GrpcClient(grpc, other);
        Assert.NotEqual(Grpc.Core.StatusCode.OK, (await rejected.InitAsync($"127.0.0.1:{ports[0]}")).Status);
    }

    [Fact]
    public void The_import_that_Windows_needs_keeps_the_key_and_happens_once()
    {
        var leaf = Issue("leaf", _ours);
        var files = Save("leaf", leaf, []);
        using var first = X509Certificate2.CreateFromPemFile(files.Certificate!, files.Key);
        using var second = X509Certificate2.CreateFromPemFile(files.Certificate!, files.Key);

        var imported = TlsKeys.Import(first);

        Assert.Same(imported, TlsKeys.Import(second));
        using var key = imported.GetECDsaPrivateKey()!;
        var hash = SHA256.HashData("data"u8);
        Assert.True(leaf.Key.VerifyHash(hash, key.SignHash(hash)));
    }

    private static OriginalClient GrpcClient(int port, TlsOptions tls) => new(port, new SocketsHttpHandler
    {
        SslOptions = Credentials.Load(tls.Authority, tls.Certificate, tls.Key).ClientOptions("localhost"),
    });

    private static string? WhyNot(Issued anchor, Issued leaf, params Issued[] presented) =>
        new TrustAnchors([anchor.Certificate])
            .WhyNot(leaf.Certificate, [.. presented.Select(p => p.Certificate)], KeyPurpose.Client);

    private static X509BasicConstraintsExtension Ca() => new(true, false, 0, true);

    // Without key identifiers, so that only the signature tells CAs of the same name apart.
    private static Issued Issue(
        string name, Issued? issuer, X509Extension? extension = null, ECDsa? key = null, int days = 30)
    {
        key ??= ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        if (extension is not null) request.CertificateExtensions.Add(extension);
        var signer = X509SignatureGenerator.CreateForECDsa(issuer?.Key ?? key);
        return new Issued(
            request.Create(
                issuer?.Certificate.SubjectName ?? request.SubjectName, signer, Now.AddDays(-2), Now.AddDays(days),
                RandomNumberGenerator.GetBytes(8)),
            key);
    }

    private TlsOptions Save(string name, Issued own, Issued[] chain)
    {
        var files = new TlsOptions
        {
            Authority = _nodes.Folder.File($"{name}-ca.pem"),
            Certificate = _nodes.Folder.File($"{name}.pem"),
            Key = _nodes.Folder.File($"{name}.key"),
        };
        File.WriteAllText(files.Authority, _ours.Certificate.ExportCertificatePem());
        File.WriteAllLines(files.Certificate, chain.Prepend(own).Select(c => c.Certificate.ExportCertificatePem()));
        File.WriteAllText(files.Key, own.Key.ExportPkcs8PrivateKeyPem());
        return files;
    }

    private sealed record Issued(X509Certificate2 Certificate, ECDsa Key);
}
