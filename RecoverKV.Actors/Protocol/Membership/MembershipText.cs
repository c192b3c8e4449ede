using RecoverKV.Actors.Logs;

namespace RecoverKV.Actors.Protocol;

/// <summary>R15: what the log and the status say about the membership.</summary>
internal static class MembershipText
{
    /// <summary>Logs how an accepted view differs from the one before it.</summary>
    public static void LogChange(ProtocolContext context, View before, View view)
    {
        if (view.Roster is not { } roster) return;
        if (Describe(view, roster) is var text && (before.Roster is null || text != Describe(before, before.Roster)))
            context.Log(LogEvents.MembershipChanged, $"The cluster now has {text}");
        if (!view.Lists(context.Self.Node) && before.Lists(context.Self.Node))
            context.Log(LogEvents.NodeRemoved, $"{context.Self}: {Removed(context.Options, view)}");
    }

    /// <summary>Why a node is not in service as a member, if the membership is the reason; otherwise null.</summary>
    public static string? Reason(ProtocolOptions options, View view)
    {
        var self = options.Self.Node;
        if (view.Roster?.CompletedBy(options) is not { } roster) return null;
        if (roster.Find(self) is not { } own) return Removed(options, view);
        return view.Members.Length > 1 && options.Addresses.TryGetValue(self, out var address) && !own.IsAt(address)
            ? $"the cluster expects this node at {own.Address}"
                + (options.Remedies.HasMemberCommands ? $"; run `recoverkv member update {self} {address}`" : "")
            : null;
    }

    private static string Removed(ProtocolOptions options, View view) =>
        $"this node was removed from {PeerIdentity.Describe(view.Cluster)}"
        + (options.Remedies.HasMemberCommands ? " and can be stopped; `recoverkv member add` takes it back" : "");

    private static string Describe(View view, Roster roster)
    {
        var members = roster.Nodes.Where(node => view.HasMember(node.Node));
        var others = view.Learners.GroupBy(node => node.IsObserver ? "observers" : "learners")
            .Select(nodes => $", the {nodes.Key} {List(nodes)}");
        return $"the members {List(members)}{string.Concat(others)}, "
            + $"and limits of {roster.MaxKeyBytes} bytes for keys and {roster.MaxValueBytes} bytes for values";

        static string List(IEnumerable<RosterNode> nodes) =>
            string.Join(' ', nodes.Select(node => $"{node.Node}@{node.Address}"));
    }
}
