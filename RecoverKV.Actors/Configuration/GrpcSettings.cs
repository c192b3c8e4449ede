using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Configuration;

/// <summary>The gRPC endpoint of a node, for the clients of the original. The node itself has no part in it: the
/// program that runs it does.</summary>
public sealed record GrpcSettings
{
    /// <summary>Whether there is one.</summary>
    public required bool Enabled { get; init; }

    /// <summary>The host name or address to listen on; <c>localhost</c> is both loopback addresses.</summary>
    public required string Host { get; init; }

    /// <summary>The port to listen on.</summary>
    public required int Port { get; init; }

    /// <summary>Whether it is encrypted, with the certificate of the node.</summary>
    public required bool Tls { get; init; }

    /// <summary>The nodes under the names that clients have for them; a node may have several.</summary>
    public required IReadOnlyList<Member> Servers { get; init; }

    /// <summary>The user as which the endpoint acts while authentication is enabled; empty for none.</summary>
    internal string User { get; init; } = "";

    /// <exception cref="InvalidSettingsException">One of the settings makes no sense.</exception>
    internal static GrpcSettings Read(SettingsReader read, IReadOnlyList<Member> members, bool tls) => new()
    {
        Enabled = read.Choice("grpc.enabled", SettingsReader.OnOff),
        Host = read.Host("grpc.host"),
        Port = read.Int("grpc.port", 1, 65535),
        Tls = ReadTls(read, tls),
        Servers = ReadServers(read) is { Count: > 0 } servers ? servers : members,
        User = read.User("grpc.user"),
    };

    /// <summary>By default as the node has it. Beyond loopback, that must have been decided.</summary>
    private static bool ReadTls(SettingsReader read, bool nodeHasIt)
    {
        const string path = "recoverkv.grpc.tls";
        var isBeyond = read.Choice("grpc.enabled", SettingsReader.OnOff) && !Hosts.IsLoopback(read.Host("grpc.host"));
        if (read.Text("grpc.tls").Length > 0) return FrontTls.Read(read, "grpc", "The gRPC endpoint", nodeHasIt, null);
        if (isBeyond && !TlsSettings.IsGiven(read))
            read.Refuse(InvalidSettingsException.Expected(
                path, "", "on or off",
                $"The gRPC endpoint listens on {read.Host("grpc.host")}, which other machines can reach. Set it to on "
                + "(together with recoverkv.tls.mode = on), or to off to accept unencrypted traffic."));
        // The other ports refuse this, but released configurations must keep starting.
        if (isBeyond && !nodeHasIt)
            read.Warn(
                "grpc.tls",
                $"the gRPC endpoint listens on {read.Host("grpc.host")} without TLS, so whoever can reach it can read "
                + "and write its keys. Set recoverkv.tls.mode = on, or this setting to off to accept that.");
        return nodeHasIt;
    }

    private static List<Member> ReadServers(SettingsReader read)
    {
        const string path = "recoverkv.grpc.servers", right = "a list of \"id@host:port\"";
        const string entry = "entries like \"id@host:port\"";
        var servers = new List<Member>();
        foreach (var server in read.Members("grpc.servers", right, entry))
        {
            if (servers.Any(server.IsWhere))
                read.Refuse(InvalidSettingsException.Expected(
                    path, $"{server.Host}:{server.Port} twice", "unique addresses"));
            servers.Add(server);
        }

        return servers;
    }
}
