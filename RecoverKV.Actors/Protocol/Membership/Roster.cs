using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol;

/// <summary>R15: a node in a <see cref="Roster"/>. It is a learner unless the view lists it as a member.</summary>
/// <param name="Node">Its name.</param>
/// <param name="Address">Where it is reached, as "host:port".</param>
/// <param name="Replaces">The member that is removed once this node is in-sync; null if there is none.</param>
/// <param name="ReservedId">See <see cref="NodeAddress.ReservedId"/>.</param>
/// <param name="IsObserver">Whether it is a learner that serves clients and is not promoted.</param>
internal sealed record RosterNode(
    NodeId Node, string Address, NodeId? Replaces = null, long ReservedId = 0, bool IsObserver = false)
{
    /// <summary>Whether this is a reserved address from which no node has joined yet.</summary>
    public bool IsUnnamed => ReservedId != 0 && Node.Name == NodeAddress.PlaceholderName(ReservedId);

    /// <summary>Whether it has this address.</summary>
    public bool IsAt(string address) => Address.Equals(address, StringComparison.OrdinalIgnoreCase);
}

/// <summary>
/// R15: what a view records in place of the configuration, from the first membership change on. Immutable.
/// </summary>
internal sealed record Roster
{
    /// <summary>Counts the requested changes and the completed replacements. A plain promotion does not count, so it
    /// makes no request fail. It is 0 while the addresses are <see cref="IsProvisional">provisional</see>.</summary>
    public required long Version { get; init; }

    /// <summary>The epoch of the active view on which the latest change was based. Its in-sync members know all nodes
    /// that can vote now.</summary>
    public required Epoch BasedOn { get; init; }

    /// <summary>The members, the previous members and the learners.</summary>
    public required RosterNode[] Nodes { get; init; }

    /// <summary>The members before the latest change, until a view with the new ones is known to have been active.
    /// While there are any, the view is <i>joint</i>: an election needs a majority of them too.</summary>
    public MemberId[] Previous { get; init; } = [];

    /// <summary>The longest key, in bytes.</summary>
    public required int MaxKeyBytes { get; init; }

    /// <summary>The longest value, in bytes.</summary>
    public required int MaxValueBytes { get; init; }

    /// <summary>Whether a restore took the addresses from a backup, so that the configuration may have better ones. The
    /// addresses are empty unless the restored members are those of the backup.</summary>
    public bool IsProvisional => Version == 0;

    /// <summary>False if a restore found no limits in the backup, so that the configured ones apply.</summary>
    public bool HasLimits => (MaxKeyBytes, MaxValueBytes) != (0, 0);

    /// <summary>The nodes, without the reserved addresses from which no node has joined.</summary>
    public IEnumerable<NodeId> Named => Nodes.Where(node => !node.IsUnnamed).Select(node => node.Node);

    /// <summary>What the configuration says, for a cluster whose view has no roster yet.</summary>
    public static Roster Configured(ProtocolOptions options) => new()
    {
        Version = 0,
        BasedOn = Epoch.Zero,
        Nodes = [.. options.Nodes.Select(node => new RosterNode(node, options.Addresses.GetValueOrDefault(node, "")))],
        MaxKeyBytes = options.MaxKeyBytes,
        MaxValueBytes = options.MaxValueBytes,
    };

    /// <summary>Whether the configured addresses replace provisional ones: this node is not at its recorded address, so
    /// the cluster was restored elsewhere, and the configuration lists exactly the members. For a node that has not
    /// moved, that list may be older than a <c>member update</c>.</summary>
    public bool YieldsTo(ProtocolOptions options) =>
        IsProvisional && !IsInPlace(options) && HasExactly(options.Nodes);

    /// <summary>Whether these are its nodes, apart from the observers.</summary>
    public bool HasExactly(IEnumerable<NodeId> members) =>
        Nodes.Where(node => !node.IsObserver).Select(node => node.Node).ToHashSet().SetEquals(members);

    /// <summary>
    /// This roster with what a restore has left open; the first election records the result. Provisional addresses that
    /// do not <see cref="YieldsTo">yield</see> to the configuration hold if this node still has its recorded one. A
    /// cluster that has moved leaves its observers behind.
    /// </summary>
    /// <returns>Null if the addresses are not known.</returns>
    public Roster? CompletedBy(ProtocolOptions options)
    {
        var roster = HasLimits
            ? this
            : this with { MaxKeyBytes = options.MaxKeyBytes, MaxValueBytes = options.MaxValueBytes };
        if (!IsProvisional) return roster;
        if (YieldsTo(options)) return roster with { Version = 1, Nodes = Configured(options).Nodes };
        return IsInPlace(options) ? roster with { Version = 1 } : null;
    }

    private bool IsInPlace(ProtocolOptions options) => Nodes.All(node => node.Address.Length > 0)
        && Has(new RosterNode(options.Self.Node, options.Addresses.GetValueOrDefault(options.Self.Node, "")));

    /// <summary>Whether it has a node of this name at this address.</summary>
    public bool Has(RosterNode node) => Find(node.Node)?.IsAt(node.Address) == true;

    /// <summary>The node with this name; null if there is none.</summary>
    public RosterNode? Find(NodeId node) => Array.Find(Nodes, other => other.Node == node);

    /// <summary>This roster with a node in place of another one, or at the end if that is null.</summary>
    public Roster With(RosterNode node, RosterNode? inPlaceOf = null) => this with
    {
        Nodes = inPlaceOf is null ? [.. Nodes, node] : [.. Nodes.Select(other => other == inPlaceOf ? node : other)],
    };

    /// <summary>This roster without the nodes that match, and without any mention of them.</summary>
    public Roster Without(Predicate<NodeId> isGone) => this with
    {
        Nodes =
        [
            .. Nodes.Where(node => !isGone(node.Node))
                .Select(node => node.Replaces is { } old && isGone(old) ? node with { Replaces = null } : node),
        ],
    };

    /// <summary>This roster once a view with these members has been active: the previous members are gone.</summary>
    public Roster Settled(MemberId[] members) =>
        Without(node => Previous.Any(m => m.Node == node) && !members.Any(m => m.Node == node)) with { Previous = [] };

    /// <summary>The limits of requests under this roster.</summary>
    public RequestLimits Limits(ProtocolOptions options) => HasLimits
        ? new(
            RequestLimits.LongestWrite(options.FrameSize, MaxKeyBytes, MaxValueBytes), MaxKeyBytes, MaxValueBytes,
            options.MaxTransactionOperations)
        : options.RequestLimits;

    /// <inheritdoc/>
    public bool Equals(Roster? other) =>
        other is not null
        && (Version, BasedOn, MaxKeyBytes, MaxValueBytes)
            == (other.Version, other.BasedOn, other.MaxKeyBytes, other.MaxValueBytes)
        && Nodes.SequenceEqual(other.Nodes) && Previous.SequenceEqual(other.Previous);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Version, BasedOn);
}

/// <summary>R15: the roster and the members that the next view should have. A member that is being removed stays in
/// the roster until the change has settled.</summary>
/// <param name="BasedOn">The epoch of the active view that it was derived from. It applies to no other.</param>
/// <param name="Roster">The roster.</param>
/// <param name="Members">The members.</param>
internal sealed record MembershipChange(Epoch BasedOn, Roster Roster, MemberId[] Members);
