using System.Security.Cryptography;
using RecoverKV.Actors.Configuration;
using RecoverKV.Client;
using RecoverKV.Host.Certificates;
using RecoverKV.Server.Original;

namespace RecoverKV.Host.LocalCluster;

/// <summary>What <c>recoverkv up</c> was asked for.</summary>
internal sealed record LocalClusterOptions
{
    /// <summary>Where all nodes listen.</summary>
    public const string Host = "127.0.0.1";

    private const int CertificateDays = 365;

    /// <summary>How many nodes the cluster is created with.</summary>
    public required int Nodes { get; init; }

    /// <summary>How many spares follow those nodes.</summary>
    public int Spares { get; init; }

    /// <summary>The current nodes, if the membership has changed; otherwise null.</summary>
    public ChangedMembership? Changed { get; init; }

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

    /// <summary>Whether to print the addresses as JSON once the cluster is ready.</summary>
    public bool Json { get; init; }

    /// <summary>Whether the nodes take <c>stop</c> and <c>partition</c>.</summary>
    public bool Chaos { get; init; }

    /// <summary>The port of the gRPC endpoint; 0: there is none.</summary>
    public int GrpcPort { get; init; }

    /// <summary>Whether the user chose <see cref="GrpcPort"/>, so that a port in use is an error.</summary>
    public bool IsGrpcPortRequired { get; init; }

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
        var options = this with { Certificates = folder };
        options.MakeNodeCertificates(Plan().Concat(PlanSpares()));
        if (!folder.Has(CertificateFolder.Client)) folder.MakeClient(CertificateFolder.Client, CertificateDays);
        return options;
    }

    /// <summary>With TLS, makes a certificate for each of these nodes that lacks a valid one.</summary>
    /// <exception cref="CommandFailedException">They cannot be made.</exception>
    public void MakeNodeCertificates(IEnumerable<LocalNode> nodes)
    {
        if (Certificates is not { } folder) return;
        foreach (var node in nodes.Where(n => !folder.Has(n.Id))) folder.MakeNode(node.Id, [Host], CertificateDays);
    }

    /// <summary>The same with the nodes that the data directory records, if its membership has changed.</summary>
    /// <exception cref="UsageException">The cluster has another <see cref="Port"/>.</exception>
    /// <exception cref="CommandFailedException">The record cannot be read.</exception>
    public LocalClusterOptions WithRecordedNodes()
    {
        if (Fresh || ChangedMembership.Read(Data) is not { } changed) return this;
        if (changed.Port != Port)
            throw new UsageException(
                $"the cluster in {Path.GetFullPath(Data)} has fixed addresses since its membership was changed; use "
                + $"--port {changed.Port}, or delete its data with --fresh");
        return this with { Nodes = changed.InitialNodes, Changed = changed };
    }

    /// <summary>The nodes as the original's clients call them, whatever their ports: the names stand in those programs.
    /// </summary>
    public IReadOnlyList<(string Server, string Node)> GrpcServers =>
        [.. Plan().Select(
            n => (FormattableString.Invariant($"localhost:{GrpcOptions.FirstServer + n.Offset}"), n.Id))];

    /// <summary>The port of a node's actor API, or 0 if there is none.</summary>
    public int ActorPortOf(LocalNode node) => ActorPort == 0 ? 0 : ActorPort + node.Offset;

    /// <summary>The port of a node's etcd API, or 0 if there is none. The first three default ports are those of
    /// etcd's own local cluster. Further ones follow the third, which keeps them below the ephemeral ports.</summary>
    public int EtcdPortOf(LocalNode node) => EtcdPort == 0 ? 0
        : IsEtcdPortRequired ? EtcdPort + node.Offset
        : node.Offset switch { 0 => EtcdPort, 1 => 22379, var offset => 32379 + offset - 2 };

    /// <summary>The HTTP port of a node, or 0 if there is none. A default port yields to the ports that the user
    /// chose for other APIs, which the node might otherwise take first.</summary>
    public int HttpPortOf(LocalNode node)
    {
        var port = HttpPort == 0 ? 0 : HttpPort + node.Offset;
        var isTaken = port == GrpcPort || Plan().Any(n => port == ActorPortOf(n) || port == EtcdPortOf(n));
        return isTaken && !IsHttpPortRequired ? 0 : port;
    }

    /// <summary>The current nodes.</summary>
    public IReadOnlyList<LocalNode> Plan() => Changed is null
        ? [.. NumberedNodes().Take(Nodes)]
        : [.. Changed.Nodes.Select(member => LocalNode.Of(member, Data)).OrderBy(node => node.Offset)];

    /// <summary>The spares. Those of earlier runs are included, because they may have replicas of key spaces.</summary>
    public IReadOnlyList<LocalNode> PlanSpares() =>
        [.. NumberedNodes().Skip(Nodes).Where((node, i) => i < Spares || !Fresh && NodeConfigFile.IsSpare(node))
            .ExceptBy(Plan().Select(node => node.Id), node => node.Id)];

    /// <summary>All nodes that there can be, from node1, at consecutive ports.</summary>
    public IEnumerable<LocalNode> NumberedNodes() =>
        Enumerable.Range(1, LocalNode.MaxNumber).Select(number => LocalNode.Numbered(number, Port, Data));
}
