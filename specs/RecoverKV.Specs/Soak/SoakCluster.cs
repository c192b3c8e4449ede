using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using RecoverKV.Client;
using RecoverKV.Host.Certificates;
using RecoverKV.Specs.Archive;
using RecoverKV.Specs.Etcd;
using RecoverKV.Specs.Release;
using Xunit.Abstractions;

namespace RecoverKV.Specs.Soak;

/// <summary>Three node processes with mutual TLS, authentication and an archive, and otherwise default
/// settings.</summary>
internal sealed class SoakCluster : IAsyncDisposable
{
    public const string DefaultSpace = "default";
    private const string User = "admin";

    // Beside errors, these warnings mean a bug or lost data.
    private static readonly string[] Faults =
    [
        " ERROR ", "EndpointError]", "SequencerFailed]", "NodeRestarting]", "RestartRequired]", "DigestsDiffer]",
        "ArchiveHole]",
    ];

    private readonly Dictionary<string, int> _etcdPorts = new() { [DefaultSpace] = Ports.Next(3) };
    private readonly SslStreamCertificateContext _certificate;
    private readonly X509Certificate2 _authority;
    private volatile int _transitions;

    public SoakCluster(TestArchive archive, ITestOutputHelper output)
    {
        var tls = CertificateFolder.Open(archive.Folder.File("tls"));
        tls.MakeClient(User, days: 365);
        Tls = tls.ClientOptions(User);
        _authority = X509CertificateLoader.LoadCertificateFromFile(Tls.Authority);
        _certificate = SslStreamCertificateContext.Create(
            X509Certificate2.CreateFromPemFile(Tls.Certificate!, Tls.Key), [_authority], offline: true);
        Nodes =
        [
            .. Ports.Take(3).Select((port, i) =>
                new UpgradedNode($"n{i}", port, EtcdPort(DefaultSpace, i), archive.Folder, output) { Settings = [] }),
        ];
        foreach (var (i, node) in Nodes.Index())
        {
            tls.MakeNode(node.Name, ["127.0.0.1"], days: 365);
            node.Configure(Nodes, $$"""
                tls { mode = on, authority = "{{tls.Authority}}" }
                tls { certificate = "{{tls.Certificate(node.Name)}}", key = "{{tls.Key(node.Name)}}" }
                auth.initial-root = {{User}}
                http.metrics-clients = [{{User}}]
                etcd.space-port-offset = {{i}}
                """, archive.Settings);
        }
    }

    /// <summary>The indexes of the nodes that stay up.</summary>
    public static int[] Steady { get; } = [1, 2];

    public UpgradedNode[] Nodes { get; }

    /// <summary>The node that is restarted. As the first member, it starts as the sequencer.</summary>
    public UpgradedNode Restarted => Nodes[0];

    /// <summary>The CA, certificate and key of the user with the role root in every key space.</summary>
    public TlsOptions Tls { get; }

    public RecoverKvClient Admin { get; private set; } = null!;

    /// <summary>How often a restart has begun or ended, so it is odd during one.</summary>
    public int Transitions => _transitions;

    public async Task StartAsync()
    {
        foreach (var node in Nodes) node.StartCurrent();
        foreach (var node in Nodes.Index()) await WaitUntilReadyAsync(DefaultSpace, node.Index);
        Admin = await ConnectAsync(DefaultSpace);
        await Poll.UntilAsync(
            () => Admin.ListPoolNodesAsync(), nodes => nodes.Count(node => node.Problem is null) == Nodes.Length);
    }

    /// <summary>Creates a space. Its quota is small, because its journal and key history grow in proportion.</summary>
    public async Task<SpaceInfo> CreateSpaceAsync(string name, int etcdPort)
    {
        lock (_etcdPorts) _etcdPorts[name] = etcdPort;
        var space = await Admin.CreateSpaceAsync(name, new() { QuotaBytes = 16 << 20, EtcdPort = etcdPort }, new(User));
        foreach (var node in Nodes.Index()) await WaitUntilReadyAsync(name, node.Index);
        return space;
    }

    public int EtcdPort(string space, int node)
    {
        lock (_etcdPorts) return _etcdPorts[space] + node;
    }

    public Task<RecoverKvClient> ConnectAsync(string space) => RecoverKvClient.ConnectAsync(
        Nodes.Select(node => node.Address),
        new() { Space = space, Tls = Tls, Deadline = Poll.Limit, ConnectTimeout = Poll.Limit });

    public EtcdClient Etcd(string space, int node) => new(EtcdPort(space, node), new()
    {
        ClientCertificateContext = _certificate,
        CertificateChainPolicy = new()
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            CustomTrustStore = { _authority },
            RevocationMode = X509RevocationMode.NoCheck,
        },
    });

    /// <summary>Restarts <see cref="Restarted"/>, and waits until it serves every space again.</summary>
    public async Task RestartAsync(bool kill)
    {
        _transitions++;
        await (kill ? Restarted.KillAsync() : Restarted.StopAsync());
        AssertNoFaults();
        // The others drop it from the in-sync set meanwhile, and it has a gap to fill.
        await Task.Delay(TimeSpan.FromSeconds(5));
        Restarted.StartCurrent();
        await WaitUntilReadyAsync(DefaultSpace, 0);
        await Poll.UntilAsync(() => Admin.GetStatusAsync(), status => status.Nodes.All(node => node.IsServing));
        await Poll.UntilAsync(
            () => Admin.ListSpacesAsync(), spaces => spaces.All(space => space.State == SpaceState.Ready));
        _transitions++;
    }

    public void AssertNoFaults() => Assert.DoesNotContain(
        Nodes.SelectMany(node => node.Lines),
        line => Faults.Any(fault => line.Contains(fault, StringComparison.Ordinal)));

    public async ValueTask DisposeAsync()
    {
        if (Admin is not null) await Admin.DisposeAsync();
        foreach (var node in Nodes) await node.DisposeAsync();
        _authority.Dispose();
    }

    private async Task WaitUntilReadyAsync(string space, int node)
    {
        using var etcd = Etcd(space, node);
        await etcd.WaitUntilReadyAsync();
    }
}
