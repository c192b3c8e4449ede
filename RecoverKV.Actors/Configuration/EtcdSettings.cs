using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Configuration;

/// <summary>A node's port for etcd's clients: <c>recoverkv.etcd</c> in hocon/reference.conf. The program that runs the
/// node serves it.</summary>
internal sealed record EtcdSettings
{
    /// <summary>etcd's own client port.</summary>
    public const int DefaultPort = 2379;

    /// <summary>Whether the node serves the API.</summary>
    public required bool Enabled { get; init; }

    /// <summary>Where the API listens; never empty.</summary>
    public required IReadOnlyList<ListenUrl> Listen { get; init; }

    /// <summary>Where only the metrics and the health checks are served.</summary>
    public required IReadOnlyList<ListenUrl> MetricsListen { get; init; }

    /// <summary>The port's own certificate and client CA; null if it uses the node's.</summary>
    public required TlsSettings? OwnTls { get; init; }

    /// <summary>Whether the common name of a client's certificate is its user.</summary>
    public required bool HasCertificateUsers { get; init; }

    /// <summary>Whether <c>MemberList</c> and <c>Status</c> need a user while authentication is enabled.</summary>
    public required bool StatusNeedsLogin { get; init; }

    /// <summary>The host of the <see cref="ListenUrl.Primary">primary address</see>.</summary>
    public string Host => ListenUrl.Primary(Listen).Host;

    /// <summary>Its port.</summary>
    public int Port => ListenUrl.Primary(Listen).Port;

    /// <summary>The addresses at which clients reach the nodes.</summary>
    public required IReadOnlyList<Member> Advertised { get; init; }

    /// <summary>Whether the primary address uses TLS.</summary>
    public bool Tls => ListenUrl.Primary(Listen).Tls;

    /// <summary>Whether the node starts without the API if the port is in use.</summary>
    public required bool IsOptional { get; init; }

    /// <summary>The version of etcd that the node reports.</summary>
    public required Version Version { get; init; }

    /// <summary>Whether etcd's tools can read a snapshot.</summary>
    public bool HasEtcdSnapshots { get; init; }

    /// <summary>The host name NAME.DOMAIN selects a key space; empty if host names select none.</summary>
    public string SpaceDomain { get; init; } = "";

    /// <summary>What this node adds to the port of each key space.</summary>
    public int SpacePortOffset { get; init; }

    /// <summary>For a key space, the URLs of a node. The advertised ones would lead to the default space.</summary>
    public Func<string, IReadOnlyList<string>>? SpaceUrls { get; init; }

    /// <summary>The URLs that these settings advertise for a node.</summary>
    public IReadOnlyList<string> UrlsOf(string node) => SpaceUrls?.Invoke(node) ??
        [.. Advertised.Where(at => at.Node.Name == node).Select(at => $"{(Tls ? "https" : "http")}://{at.Endpoint}")];

    /// <exception cref="InvalidSettingsException">One of the settings is invalid.</exception>
    internal static EtcdSettings Read(SettingsReader read, IReadOnlyList<Member> members, bool nodeHasTls)
    {
        var enabled = read.Choice("etcd.enabled", SettingsReader.OnOff);
        var host = read.Host("etcd.host");
        var port = read.Int("etcd.port", 1, 65535);
        var own = read.Try(() => TlsSettings.ReadForEtcd(read), null);
        var hasCertificate = nodeHasTls || read.Text("etcd.certificate").Length > 0;
        var listen = read.Try(() => ReadUrls(read, "etcd.listen", hasCertificate, []), [new("localhost", 0, false)]);
        var reachable = enabled && !Hosts.IsLoopback(host) ? host : null;
        if (listen is [])
            listen = [new(host, port, FrontTls.Read(read, "etcd", "The etcd API", hasCertificate, reachable))];
        port = ListenUrl.Primary(listen).Port;
        List<Member> advertised =
            [.. read.Members("etcd.advertise", "a list of \"id@host:port\"", "entries like \"id@host:port\"")];
        return new EtcdSettings
        {
            Enabled = enabled,
            Listen = listen,
            MetricsListen = read.Try(() => ReadUrls(read, "etcd.metrics-listen", hasCertificate, listen), []),
            OwnTls = own,
            HasCertificateUsers = read.Choice("etcd.certificate-users", SettingsReader.OnOff),
            StatusNeedsLogin = read.Choice("etcd.status-needs-login", SettingsReader.OnOff),
            Advertised = advertised.Count > 0 ? advertised : [.. members.Select(member => member with { Port = port })],
            IsOptional = read.Choice("etcd.port-in-use", SettingsReader.FailWarn),
            Version = read.Try(() => ReadVersion(read), new Version()),
            HasEtcdSnapshots = read.Choice(
                "etcd.snapshot-format", new Dictionary<string, bool> { ["etcd"] = true, ["recoverkv"] = false }),
            SpaceDomain = read.Host("etcd.space-domain", orEmpty: true).TrimEnd('.').ToLowerInvariant(),
            SpacePortOffset = read.Int("etcd.space-port-offset", 0, 99),
        };
    }

    private static List<ListenUrl> ReadUrls(
        SettingsReader read, string path, bool hasCertificate, List<ListenUrl> taken)
    {
        List<ListenUrl> urls = [];
        foreach (var text in read.List(path, "a list of URLs"))
        {
            var url = ListenUrl.Parse(text) ?? throw Refuse($"expected {ListenUrl.Expected}");
            if (url.Tls && !hasCertificate)
                throw Refuse("https needs recoverkv.etcd.certificate, or recoverkv.tls.mode = on");
            if (urls.Concat(taken).FirstOrDefault(other => other.Endpoint == url.Endpoint) is { } same)
                throw Refuse($"{same} has this address already");
            urls.Add(url);

            InvalidSettingsException Refuse(string why) =>
                InvalidSettingsException.Of(SettingsReader.Full(path), $"\"{text}\"", why);
        }

        return urls;
    }

    private static Version ReadVersion(SettingsReader read) =>
        Version.TryParse(read.Text("etcd.version"), out var version) && version is { Build: >= 0, Revision: < 0 }
            ? version
            : throw InvalidSettingsException.Expected(
                "recoverkv.etcd.version", SettingsReader.Quote(read.Text("etcd.version")), "three numbers, like 3.6.0");
}
