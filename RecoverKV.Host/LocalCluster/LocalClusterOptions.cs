using System.Globalization;
using System.Security.Cryptography;
using RecoverKV.Actors.Configuration;
using RecoverKV.Client;
using RecoverKV.Host.Certificates;
using RecoverKV.Host.Grpc;

namespace RecoverKV.Host.LocalCluster;

/// <summary>What <c>recoverkv up</c> was asked for.</summary>
internal sealed record LocalClusterOptions
{
    /// <summary>Where all nodes listen.</summary>
    public const string Host = "127.0.0.1";

    private const int CertificateDays = 365;

    /// <summary>How many nodes.</summary>
    public required int Nodes { get; init; }

    /// <summary>The parent of the nodes' data directories. A leading <c>~</c> is expanded when it is set.</summary>
    public required string Data
    {
        get;
        init => (field, DataWarning) = HomePath.Expand(value);
    }

    /// <summary>The warning if <see cref="Data"/> is under a directory named <c>~</c>; otherwise null.</summary>
    public string? DataWarning { get; private init; }

    /// <summary>The port of node1; the others follow.</summary>
    public required int Port { get; init; }

    /// <summary>Whether to begin empty.</summary>
    public bool Fresh { get; init; }

    /// <summary>Whether the nodes take <c>stop</c> and <c>partition</c>.</summary>
    public bool Chaos { get; init; }

    /// <summary>The port of the gRPC endpoint; 0: there is none.</summary>
    public int GrpcPort { get; init; }

    /// <summary>The port of node1's actor API, which the other nodes' ports follow, or 0 for no API.</summary>
    public int ActorPort { get; init; }

    /// <summary>Whether the user chose <see cref="ActorPort"/>, so that a port in use is an error.</summary>
    public bool IsActorPortRequired { get; init; }

    /// <summary>The port of node1's etcd API, or 0 for no API.</summary>
    public int EtcdPort { get; init; }

    /// <summary>Whether the user chose <see cref="EtcdPort"/>, so that a port in use is an error.</summary>
    public bool IsEtcdPortRequired { get; init; }

    /// <summary>The HTTP port of node1, which the other nodes' ports follow, or 0 for none.</summary>
    public int HttpPort { get; init; }

    /// <summary>Whether the user chose <see cref="HttpPort"/>, so that a port in use is an error.</summary>
    public bool IsHttpPortRequired { get; init; }

    /// <summary>Orders that carry it may stop and cut nodes without <see cref="Chaos"/>; empty: none.</summary>
    public string ChaosSecret { get; init; } = "";

    /// <summary>By which the nodes know each other: a new one at each run.</summary>
    public string Secret { get; } = RandomNumberGenerator.GetHexString(32);

    /// <summary>The certificates of the nodes and of a client; null: no TLS.</summary>
    public CertificateFolder? Certificates { get; private init; }

    /// <summary>What a client of the nodes goes by; null: no TLS.</summary>
    public TlsOptions? ClientTls => Certificates?.ClientOptions(CertificateFolder.Client);

    /// <summary>Settings passed on to every node, as KEY=VALUE.</summary>
    public IReadOnlyList<string> Settings { get; init; } = [];

    /// <summary>How long to wait for a port that is in use: the nodes of an `up` that was killed just now leave by
    /// themselves, in a moment.</summary>
    public TimeSpan PortTimeout { get; init; } = TimeSpan.FromSeconds(4);

    /// <summary>The same with TLS, by certificates in the data folder: those that are there are taken.</summary>
    /// <exception cref="CommandFailedException">They cannot be made.</exception>
    public LocalClusterOptions WithTls()
    {
        var folder = CertificateFolder.Open(Path.Combine(Data, "tls"));
        foreach (var node in Plan().Where(n => !folder.Has(n.Id))) folder.MakeNode(node.Id, [Host], CertificateDays);
        if (!folder.Has(CertificateFolder.Client)) folder.MakeClient(CertificateFolder.Client, CertificateDays);
        return this with { Certificates = folder };
    }

    /// <summary>The nodes as the original's clients call them, whatever their ports: the names stand in those programs.
    /// </summary>
    public IReadOnlyList<(string Server, string Node)> GrpcServers =>
        [.. Plan().Select(
            (n, i) => (string.Create(CultureInfo.InvariantCulture, $"localhost:{GrpcOptions.FirstServer + i}"), n.Id))];

    /// <summary>The port of a node's actor API, or 0 if there is none.</summary>
    public int ActorPortOf(LocalNode node) => ActorPort == 0 ? 0 : ActorPort + node.Port - Port;

    /// <summary>The port of a node's etcd API, or 0 if there is none. The default ports are those of etcd's own local
    /// cluster.</summary>
    public int EtcdPortOf(LocalNode node) => EtcdPort == 0 ? 0
        : IsEtcdPortRequired ? EtcdPort + node.Port - Port
        : new[] { EtcdPort, 22379, 32379 }.ElementAtOrDefault(node.Port - Port);

    /// <summary>The HTTP port of a node, or 0 if there is none. A default port yields to the ports that the user
    /// chose for other APIs, which the node might otherwise take first.</summary>
    public int HttpPortOf(LocalNode node)
    {
        var port = HttpPort == 0 ? 0 : HttpPort + node.Port - Port;
        var isTaken = port == GrpcPort || Plan().Any(n => port == ActorPortOf(n) || port == EtcdPortOf(n));
        return isTaken && !IsHttpPortRequired ? 0 : port;
    }

    /// <summary>The nodes.</summary>
    public IReadOnlyList<LocalNode> Plan() =>
        [.. Enumerable.Range(1, Nodes).Select(i => new LocalNode(
            string.Create(CultureInfo.InvariantCulture, $"node{i}"), Port + i - 1,
            Path.Combine(Path.GetFullPath(Data), string.Create(CultureInfo.InvariantCulture, $"node{i}"))))];
}

/// <summary>One node of a local cluster.</summary>
/// <param name="Id">Its node id.</param>
/// <param name="Port">Its port.</param>
/// <param name="Folder">Its data folder, an absolute path.</param>
internal sealed record LocalNode(string Id, int Port, string Folder)
{
    /// <summary>HOST:PORT.</summary>
    public string Address => string.Create(CultureInfo.InvariantCulture, $"{LocalClusterOptions.Host}:{Port}");

    /// <summary>Its configuration file.</summary>
    public string ConfigFile => Path.Combine(Folder, NodeConfigFile.Name);

    /// <summary>What it prints goes here.</summary>
    public string LogFile => Path.Combine(Folder, "node.log");
}
