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

    /// <summary>The host name or address to listen on.</summary>
    public required string Host { get; init; }

    /// <summary>The port to listen on.</summary>
    public required int Port { get; init; }

    /// <summary>The addresses at which clients reach the nodes.</summary>
    public required IReadOnlyList<Member> Advertised { get; init; }

    /// <summary>Whether connections use TLS.</summary>
    public required bool Tls { get; init; }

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
        List<Member> advertised =
            [.. read.Members("etcd.advertise", "a list of \"id@host:port\"", "entries like \"id@host:port\"")];
        return new EtcdSettings
        {
            Enabled = enabled,
            Host = host,
            Port = port,
            Advertised = advertised.Count > 0 ? advertised : [.. members.Select(member => member with { Port = port })],
            Tls = FrontTls.Read(
                read, "etcd", "The etcd API", nodeHasTls, enabled && !Hosts.IsLoopback(host) ? host : null),
            IsOptional = read.Choice("etcd.port-in-use", SettingsReader.FailWarn),
            Version = ReadVersion(read),
            HasEtcdSnapshots = read.Choice(
                "etcd.snapshot-format", new Dictionary<string, bool> { ["etcd"] = true, ["recoverkv"] = false }),
            SpaceDomain = read.Host("etcd.space-domain", orEmpty: true).TrimEnd('.').ToLowerInvariant(),
            SpacePortOffset = read.Int("etcd.space-port-offset", 0, 99),
        };
    }

    private static Version ReadVersion(SettingsReader read) =>
        Version.TryParse(read.Text("etcd.version"), out var version) && version is { Build: >= 0, Revision: < 0 }
            ? version
            : throw InvalidSettingsException.Expected(
                "recoverkv.etcd.version", SettingsReader.Quote(read.Text("etcd.version")), "three numbers, like 3.6.0");
}
