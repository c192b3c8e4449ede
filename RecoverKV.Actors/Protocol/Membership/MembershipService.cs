using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol;

/// <summary>The answer to a <see cref="MembershipRequest"/>.</summary>
/// <param name="Status">The outcome.</param>
/// <param name="Reason">Why the request is refused or has to wait.</param>
internal readonly record struct MembershipVerdict(MembershipStatus Status, string? Reason = null);

/// <summary>R15: answers membership requests while this node leads, and starts the view change that one needs. It keeps
/// nothing about a request: the caller repeats it until its result holds in an active view. Not thread-safe.</summary>
internal sealed class MembershipService(
    ProtocolContext context, ServiceState service, ReplicaLog log, ReadLease lease, Leadership leadership,
    Election election)
{
    private static readonly MembershipVerdict Done = new(MembershipStatus.Done);

    private Roster Roster => log.View.Roster ?? Roster.Configured(context.Options);

    private NodeId[] Excluded => leadership.Status?.Excluded ?? [];

    private RosterEditor Editor => new(log.View, Roster, context.Options, Excluded);

    /// <summary>Answers a request whose names and address are well formed.</summary>
    public MembershipVerdict Handle(MembershipRequest request)
    {
        if (!leadership.HasSequencer || service.IsLeaving) return new(MembershipStatus.NotSequencer);
        // The host has admitted the request like a linearizable read, so no newer view was active when it arrived.
        if (!leadership.IsLeading || !lease.IsAlive) return Wait("the sequencer is waiting for a majority");
        // A list has to wait too, because it would not show a previous member that is still needed.
        if (log.View.IsJoint) return Wait("a membership change is in progress");
        if (request.Action == MembershipAction.List) return Done;
        var verdict = request.Action == MembershipAction.MoveSequencer ? MoveSequencer(request) : Change(request);
        // A new sequencer has yet to hear from the others, and to admit its predecessor again.
        return verdict.Status is MembershipStatus.Unsafe
            && context.Now - election.ElectedAt < context.Options.SilenceLimit
            ? verdict with { Status = MembershipStatus.Pending }
            : verdict;
    }

    private MembershipVerdict Change(MembershipRequest request)
    {
        var (view, roster) = (log.View, Roster);
        var (change, refusal) = Editor.Apply(request);
        if (change is null && refusal is null) return Done;
        if (request.Version != roster.Version)
        {
            return new(
                MembershipStatus.Conflict,
                "another change of the membership came first; check the members, and repeat the request if it is "
                + "still needed");
        }

        if (change is null) return refusal!.Value;
        if (!change.Members.Contains(context.Self))
            return HandOver(view.InSync.First(node => node != context.Self.Node));
        NodeId[] inSync = [.. change.Members.Where(view.IsInSync).Select(member => member.Node)];
        // A distant member joins the set if the remaining members need it for a majority, and gets time to answer.
        var joining = Excluded.Where(node => change.Members.Any(member => member.Node == node))
            .Take(change.Members.Length / 2 + 1 - inSync.Length).ToArray();
        change = change with { Roster = WithOwnAddress(change.Roster) with { Version = roster.Version + 1 } };
        election.Canvass(new ElectionPurpose([.. inSync, .. joining], JoinDelay: joining.Length, Change: change));
        return Wait("the members have not accepted the change yet");
    }

    // The pool moves the sequencers of its key spaces only to balance them.
    private MembershipVerdict MoveSequencer(MembershipRequest request) => request.Node == context.Self.Node.Name
        ? Done
        : Editor.Apply(request).Refusal ?? HandOver(new NodeId(request.Node), context.Options.HostFindsPeers);

    private MembershipVerdict HandOver(NodeId to, bool isOptional = false)
    {
        leadership.HandOver(to, isOptional);
        return Wait($"{to} has not taken over as the sequencer yet");
    }

    // The only member may have been restarted at another address, and new nodes must reach it there.
    private Roster WithOwnAddress(Roster roster) =>
        log.View.Members.Length == 1 && roster.Find(context.Self.Node) is { } own
        && context.Options.Addresses.TryGetValue(own.Node, out var address)
            ? roster.With(own with { Address = address }, own)
            : roster;

    private static MembershipVerdict Wait(string reason) => new(MembershipStatus.Pending, reason);
}
