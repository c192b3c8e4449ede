using RecoverKV.Actors.Protocol;

namespace RecoverKV.Actors.Storage;

/// <summary>The contents of the identity file, which names the owner of a data directory.</summary>
/// <param name="Member">The replica.</param>
/// <param name="Cluster">R12: the cluster id; empty before the first view.</param>
/// <param name="HasSmallLimits">Whether the cluster keeps the default key and value limits of 0.1.1.</param>
internal sealed record Identity(MemberId Member, Guid Cluster, bool HasSmallLimits = false)
{
    public const string FileName = "identity";

    // The format version of the whole data directory. A later version is refused. Version 1 has no cluster id, and
    // versions 1 and 2 imply HasSmallLimits.
    private const string Format = Heading + "3";
    private const string SmallLimitsFormat = Heading + "2";
    private const string OldFormat = Heading + "1";
    private const string Heading = "recoverkv-data ";
    private const string NoCluster = "none";
    private const string ReplicaPrefix = "replica-";

    public string Text => $"{(HasSmallLimits ? SmallLimitsFormat : Format)}\n"
        + $"node {Member.Node}\nincarnation {Member.Incarnation:D}\n"
        + $"cluster {(Cluster == Guid.Empty ? NoCluster : Cluster.ToString("D"))}\n";

    /// <summary>Returns null if the text is not an identity in a known format.</summary>
    public static Identity? Parse(string text) => text.Split('\n') switch
    {
        [OldFormat, var node, var incarnation, ""] => Of(node, incarnation, $"cluster {NoCluster}", true),
        [SmallLimitsFormat, var node, var incarnation, var cluster, ""] => Of(node, incarnation, cluster, true),
        [Format, var node, var incarnation, var cluster, ""] => Of(node, incarnation, cluster, false),
        _ => null,
    };

    /// <summary>Whether the first line names a later format version.</summary>
    public static bool IsNewer(string text) =>
        text.Split('\n')[0] is not (Format or SmallLimitsFormat or OldFormat) and var first
        && first.StartsWith(Heading, StringComparison.Ordinal)
        && first[Heading.Length..] is [>= '1' and <= '9', ..] version && version.All(char.IsAsciiDigit);

    /// <summary>The name of a replica in its journal.</summary>
    public static string PersistenceIdOf(MemberId member) => $"{ReplicaPrefix}{member.Node}-{member.Incarnation:D}";

    /// <summary>The replica that a persistence id names; null if the id is invalid.</summary>
    public static MemberId? MemberOf(string persistenceId)
    {
        const int incarnation = 36;
        if (persistenceId.Length <= ReplicaPrefix.Length + incarnation + 1) return null;
        return persistenceId.StartsWith(ReplicaPrefix, StringComparison.Ordinal)
            && Guid.TryParseExact(persistenceId[^incarnation..], "D", out var made)
                ? new MemberId(new NodeId(persistenceId[ReplicaPrefix.Length..^(incarnation + 1)]), made)
                : null;
    }

    private static Identity? Of(string second, string third, string fourth, bool hasSmallLimits)
    {
        if (second.Split(' ') is not ["node", { Length: > 0 } node]) return null;
        if (third.Split(' ') is not ["incarnation", var own] || !Guid.TryParseExact(own, "D", out var incarnation))
            return null;
        if (fourth.Split(' ') is not ["cluster", var name]) return null;
        var cluster = Guid.Empty;
        return name == NoCluster || Guid.TryParseExact(name, "D", out cluster)
            ? new Identity(new MemberId(new NodeId(node), incarnation), cluster, hasSmallLimits)
            : null;
    }
}
