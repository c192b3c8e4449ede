using System.IO.Hashing;
using System.Text;
using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol;

/// <summary>R15: works out what a request makes of the roster and the members, or why it is refused.</summary>
/// <param name="view">An active view that is not joint.</param>
/// <param name="roster">Its roster, or the configured one.</param>
/// <param name="options">The options of its sequencer.</param>
/// <param name="excluded">The members outside the in-sync set that could join it at once.</param>
internal sealed class RosterEditor(View view, Roster roster, ProtocolOptions options, NodeId[] excluded)
{
    /// <summary>The most members and learners, without those that replace a member.</summary>
    public const int MaxNodes = 9;

    /// <summary>A change or a refusal; neither if the result of the request already holds.</summary>
    public readonly record struct Edit(MembershipChange? Change = null, MembershipVerdict? Refusal = null);

    /// <summary>The result of a request whose names and address are well formed.</summary>
    public Edit Apply(MembershipRequest request)
    {
        var node = new NodeId(request.Node);
        return request.Action switch
        {
            MembershipAction.Add when node == NodeId.None => Reserve(request.Address),
            MembershipAction.Add => Add(node, request.Address),
            MembershipAction.AddObserver => AddObserver(node, request.Address),
            MembershipAction.Promote => Promote(node),
            MembershipAction.Replace => Replace(new NodeId(request.Replaces), node, request.Address),
            MembershipAction.Remove => Remove(node),
            MembershipAction.Update => Update(node, request.Address),
            MembershipAction.MoveSequencer => CheckSequencer(node),
            MembershipAction.RaiseLimits => RaiseLimits(request.MaxKeyBytes, request.MaxValueBytes),
            _ => default,
        };
    }

    /// <summary>The refusal of a request for a node that the cluster does not have.</summary>
    private static MembershipVerdict Unknown(NodeId node, Roster roster) => new(
        MembershipStatus.UnknownNode,
        $"the cluster has no node {node}; its nodes are {string.Join(", ", roster.Nodes.Select(n => n.Node))}");

    private Edit Reserve(string address)
    {
        if (At(address) is { } there)
            return there.ReservedId != 0 && !view.HasMember(there.Node) ? default : AddressInUse(there);
        var hash = XxHash3.HashToUInt64(Encoding.UTF8.GetBytes($"{view.Cluster} {roster.Version} {address}"));
        var id = (long)(hash >> 1) | 1;
        return Grow(roster.With(new RosterNode(new NodeId(NodeAddress.PlaceholderName(id)), address, null, id)));
    }

    private Edit Add(NodeId node, string address, NodeId? replaces = null, bool isObserver = false)
    {
        if (roster.Find(node) is { } known)
        {
            if (!known.IsAt(address))
            {
                return Refuse(
                    MembershipStatus.InUse,
                    $"{node} is already in the cluster, at {known.Address}; `recoverkv member update` changes its "
                    + "address");
            }

            if (replaces is not null)
                return Grow(roster.With(known with { Replaces = replaces, IsObserver = false }, known));
            // A member that lost its data and joins again needs the addresses of the others.
            return view.Roster is null ? Change(roster) : default;
        }

        var there = At(address);
        // The successor of a lost machine may have its address. The two nodes share it until the replacement ends.
        if (there is not null && there.Node == replaces && !view.InSync.Contains(there.Node)) there = null;
        if (there is { IsUnnamed: false }) return AddressInUse(there);
        return Grow(roster.With(new RosterNode(node, address, replaces, there?.ReservedId ?? 0, isObserver), there));
    }

    private Edit AddObserver(NodeId node, string address) => roster.Find(node) is { IsObserver: false }
        ? Refuse(
            MembershipStatus.InUse,
            $"{node} is already a {(view.HasMember(node) ? "member" : "learner")}; remove it first to make it an "
            + "observer")
        : Add(node, address, isObserver: true);

    // The sequencer then promotes it like any learner.
    private Edit Promote(NodeId node) => roster.Find(node) switch
    {
        null => new Edit(Refusal: Unknown(node, roster)),
        { IsObserver: true } known => Change(roster.With(known with { IsObserver = false }, known)),
        _ => default,
    };

    private Edit Replace(NodeId old, NodeId node, string address)
    {
        if (old == node)
        {
            return Refuse(
                MembershipStatus.Invalid,
                $"the new node needs another name than {old}; to keep the name, start {old} with an empty data "
                + "directory, and run `recoverkv member update` if its address has changed");
        }

        var known = roster.Find(node);
        if (known is not null && known.IsAt(address) && (known.Replaces == old || roster.Find(old) is null))
            return default;
        if (roster.Find(old) is null) return new Edit(Refusal: Unknown(old, roster));
        if (!view.HasMember(old))
            return Refuse(MembershipStatus.Invalid, $"{old} is not a member; remove it, and add the new node");
        if (Array.Find(roster.Nodes, other => other.Replaces == old) is { } successor)
        {
            return Refuse(
                MembershipStatus.InUse,
                $"{old} is already being replaced by {successor.Node}; remove {successor.Node} to cancel that");
        }

        if (view.HasMember(node)) return Refuse(MembershipStatus.InUse, $"{node} is already a member");
        return known?.Replaces is { } other
            ? Refuse(MembershipStatus.InUse, $"{node} is already replacing {other}")
            : Add(node, address, old);
    }

    private Edit Remove(NodeId node)
    {
        if (roster.Find(node) is null) return default;
        if (!view.HasMember(node)) return Change(roster.Without(other => other == node));
        MemberId[] members = [.. view.Members.Where(member => member.Node != node)];
        if (members.Length == 0) return Refuse(MembershipStatus.Unsafe, $"{node} is the only member");
        var inSync = members.Count(member => view.IsInSync(member) || excluded.Contains(member.Node));
        if (inSync > members.Length / 2) return new Edit(new MembershipChange(view.Epoch, roster, members));
        return Refuse(
            MembershipStatus.Unsafe,
            $"removing {node} would cost the quorum: only {inSync} of the remaining {members.Length} members would be "
            + "in-sync; first bring back or remove "
            + string.Join(", ", members.Select(member => member.Node).Except(view.InSync).Except(excluded)));
    }

    // A wrong address cuts a node off, so only a node that is of no use where it is gets another one.
    private Edit Update(NodeId node, string address)
    {
        if (roster.Find(node) is not { } known) return new Edit(Refusal: Unknown(node, roster));
        if (known.IsAt(address)) return default;
        if (At(address) is { } there) return AddressInUse(there);
        var updated = known with { Address = address };
        var runsThere = node == options.Self.Node && updated.IsAt(options.Addresses.GetValueOrDefault(node, ""));
        return view.InSync.Contains(node) && !runsThere && !options.HostFindsPeers
            ? Refuse(
                MembershipStatus.Unsafe,
                $"{node} is in service at {known.Address}, and a wrong address would cut it off; stop it, or restart "
                + "it at its new address, and then repeat the request")
            : Change(roster.With(updated, known));
    }

    // A hand-over changes neither the roster nor the members.
    private Edit CheckSequencer(NodeId node)
    {
        if (roster.Find(node) is null) return new Edit(Refusal: Unknown(node, roster));
        if (view.InSync.Contains(node)) return default;
        return Refuse(
            MembershipStatus.Unsafe,
            $"{node} is not in-sync, so it cannot be the sequencer"
            + (excluded.Contains(node) ? "; if it is far away, raise recoverkv.tolerated-delay first" : ""));
    }

    private Edit RaiseLimits(int key, int value)
    {
        (key, value) = (key == 0 ? roster.MaxKeyBytes : key, value == 0 ? roster.MaxValueBytes : value);
        if (key == roster.MaxKeyBytes && value == roster.MaxValueBytes) return default;
        if (key < roster.MaxKeyBytes || value < roster.MaxValueBytes)
        {
            return Refuse(
                MembershipStatus.Invalid,
                $"limits can be raised but not lowered; they are {roster.MaxKeyBytes} bytes for keys and "
                + $"{roster.MaxValueBytes} bytes for values");
        }

        if (key > RequestLimits.LongestKey)
            return Refuse(MembershipStatus.Invalid, $"the key limit must not exceed {RequestLimits.LongestKey} bytes");
        var longest = RequestLimits.LongestValue(options.FrameSize, key);
        return value > longest
            ? Refuse(
                MembershipStatus.Invalid,
                $"with keys of {key} bytes and recoverkv.frame-size = {options.FrameSize} bytes, the value limit must "
                + $"not exceed {Math.Max(longest, 0)} bytes")
            : Change(roster with { MaxKeyBytes = key, MaxValueBytes = value });
    }

    private Edit Grow(Roster grown) => grown.Nodes.Count(node => node.Replaces is null) > MaxNodes
        ? Refuse(MembershipStatus.Invalid, $"a cluster has at most {MaxNodes} nodes")
        : Change(grown);

    private Edit Change(Roster changed) => new(new MembershipChange(view.Epoch, changed, view.Members));

    private RosterNode? At(string address) => Array.Find(roster.Nodes, node => node.IsAt(address));

    private static Edit AddressInUse(RosterNode node) =>
        Refuse(MembershipStatus.InUse, $"{node.Address} is the address of {node.Node}");

    private static Edit Refuse(MembershipStatus status, string reason) =>
        new(Refusal: new MembershipVerdict(status, reason));
}
