using RecoverKV.Client.Contracts;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Control;

/// <summary>Refuses to remove or replace a member that other spaces need, whichever API asks. Used by the default
/// space's gateway only.</summary>
internal sealed class RemovalGuard(SpaceHost host, PoolController controller)
{
    private const long MaxAgeMilliseconds = 1000;

    private Task<(PoolSurvey Survey, long At)>? _survey;
    private long _membership;

    /// <summary>The reply to a change that must not go on, or not yet; otherwise null.</summary>
    public MembershipReply? Check(MembershipRequest request)
    {
        var view = host.Default.View!;
        var node = request.Action == MembershipAction.Replace ? request.Replaces : request.Node;
        if (request.Action is not (MembershipAction.Remove or MembershipAction.Replace)
            || view.AllNodes.All(listed => listed.Node != node))
            return null;
        if (!host.Catalogue.Current.ById.Values.Any(space => space.Hosts.Contains(node))
            && controller.Latest?.Orphans.Any(orphan => orphan.Holders.Contains(node)) != true)
            return null;
        if (_survey is not { IsCompletedSuccessfully: true, Result: var (survey, at) }
            || Environment.TickCount64 - at > MaxAgeMilliseconds || _membership != view.MembershipVersion)
        {
            if (_survey is not { IsCompleted: false })
                (_survey, _membership) = (Task.Run(SurveyAsync), view.MembershipVersion);
            return new MembershipReply(request.Id, MembershipStatus.Pending, "the key spaces are being checked");
        }

        string[] leaving =
            [node, .. view.Learners.Where(n => n.Node != node).Select(learner => learner.Replaces).OfType<string>()];
        if (Impact.OfRemoving(survey, leaving, []) is not [_, ..] risks) return null;
        _survey = null;
        return new MembershipReply(
            request.Id, MembershipStatus.Unsafe,
            $"key spaces need {node}: {Impact.Describe(risks)}; see `recoverkv pool vacate`");
    }

    private async Task<(PoolSurvey, long)> SurveyAsync() =>
        (await controller.EditAsync(_ => []), Environment.TickCount64);
}
