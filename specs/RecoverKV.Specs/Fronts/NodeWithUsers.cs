using System.Security.Cryptography.X509Certificates;
using RecoverKV.Actors;
using RecoverKV.Actors.Configuration;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host;
using RecoverKV.Host.Certificates;
using RecoverKV.Server.Store;
using RecoverKV.Specs.Network;

namespace RecoverKV.Specs.Fronts;

/// <summary>A cluster of one node in this process, with TLS and authentication. Each spec adds the users that it needs,
/// and starts a front with settings of its own.</summary>
public sealed class NodeWithUsers : IAsyncLifetime
{
    /// <summary>The password of every user.</summary>
    public const string Password = "secret";

    /// <summary>A user without roles.</summary>
    public const string Nobody = "nobody";

    /// <summary>A key that only root may use. It exists, and has the lease <see cref="Lease"/>.</summary>
    public const string Private = "private";

    private readonly RunningNodes _nodes = new();
    private readonly int _port = Ports.Next();
    private CertificateFolder _certificates = null!;
    private RecoverKvNode _node = null!;

    internal RecoverKvClient Root { get; private set; } = null!;

    internal long Lease { get; private set; }

    public async Task InitializeAsync()
    {
        _certificates = CertificateFolder.Open(_nodes.Folder.File("tls"));
        // A front that used the node's certificate as its user would be root.
        _certificates.MakeNode(Principal.Root, ["127.0.0.1"], days: 1);
        _node = await _nodes.StartAsync(Settings(""));
        Root = await Own("").ConnectAsync(Principal.Node, default);
        await AddUserAsync(Root, Nobody);
        await EnableAsync(Root);
        Lease = (await Root.ExecuteAsync(new GrantLease(0, 3_600_000), default)).Uid;
        await Root.Transaction().Then(new TransactionOperation.Put(Private, "v"u8.ToArray(), Lease)).CommitAsync();
    }

    /// <summary>Adds the user root, and enables authentication in the client's space alone.</summary>
    internal static async Task EnableAsync(RecoverKvClient client)
    {
        await AddUserAsync(client, Principal.Root);
        await client.GrantRoleAsync(Principal.Root, Principal.Root);
        await client.ExecuteAsync(new ChangeAccess(AccessAction.Enable) { LeavesSpacesOpen = true }, default);
    }

    /// <summary>Adds a user, and a role of the same name that may read and write these ranges.</summary>
    internal static async Task AddUserAsync(RecoverKvClient client, string name, params KeyRange[] ranges)
    {
        var hash = PasswordHash.Create(Password, PasswordHash.MinIterations);
        await client.ExecuteAsync(new ChangeAccess(AccessAction.AddUser) { User = name, Hash = hash }, default);
        if (ranges.Length == 0) return;
        await client.AddRoleAsync(name);
        foreach (var range in ranges) await client.GrantPermissionAsync(name, PermissionType.ReadWrite, range);
        await client.GrantRoleAsync(name, name);
    }

    /// <summary>The node as a front with these further settings sees it.</summary>
    internal NodeStore Own(string settings)
    {
        var own = _nodes.StoreOf(Settings(settings));
        own.Attach(_node);
        return own;
    }

    /// <summary>The files of a client whose certificate has this common name.</summary>
    internal TlsOptions TlsOf(string commonName)
    {
        if (!File.Exists(_certificates.Certificate(commonName))) _certificates.MakeClient(commonName, days: 1);
        return _certificates.ClientOptions(commonName);
    }

    /// <summary>An HTTPS handler that trusts the node, and shows a new certificate with this common name.</summary>
    internal SocketsHttpHandler HandlerOf(string commonName)
    {
        _certificates.MakeClient(commonName, days: 1);
        using var pem = X509Certificate2.CreateFromPemFile(
            _certificates.Certificate(commonName), _certificates.Key(commonName));
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
        };
        policy.CustomTrustStore.ImportFromPemFile(_certificates.Authority);
        var certificate = X509CertificateLoader.LoadPkcs12(pem.Export(X509ContentType.Pkcs12), null);
        return new() { SslOptions = new() { CertificateChainPolicy = policy, ClientCertificates = [certificate] } };
    }

    public async Task DisposeAsync()
    {
        await Root.DisposeAsync();
        await _nodes.DisposeAsync();
    }

    private NodeSettings Settings(string more) => NodeSettings.Load(NodeSettings.Parse($$"""
        recoverkv {
          node = root
          members = ["root@127.0.0.1:{{_port}}"]
          data = "{{_nodes.Folder.File("data").Replace('\\', '/')}}"
          durability = os
          chaos = on
          tls {
            mode = on
            certificate = "{{_certificates.Certificate(Principal.Root).Replace('\\', '/')}}"
            key = "{{_certificates.Key(Principal.Root).Replace('\\', '/')}}"
            authority = "{{_certificates.Authority.Replace('\\', '/')}}"
          }
          {{more}}
        }
        """));
}

[CollectionDefinition(nameof(NodeWithUsers))]
public sealed class SharedNodeWithUsers : ICollectionFixture<NodeWithUsers>;
