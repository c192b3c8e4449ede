using Akka.Configuration;
using RecoverKV.Client;
using RecoverKV.Client.Connection;

namespace RecoverKV.Actors.Configuration;

/// <summary>How a node finds its cluster, and what it is in the pool. See hocon/reference.conf.</summary>
internal sealed record PoolSettings
{
    /// <summary>Whether the node waits to be added to a running cluster, instead of forming one.</summary>
    public required bool IsJoining { get; init; }

    /// <summary>Whether a joining node waits until it is needed, instead of asking to be added.</summary>
    public required bool IsSpare { get; init; }

    /// <summary>Whether a joining node asks to be added as an observer.</summary>
    public required bool IsObserver { get; init; }

    /// <summary>The addresses of <c>join</c> and <c>members</c>, without this node's own.</summary>
    public required IReadOnlyList<ContactPoint> Contacts { get; init; }

    /// <summary>The node's failure domain; empty if it has none.</summary>
    public required string Zone { get; init; }

    /// <summary>How the node finds further contacts.</summary>
    public required DiscoverySettings Discovery { get; init; }

    /// <summary>How long a member may be unreachable before a spare replaces it; null if none does.</summary>
    public required TimeSpan? AutoReplaceAfter { get; init; }

    /// <summary>The most replicas of key spaces that are placed on the node.</summary>
    public int MaxReplicas { get; init; }

    /// <summary>How many times its memory the node lets key spaces reserve.</summary>
    public double MemoryFactor { get; init; } = 1;

    /// <summary>The same for its disk.</summary>
    public double DiskFactor { get; init; } = 1;

    /// <summary>How long the data of a deleted or replaced key space is kept; null if it is erased at once.</summary>
    public TimeSpan? KeepDeleted { get; init; }

    /// <summary>Whether the settings lead to any other node.</summary>
    public bool HasContacts => Contacts.Count > 0 || Discovery.Method != DiscoverySettings.List;

    /// <exception cref="InvalidSettingsException">One of the settings is invalid.</exception>
    internal static PoolSettings Read(SettingsReader read, Member self, IReadOnlyList<Member> members, Config config)
    {
        var join = read.List("join", "a list of \"host:port\"")
            .Select(text => read.Try(() => Address("join", text), new ContactPoint("localhost", 0))).ToList();
        var isSpare = read.Choice("spare", SettingsReader.OnOff);
        var others = members.Where(m => m.Node != self.Node).Select(m => new ContactPoint(m.Host, m.Port));
        var settings = new PoolSettings
        {
            IsJoining = isSpare || join.Count > 0 || members.All(m => m.Node != self.Node),
            IsSpare = isSpare,
            IsObserver = read.Choice("observer", SettingsReader.OnOff),
            Contacts = [.. join.Concat(others).Where(contact => !self.IsAt(contact.Host, contact.Port)).Distinct()],
            Zone = read.Try(() => ReadZone(read), ""),
            MaxReplicas = read.Int("max-replicas", 0, 100_000),
            MemoryFactor = read.Number("overbook.memory", 1, 100),
            DiskFactor = read.Number("overbook.disk", 1, 100),
            Discovery = DiscoverySettings.Read(read, self, config),
            AutoReplaceAfter = DurationOrOff(read, "auto-replace-after"),
            KeepDeleted = DurationOrOff(read, "keep-deleted"),
        };
        if (join.Count > 0 && settings.Contacts.Count == 0)
            read.Refuse(InvalidSettingsException.Expected(
                "recoverkv.join", "this node's own address", "the address of a node of the running cluster"));
        if (isSpare && !settings.HasContacts)
            read.Refuse(InvalidSettingsException.Expected(
                "recoverkv.join", "", "the address of a node of the running cluster",
                "A spare finds its cluster through recoverkv.join (--join) or recoverkv.discovery."));
        if (settings.IsObserver && (isSpare || !settings.IsJoining))
            read.Refuse(InvalidSettingsException.Expected(
                "recoverkv.observer", "on", "off",
                isSpare
                    ? "A spare (--spare) cannot be an observer."
                    : "An observer joins a running cluster (--join), but recoverkv.members lists this node."));
        return settings;
    }

    /// <summary>Reads "host:port".</summary>
    internal static ContactPoint Address(string path, string text) => ContactPoint.TryParse(text)
        ?? throw InvalidSettingsException.Expected(
            SettingsReader.Full(path), SettingsReader.Quote(text),
            "\"host:port\" (host: a name, an IPv4 address, or an IPv6 address in brackets)");

    private static TimeSpan? DurationOrOff(SettingsReader read, string path) =>
        read.Text(path).ToLowerInvariant() is "off" or "false" or "no"
            ? null
            : read.Duration(path, mostHours: 24 * 365, alternative: ", or off");

    private static string ReadZone(SettingsReader read) =>
        read.Text("zone") is var zone && (zone.Length == 0 || RecoverKvClientOptions.IsZone(zone))
            ? zone
            : throw InvalidSettingsException.Expected(
                "recoverkv.zone", SettingsReader.Quote(zone), "up to 63 letters, digits, -, _ and .");
}
