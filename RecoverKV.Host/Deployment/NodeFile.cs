using RecoverKV.Actors.Configuration;
using RecoverKV.Client.Network;

namespace RecoverKV.Host.Deployment;

/// <summary>What a new node is.</summary>
internal enum NodeRole
{
    Member,
    Spare,
    Observer,
}

/// <summary>What a node takes over from a member of etcd.</summary>
/// <param name="Settings">Lines of HOCON, below <c>recoverkv</c>.</param>
/// <param name="Files">The certificates and the key, on the node's machine.</param>
internal sealed record EtcdInheritance(IReadOnlyList<string> Settings, IReadOnlyList<string> Files);

/// <summary>The configuration file in a node's bundle.</summary>
/// <param name="Self">The node.</param>
/// <param name="Role">What it is.</param>
/// <param name="Zone">Its zone; empty if it has none.</param>
internal sealed record NodeFile(Member Self, NodeRole Role, string Zone)
{
    /// <summary>The name of the file.</summary>
    public const string Name = "node.conf";

    /// <summary>Where the bundle's script installs it, with the certificates.</summary>
    public const string InstallDirectory = "/etc/recoverkv";

    /// <summary>The line that a new cluster gets. The default stays short for the sake of existing ones.</summary>
    public const string WeekOfHistory = "recoverkv.history.keep-time = 168h\n";

    /// <summary>Null unless the node replaces a member of etcd.</summary>
    public EtcdInheritance? FromEtcd { get; init; }

    // A host name often resolves to loopback on its own machine, and a public address may be on no interface.
    // A name may have addresses of either family, and [::] takes both.
    private string ListenHost => Hosts.IsLoopback(Self.Host) ? Self.Host
        : Uri.CheckHostName(Self.Host) == UriHostNameType.IPv4 ? "0.0.0.0"
        : "[::]";

    private string Ports => FromEtcd is not null
        ? string.Join("\n  ", FromEtcd.Settings.Prepend("  # These settings are those of the member of etcd."))
        : $$"""
          # Each of these ports uses TLS, and needs a client certificate for anything but the probes.
          bind.host = "{{ListenHost}}"
          etcd { enabled = on, host = "{{ListenHost}}" }
          http { enabled = on, host = "{{ListenHost}}", console = read-only }
          http.metrics-clients = [{{ClusterDirectory.Prometheus}}]
        """;

    /// <summary>The text for a node that forms a new cluster.</summary>
    public string ForFounder(IEnumerable<Member> members, string administrator) => Text($"""
          # The nodes that form the cluster. The list is the same on all of them.
          members = {List(members.Select(member => member.ToString()))}

          # The cluster starts with authentication enabled. The certificate with this name has the role root.
          auth.initial-root = "{administrator}"
        """);

    /// <summary>The text for a node that joins a running cluster.</summary>
    public string ForJoiner(IEnumerable<Member> others) => Text($"""
          address = "{Self.Endpoint}"
          join = {List(others.Select(other => other.Endpoint).Distinct())}
        """ + (Role == NodeRole.Member ? "" : $"\n  {Role.ToString().ToLowerInvariant()} = on"));

    /// <summary>A list of strings that need no escaping, in HOCON and in YAML.</summary>
    public static string List(IEnumerable<string> items) => $"[{string.Join(", ", items.Select(i => $"\"{i}\""))}]";

    private string Text(string cluster) => $$"""
        # The settings of {{Self.Node}}, written by `recoverkv init`. hocon/reference.conf describes all settings.

        recoverkv {
          node = "{{Self.Node}}"
          zone = "{{Zone}}"
          data = "/var/lib/recoverkv"

        {{cluster}}

          tls {
            mode = on
            certificate = "{{InstallDirectory}}/{{Self.Node}}.pem"
            key = "{{InstallDirectory}}/{{Self.Node}}.key"
            authority = "{{InstallDirectory}}/authority.pem"
          }

        {{Ports}}

          # For the remote actor API, which actors.enabled turns on.
          actors.host = "{{ListenHost}}"
        }

        """.ReplaceLineEndings("\n");
}
