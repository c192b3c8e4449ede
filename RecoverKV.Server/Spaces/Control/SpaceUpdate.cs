using RecoverKV.Client;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Control;

/// <summary>Handles <c>space set</c>.</summary>
internal sealed class SpaceUpdate(IPoolNode host, PoolController controller) : CommandHandler(host, controller)
{
    public Task<PoolResult> RunAsync(PoolCommand.Update command) =>
        ApplyAsync(command, Plan, (result, after) => result with { Spaces = [after.Describe(command.Space)] });

    public static CommandPlan Plan(PoolSurvey survey, PoolCommand.Update command) =>
        CommandPlan.Of(survey, command, plan => [Update(survey, command, plan.Placement)]);

    private static SpaceRecord Update(PoolSurvey survey, PoolCommand.Update command, Placement placement)
    {
        var old = NamedStore.Resolve(survey, command).Space.RequireOpen();
        var reserved = old.Cost - SpaceRecord.Overhead;
        var space = survey.WithOptions(old, command.Options).Using(survey.LeaderOf(old)?.Report.UsedBytes ?? reserved);
        var (before, after) = (survey.CostOf(old), survey.CostOf(space));
        foreach (var node in space.Quota > reserved ? space.Hosts : [])
        {
            if (!survey.Responds(node))
                throw new SpaceException(SpaceError.Unavailable, $"{node} is down, so its memory cannot be checked");
            if (placement.FreeOn(node) < after.Memory - before.Memory)
                throw new SpaceException(
                    SpaceError.NoCapacity,
                    $"{node} has the memory for a quota of {ByteSize.Down(reserved + placement.FreeOn(node))} at most"
                    + QuotaHint(survey, old));
            if (placement.FreeDiskOn(node) < after.Disk - before.Disk)
                throw new SpaceException(
                    SpaceError.NoCapacity,
                    $"that quota needs {ByteSize.Down(after.Disk - before.Disk)} more of the disk of {node}, which "
                    + $"has {ByteSize.Down(placement.FreeDiskOn(node))} unreserved{QuotaHint(survey, old)}");
        }

        return command.Options?.Replicas is { } count && count != space.Target.Length
            ? space with { Planned = placement.Resize(space, count) }
            : space;
    }

    private static string QuotaHint(PoolSurvey survey, SpaceRecord space)
    {
        var others = new Placement(survey);
        others.Release(space);
        var largest = space.Hosts.Where(survey.Responds).Min(others.LargestQuotaOn);
        return Placement.QuotaHint(Math.Max(space.Quota, largest));
    }
}
