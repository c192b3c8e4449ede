using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Spaces;

namespace RecoverKV.Server.Spaces.Planning;

/// <summary>The decisions that bring a pool to what its catalogue wishes. It has no state, clock or I/O.</summary>
internal static class Reconciler
{
    /// <summary>How many spaces move at once, and how many sequencers in one round.</summary>
    public const int MaxMoves = 4;

    /// <summary>The next changes of the catalogue: it ends finished moves, plans those off dead, drained and removed
    /// nodes, and starts planned ones.</summary>
    /// <param name="survey">The pool.</param>
    /// <param name="replaceAfter">When a node counts as dead; null for never.</param>
    public static List<SpaceRecord> Decide(PoolSurvey survey, TimeSpan? replaceAfter)
    {
        // A space without a quorum cannot change its members, and its dead nodes may have its only data.
        var spaces = survey.Catalogue.Spaces.Values
            .Where(space => space.Phase == SpacePhase.Open && survey.LeaderOf(space) is not null).ToList();
        var moving = spaces.Where(space => !survey.HasArrived(space)).Select(space => space.Id).ToHashSet();
        // A space that is briefly between two sequencers still counts. One that waits for a dead node does not.
        var free = MaxMoves - survey.Catalogue.Spaces.Values.Count(space => space.Nodes.All(survey.Responds)
            && (moving.Contains(space.Id)
                || space.Leaving.Length > 0 && space.Leaving.All(survey.Responds) && survey.LeaderOf(space) is null));
        var (placement, changes) = (new Placement(survey), new List<SpaceRecord>());
        foreach (var space in spaces.OrderBy(space => space.Nodes.All(survey.Responds)))
        {
            var isMoving = moving.Contains(space.Id);
            var next = !isMoving && space.Leaving.Length > 0 ? space with { Leaving = [] } : space;
            var leader = survey.LeaderOf(space)!.Value.Report;
            next = next.Using(leader.UsedBytes) with { Cluster = leader.Cluster };
            var hasTurn = isMoving && space.Nodes.All(survey.Responds);
            if ((hasTurn || free > 0) && PlanOf(space) is { } planned)
            {
                string[] leaving = [.. next.Leaving.Union(next.Nodes).Except(planned)];
                next = next with { Nodes = planned, Leaving = leaving, Planned = null };
                if (!hasTurn) free--;
            }

            if (next != space) changes.Add(next);
            if (survey.Catalogue.ById.GetValueOrDefault(space.Replaces) is { Phase: SpacePhase.Open } replaced)
                changes.Add(NamedStore.Live(survey, replaced).Retire(survey, StoreState.Replaced, erases: false));
        }

        return changes;

        string[]? PlanOf(SpaceRecord space)
        {
            var moved = false;
            foreach (var node in space.Target.Select(name => survey.Nodes[name]))
            {
                // The space's own sequencer knows better than the controller whether a node is down.
                var isDead = node.Report is null && node.DownFor >= replaceAfter
                    && !survey.LeaderOf(space)!.Value.Report.InSync.Contains(node.Name);
                if (isDead || node.Record is { IsCleared: true } or { Role: NodeRole.Outside })
                    moved |= placement.TryMove(space, node.Name);
            }

            return moved ? placement.Changed.First(other => other.Id == space.Id).Planned : space.Planned;
        }
    }

    /// <summary>The handovers that spread the sequencers over the nodes.</summary>
    /// <param name="survey">The pool.</param>
    /// <param name="mayMove">False for a space whose sequencer was moved recently.</param>
    public static List<SpaceMove> Handovers(PoolSurvey survey, Func<SpaceRecord, bool> mayMove)
    {
        var counts = survey.Nodes.Keys.ToDictionary(node => node, survey.SequencersOn);
        List<SpaceMove> moves = [];
        foreach (var space in survey.Catalogue.Spaces.Values.TakeWhile(_ => moves.Count < MaxMoves))
        {
            if (space.Phase != SpacePhase.Open || !mayMove(space) || !survey.HasArrived(space)) continue;
            var (from, report) = survey.LeaderOf(space)!.Value;
            var to = report.InSync.Where(survey.Responds).MinBy(node => counts[node]) ?? from;
            if (counts[from] - counts[to] < 2) continue;
            (counts[from], counts[to]) = (counts[from] - 1, counts[to] + 1);
            moves.Add(new SpaceMove(space.Name, from, to));
        }

        return moves;
    }

    /// <summary>The next membership change of a space; null if none is due. It is conditional on the view, so a second
    /// reconciler, or one with an old catalogue, is refused or undone later.</summary>
    public static MembershipRequest? NextChange(Catalogue catalogue, SpaceRecord space, ClusterView view)
    {
        if (view.Learners.FirstOrDefault(n => !space.Nodes.Contains(n.Node) || space.Nodes.Contains(n.Replaces)
            || n.IsObserver) is { } unwanted)
            return Change(MembershipAction.Remove, unwanted.Node);
        var moved = view.AllNodes.Where(n => catalogue.Nodes.ContainsKey(n.Node) && !IsAtAddressOf(n, n)).ToList();
        if (moved.Find(n => !view.AllNodes.Any(other => IsAtAddressOf(other, n))) is { } free)
            return Change(MembershipAction.Update, free.Node);
        // Nodes have exchanged their addresses, and a roster cannot have one twice.
        if (moved.Find(n => moved.Exists(other => IsAtAddressOf(n, other))) is { } blocking)
            return Change(MembershipAction.Update, blocking.Node) with { Address = $"v{view.Epoch}.invalid:1" };
        // A new space needs only a quorum, so a dead learner must not hold up the others.
        if (space.Phase == SpacePhase.Restoring
            && space.Nodes.Except(view.AllNodes.Select(node => node.Node)).FirstOrDefault() is { } next)
            return Change(MembershipAction.Add, next);
        if (view.Learners.Count > 0) return null;

        var surplus = view.Nodes.Where(node => !space.Nodes.Contains(node.Node)).MinBy(node => node.InSync);
        var missing = space.Nodes.Except(view.Nodes.Select(node => node.Node)).FirstOrDefault();
        if (missing is null || view.Nodes.Count > space.Nodes.Length)
            return surplus is null ? null : Change(MembershipAction.Remove, surplus.Node);
        // A healthy member stays until its successor serves, so that clients can change over. A dead one is swapped,
        // because a larger cluster would need a larger quorum.
        return surplus is { InSync: false } || view.Nodes.Count == Actors.Protocol.RosterEditor.MaxNodes
            ? Change(MembershipAction.Replace, missing) with { Replaces = surplus!.Node }
            : Change(MembershipAction.Add, missing);

        bool IsAtAddressOf(NodeAddress node, NodeAddress owner) =>
            node.Endpoint.Equals(catalogue.Nodes[owner.Node].Address, StringComparison.OrdinalIgnoreCase);

        MembershipRequest Change(MembershipAction action, string node) => new(0, action)
        {
            Node = node,
            Address = action == MembershipAction.Remove ? "" : catalogue.Nodes[node].Address,
            Version = view.MembershipVersion,
            Cluster = view.Cluster,
        };
    }
}
