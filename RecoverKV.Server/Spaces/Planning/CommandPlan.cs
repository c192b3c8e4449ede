using RecoverKV.Client;

namespace RecoverKV.Server.Spaces.Planning;

/// <summary>What a command changes. The command commits it, and a dry run reports it. It has no clock or I/O.</summary>
internal sealed record CommandPlan(List<CatalogueRecord> Changes, Placement Placement, DiskForecast Disk)
{
    /// <summary>The store that the command takes out of service, and until when an undo can bring it back.</summary>
    public (NamedStore Store, DateTimeOffset? KeptUntil)? Removed { get; set; }

    /// <summary>Plans the records that <paramref name="decide"/> returns; none if an earlier sequencer has carried the
    /// command out.</summary>
    public static CommandPlan Of(
        PoolSurvey survey, PoolCommand command, Func<CommandPlan, IEnumerable<CatalogueRecord>> decide)
    {
        var plan = new CommandPlan([], new Placement(survey), new DiskForecast(survey));
        if (command is PoolCommand.OnSpace && survey.Catalogue.ChangedBy(command.Token) is not null) return plan;
        foreach (var record in decide(plan))
            plan.Changes.Add(record is SpaceRecord space ? space with { ChangedBy = command.Token } : record);
        foreach (var space in plan.Changes.OfType<SpaceRecord>()) plan.Disk.AddReplicasOf(space);
        return plan;
    }
}
