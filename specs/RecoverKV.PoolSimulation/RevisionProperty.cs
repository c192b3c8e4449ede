using RecoverKV.Client;
using RecoverKV.Client.Spaces;

namespace RecoverKV.PoolSimulation;

/// <summary>A space that is created or restored without options starts above all stores of its name. With options, no
/// revision or uid that the archive knows is used again without a warning. That is in the command's result, and in the
/// log, because the command may have been interrupted.</summary>
internal sealed class RevisionProperty(World world)
{
    private const string Name = "no revision repeats silently";

    private readonly List<string> _warnings = [];

    public void Logged(string message)
    {
        if (Warns(message)) _warnings.Add(message);
    }

    public void Opened(Group group)
    {
        if (!group.RepeatsRevisions) return;
        world.Marks.Add("revisions repeated");
        if (!_warnings.Exists(warning => warning.Contains($"{group.Cluster}", StringComparison.Ordinal)))
            world.Violate(Name, $"the log has no warning about {group}");
    }

    public void Done(PoolWire command, PoolResult result)
    {
        if (command is { Action: PoolAction.Create } or { Renumbers: true, Bump: 0 }
            && world.Groups.GetValueOrDefault(command.SpaceId) is { Repeats: { } earlier } made)
            world.Violate(Name, $"{made} does not start above {earlier}");
        if (world.Groups.GetValueOrDefault(command.SpaceId) is { RepeatsRevisions: true } group
            && result.Warnings?.Any(Warns) != true)
            world.Violate(Name, $"{command.Action} gave no warning about {group}");
    }

    public void Restored(RootSpace root)
    {
        if (world.Archived(SpaceName.Default).Values.Any(end => end.Revision > root.Data.Revision))
            world.Violate(Name, "the restored default space is below its archive");
    }

    private static bool Warns(string text) => text.Contains("tokens repeat", StringComparison.Ordinal);
}
