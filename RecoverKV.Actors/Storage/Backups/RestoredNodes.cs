using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Storage;

/// <summary>R15: carries the roster from a cluster into its backup, and from there into a restored cluster. The nodes
/// of a restore are given either all as "id" or all as "id@host:port".</summary>
internal static class RestoredNodes
{
    /// <summary>The node id, without any address.</summary>
    public static string NameOf(string node) => node.Split('@')[0];

    /// <summary>
    /// The roster that a backup records: the members, the observers and the limits. Null if the view has no roster, in
    /// which case the configuration defines them.
    /// </summary>
    public static Roster? Record(ClusterView view) => view.MembershipVersion == 0 ? null : new Roster
    {
        Version = view.MembershipVersion,
        BasedOn = Epoch.Zero,
        Nodes =
        [
            .. view.MembersAndObservers.Select(
                node => new RosterNode(new NodeId(node.Node), node.Endpoint, IsObserver: node.IsObserver)),
        ],
        MaxKeyBytes = view.MaxKeyBytes,
        MaxValueBytes = view.MaxValueBytes,
    };

    /// <inheritdoc cref="Record(ClusterView)"/>
    public static Roster? Record(View view) =>
        view.Roster?.Without(node => !view.HasMember(node) && !view.HasObserver(node));

    /// <summary>
    /// The roster of the restored cluster; null if the backup has none and no addresses are given. The observers are
    /// kept if all members keep their addresses. <see cref="Roster.CompletedBy"/> supplies the missing values.
    /// </summary>
    public static Roster? RosterOf(IReadOnlyList<string> nodes, Roster? recorded)
    {
        var hasAddresses = nodes.All(node => Member.Parse(node) is not null);
        if (!hasAddresses && recorded is null) return null;
        // Recorded addresses are used only if the members are the same. Otherwise, restoring one member on each machine
        // would start a separate writable cluster on each.
        var known = recorded?.HasExactly(nodes.Select(node => new NodeId(NameOf(node)))) == true ? recorded : null;
        RosterNode[] members = [.. nodes.Select(Place)];
        var observers = recorded is not null && members.All(recorded.Has)
            ? recorded.Nodes.Where(node => node.IsObserver && !members.Any(member => member.Node == node.Node))
            : [];
        return new Roster
        {
            Version = hasAddresses ? 1 : 0,
            BasedOn = Epoch.Zero,
            Nodes = [.. members, .. observers],
            MaxKeyBytes = recorded?.MaxKeyBytes ?? 0,
            MaxValueBytes = recorded?.MaxValueBytes ?? 0,
        };

        RosterNode Place(string node)
        {
            var id = new NodeId(NameOf(node));
            return new RosterNode(id, Member.Parse(node)?.Endpoint ?? known?.Find(id)?.Address ?? "");
        }
    }
}
