using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Configuration;

/// <summary>What the web console may do.</summary>
internal enum ConsoleAccess
{
    /// <summary>There is no console.</summary>
    Off,

    /// <summary>It shows the cluster and its keys.</summary>
    ReadOnly,

    /// <summary>It can also change keys.</summary>
    ReadWrite,
}

/// <summary>A node's HTTP port: <c>recoverkv.http</c> in hocon/reference.conf. The program that runs the node serves
/// it.</summary>
internal sealed record HttpSettings
{
    /// <summary>The port of the first node of <c>recoverkv up</c>.</summary>
    public const int DefaultPort = 14061;

    private static readonly Dictionary<string, ConsoleAccess> Accesses = new()
    {
        ["off"] = ConsoleAccess.Off,
        ["read-only"] = ConsoleAccess.ReadOnly,
        ["read-write"] = ConsoleAccess.ReadWrite,
    };

    /// <summary>Whether the node serves the port.</summary>
    public required bool Enabled { get; init; }

    /// <summary>The host name or address to listen on.</summary>
    public required string Host { get; init; }

    /// <summary>The port to listen on.</summary>
    public required int Port { get; init; }

    /// <summary>Whether connections use TLS.</summary>
    public required bool Tls { get; init; }

    /// <summary>Whether the node starts without the port if it is in use.</summary>
    public required bool IsOptional { get; init; }

    /// <summary>What the console may do.</summary>
    public required ConsoleAccess Console { get; init; }

    /// <summary>Further host names under which browsers may open the console.</summary>
    public required IReadOnlyList<string> AllowedHosts { get; init; }

    /// <summary>The names of the client certificates that get the metrics of all key spaces.</summary>
    public required IReadOnlyList<string> MetricsClients { get; init; }

    /// <exception cref="InvalidSettingsException">One of the settings is invalid.</exception>
    internal static HttpSettings Read(SettingsReader read, bool nodeHasTls)
    {
        var enabled = read.Choice("http.enabled", SettingsReader.OnOff);
        var host = read.Host("http.host");
        return new HttpSettings
        {
            Enabled = enabled,
            Host = host,
            Port = read.Int("http.port", 1, 65535),
            Tls = FrontTls.Read(
                read, "http", "The HTTP port", nodeHasTls, enabled && !Hosts.IsLoopback(host) ? host : null),
            IsOptional = read.Choice("http.port-in-use", SettingsReader.FailWarn),
            Console = read.Choice("http.console", Accesses),
            AllowedHosts = read.Try(
                () => read.List("http.allowed-hosts", "a list of host names").Select(AllowedHost).ToList(), []),
            MetricsClients = [.. read.List("http.metrics-clients", "a list of certificate names")],
        };
    }

    private static string AllowedHost(string host) => Hosts.Normalize(host, bare: true)
        ?? throw InvalidSettingsException.Expected(
            "recoverkv.http.allowed-hosts", SettingsReader.Quote(host), "a host name without a scheme or a port");
}
