namespace RecoverKV.Actors.Protocol;

/// <summary>What a replica's refusals advise. The node's settings and most commands do not apply to a key space that
/// the pool manages.</summary>
internal sealed record Remedies
{
    public static Remedies OfCluster { get; } = new();

    /// <summary>For a cluster whose quota is all that its node's memory allows.</summary>
    public static Remedies AtMemoryLimit { get; } =
        new() { Quota = "delete keys, or give the node more memory; see recoverkv.memory-limit" };

    /// <summary>What a command needs to reach this replica's space.</summary>
    public string SpaceArgument { get; private init; } = "";

    public string Quota { get; private init; } = "recoverkv.quota.memory";

    /// <summary>Follows the reason why a node has no memory or disk space.</summary>
    public string ShortNode { get; private init; } = "";

    public string Rescue { get; private init; } = "`recoverkv rescue`";

    /// <summary>Whether the operator changes the members.</summary>
    public bool HasMemberCommands { get; private init; } = true;

    public static Remedies OfSpace(string name) => new()
    {
        SpaceArgument = $" --space {name}",
        Quota = $"delete keys, or raise it with `recoverkv space set {name} --quota SIZE`",
        ShortNode = $"; delete data, or move the replica with `recoverkv space move {name} NODE`",
        Rescue = $"`recoverkv space rescue {name}`",
        HasMemberCommands = false,
    };
}
