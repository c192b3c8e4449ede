using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Control;

/// <summary>Refuses to remove or replace a member that other spaces need, whichever API asks. Used by the default
/// space's gateway only.</summary>
internal sealed class RemovalGuard(IPoolNode host, PoolController controller)
{
    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(1);

    private readonly Dictionary<(string Node, long Membership), Task<(List<SpaceRisk> Risks, long At)>> _checks = [];

    /// <summary>The reply to a change that must not go on, or not yet; otherwise null.</summary>
    public MembershipReply? Check(MembershipRequest request)
    {
        var view = host.Root.View!;
        var node = request.Action == MembershipAction.Replace ? request.Replaces : request.Node;
        if (request.Action is not (MembershipAction.Remove or MembershipAction.Replace)
            || view.AllNodes.All(listed => listed.Node != node))
            return null;
        if (!host.Catalogue.Current.ById.Values.Any(space => space.Hosts.Contains(node))
            && controller.Latest?.Orphans.Any(orphan => orphan.Holders.Contains(node)) != true)
            return null;
        foreach (var (old, done) in _checks.Where(entry => entry.Value.IsCompleted))
        {
            if (!done.IsCompletedSuccessfully || host.Time.GetElapsedTime(done.Result.At) > MaxAge)
                _checks.Remove(old);
        }

        var key = (node, view.MembershipVersion);
        if (!_checks.TryGetValue(key, out var check))
            check = _checks[key] = host.StartAsync(() => CheckAsync(node, view));
        if (!check.IsCompletedSuccessfully)
            return new MembershipReply(request.Id, MembershipStatus.Pending, "the key spaces are being checked");
        if (check.Result.Risks is not [_, ..] risks) return null;
        _checks.Remove(key);
        return new MembershipReply(
            request.Id, MembershipStatus.Unsafe,
            $"key spaces need {node}: {Impact.Describe(risks)}; see `recoverkv pool vacate`");
    }

    private async Task<(List<SpaceRisk>, long)> CheckAsync(string node, ClusterView view)
    {
        string[] leaving =
            [node, .. view.Learners.Where(n => n.Node != node).Select(learner => learner.Replaces).OfType<string>()];
        List<SpaceRisk> risks = [];
        await controller.EditAsync(_ => [], until: found => (risks = Impact.OfRemoving(found, leaving, [])) is []);
        return (risks, host.Time.GetTimestamp());
    }
}
