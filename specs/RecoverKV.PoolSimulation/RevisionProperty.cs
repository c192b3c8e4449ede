using RecoverKV.Client;
using RecoverKV.Client.Spaces;

namespace RecoverKV.PoolSimulation;

/// <summary>A space that is created, restored or rescued without options starts above all stores of its name, unless it
/// has every write of the one that it continues.</summary>
internal sealed class RevisionProperty(World world)
{
    private const string Name = "no revision repeats";

    public void Done(PoolWire command)
    {
        if (world.Groups.GetValueOrDefault(command.SpaceId) is not { } group) return;
        if (command is { Action: PoolAction.Create } or { Renumbers: true, Bump: 0 }
            || world.Root.Records.GetValueOrDefault(group.Id) is { IsLossy: true })
            Check(group);
    }

    public void Check(Group group)
    {
        if (world.Groups.Values.Any(other => other != group && other.Name == group.Name && other.HasClients))
            world.Marks.Add("name used again");
        if (group.Repeats is { } earlier) world.Violate(Name, $"{group} does not start above {earlier}");
    }

    public void Restored(RootSpace root)
    {
        if (world.Archived(SpaceName.Default).Values.Any(end => end.Revision > root.Data.Revision))
            world.Violate(Name, "the restored default space is below its archive");
    }
}
