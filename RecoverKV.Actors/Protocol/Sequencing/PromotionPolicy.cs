namespace RecoverKV.Actors.Protocol;

/// <summary>R15: the membership changes that a sequencer makes by itself. It settles a joint view, promotes a learner
/// that has caught up, and removes the member that a node replaces. These are proposals; safety rests on the election
/// that follows. Not thread-safe.</summary>
/// <param name="context">The sequencer's context.</param>
/// <param name="inSync">Knows which replicas are fit.</param>
/// <param name="returns">Knows which replicas have failed to join.</param>
internal sealed class PromotionPolicy(ProtocolContext context, InSyncPolicy inSync, ReturnPolicy returns)
{
    /// <summary>Asks for the next step of a change, if one is due, and returns whether it did.</summary>
    public bool TryAdvance(LedView led, ReplicaStatus replica)
    {
        var view = led.View;
        if (view.Roster is not { } roster) return false;
        if (view.IsJoint)
        {
            context.TellReplica(new SequencerOutput.ChangeView(view.Epoch, view.InSync, 0));
            return true;
        }

        var isReplaced = false;
        foreach (var node in roster.Nodes)
        {
            if (node.IsObserver) continue;
            var isMember = view.HasMember(node.Node);
            if ((isMember && node.Replaces is null) || led.Followers.Latest(node.Node) is not { } follower) continue;
            if (!(isMember ? follower.IsInSync : IsReady(led, follower, replica))) continue;
            // A sequencer cannot remove itself. If it is the only in-sync member, the learner becomes another one.
            var replacesSelf = node.Replaces == context.Self.Node;
            if (replacesSelf && view.InSync.Length > 1) isReplaced = true;
            else if (TryChange(view, roster, follower.Member, replacesSelf ? null : node.Replaces)) return true;
        }

        return isReplaced && inSync.TryHandOver(led, view.InSync.First(n => n != context.Self.Node));
    }

    // A learner without space would make the whole cluster refuse writes.
    private bool IsReady(LedView view, FollowerProgress learner, ReplicaStatus replica) =>
        learner.Contiguous >= view.Batches.RecentlyCommitted && learner is { Lacks: Lack.None, Run: not 0 }
        && inSync.MayJoin(view, learner, replica);

    private bool TryChange(View view, Roster roster, MemberId joins, NodeId? leaves)
    {
        MemberId[] members = [.. view.Members.Where(member => member.Node != leaves).Union([joins])];
        NodeId[] wanted = [.. members.Where(m => m == joins || view.IsInSync(m)).Select(member => member.Node)];
        if (wanted.Length <= members.Length / 2) return false;
        // A request to cancel the replacement that is still on its way must not remove the new member as well.
        if (leaves is not null) roster = roster with { Version = roster.Version + 1 };
        context.TellReplica(new SequencerOutput.ChangeView(
            view.Epoch, wanted, returns.JoinDelay(joins.Node), new MembershipChange(view.Epoch, roster, members)));
        return true;
    }
}
