using RecoverKV.Client;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Control;

/// <summary>Handles the commands that change nothing.</summary>
internal sealed class PoolQueries(IPoolNode host, PoolController controller) : CommandHandler(host, controller)
{
    public async Task<PoolResult> ListAsync(PoolCommand.List query)
    {
        var survey = await SurveyAsync();
        if (query.Space is { } name) return new PoolResult { Spaces = [survey.Describe(name)] };
        var spaces = survey.DescribeAll();
        return new PoolResult
        {
            Spaces = spaces,
            Nodes = survey.DescribeNodes(),
            Faults = SurveyFaults.Of(survey, spaces),
            Kept = survey.DescribeKept(_ => true),
        };
    }

    public async Task<PoolResult> CheckStopAsync(PoolCommand.CheckStop query)
    {
        List<SpaceRisk> risks = [];
        var survey = await SurveyAsync(
            until: found => (risks = Impact.OfStopping(found, found.RequireNodes(query.Nodes))) is []);
        var others = survey.Catalogue.Spaces.Keys.Where(survey.LacksLeader).Except(risks.Select(r => r.Space)).ToList();
        return new PoolResult
        {
            Risks = risks,
            Warnings = others is [] ? null
                : [$"key spaces on other nodes have no quorum now: {string.Join(", ", others.Take(20))}"],
        };
    }

    public async Task<PoolResult> RelayBackupAsync(PoolCommand.Backup query)
    {
        var space = Host.Catalogue.Current.RequireSpace(query.Space);
        if (!space.Hosts.Contains(query.Node))
            throw new SpaceException(SpaceError.Unavailable, $"that node has no replica of {space.Name}");
        var response = await CallAsync(query.Node, new NodeCall.Backup(space.Id, query.Data), TimeSpan.FromSeconds(30));
        return new PoolResult { Data = response.OrThrow().Data };
    }

    /// <summary>Waits briefly for the nodes to erase a store, and reports the copies that remain.</summary>
    public async Task<PoolResult> FindCopiesAsync(PoolCommand.FindCopies query)
    {
        var survey = await SurveyAsync(found => query.IsDryRun || new RemainingCopies(found, query).Unfinished is []);
        var (copies, archived) = (new RemainingCopies(survey, query), await ListArchiveAsync(query.Space));
        var location = Host.Settings.Archive?.Location.ToString();
        return new PoolResult { Warnings = [.. copies.OnNodes(), .. copies.InArchive(location, archived?.Keys)] };
    }
}
