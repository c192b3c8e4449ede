using System.Net;
using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Configuration;

/// <summary>The remote actor API of a node: <c>recoverkv.actors</c> in hocon/reference.conf. The program that runs the
/// node serves it.</summary>
internal sealed record ActorApiSettings
{
    /// <summary>The port of the first node of <c>recoverkv up</c>, and the default of a node file.</summary>
    public const int DefaultPort = 14071;

    /// <summary>Whether the node serves the API.</summary>
    public required bool Enabled { get; init; }

    /// <summary>The host name or address to listen on.</summary>
    public required string Host { get; init; }

    /// <summary>The port to listen on, or 0 for any free one.</summary>
    public required int Port { get; init; }

    /// <summary>The host in the address that clients use.</summary>
    public required string PublicHost { get; init; }

    /// <summary>The port in the address that clients use, or 0 for the one that the node listens on.</summary>
    public required int PublicPort { get; init; }

    /// <summary>Whether connections use mutual TLS.</summary>
    public required bool Tls { get; init; }

    /// <summary>Whether the node starts without the API if the port is in use.</summary>
    public required bool IsOptional { get; init; }

    /// <summary>The most requests without a reply.</summary>
    public required int MaxRequests { get; init; }

    /// <summary>The most open watches.</summary>
    public required int MaxWatches { get; init; }

    /// <summary>The user as which the API acts while authentication is enabled; empty for none.</summary>
    public required string User { get; init; }

    /// <exception cref="InvalidSettingsException">One of the settings is invalid.</exception>
    internal static ActorApiSettings Read(SettingsReader read, Member self, bool nodeHasTls, MemoryBudget memory)
    {
        var enabled = read.Choice("actors.enabled", SettingsReader.OnOff);
        var host = read.Host("actors.host");
        var publicHost = read.Host("actors.public-host", orEmpty: true);
        if (IsWildcard(publicHost))
            read.Refuse(InvalidSettingsException.Expected(
                "recoverkv.actors.public-host", SettingsReader.Quote(publicHost),
                "a host that clients can connect to"));
        return new ActorApiSettings
        {
            Enabled = enabled,
            Host = host,
            Port = read.Int("actors.port", 0, 65535),
            PublicHost = publicHost.Length > 0 ? publicHost : IsWildcard(host) ? self.Host : host,
            PublicPort = read.Int("actors.public-port", 0, 65535),
            Tls = FrontTls.Read(
                read, "actors", "The actor API", nodeHasTls, enabled && !Hosts.IsLoopback(host) ? host : null),
            IsOptional = read.Choice("actors.port-in-use", SettingsReader.FailWarn),
            MaxRequests = memory.FitCount(read, "actors.max-requests", 1_000_000, memory.MaxRequests),
            MaxWatches = read.IsAuto("actors.max-watches")
                ? (int)Math.Min(1024, memory.MaxActorWatches)
                : memory.FitCount(read, "actors.max-watches", 65_536, memory.MaxActorWatches),
            User = read.User("actors.user"),
        };
    }

    private static bool IsWildcard(string host) => IPAddress.TryParse(Hosts.Bare(host), out var address)
        && (address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any));
}
