using RecoverKV.Client;
using RecoverKV.Client.Spaces;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.PoolSimulation;

/// <summary>Kept data gives way only where that helps, as announced, and never to an undo. A restore or an undo loads
/// no more than fits into the memory.</summary>
internal sealed class RoomProperty(World world)
{
    public const string Real = "only a shortage evicts", Helps = "an eviction helps", Undo = "an undo evicts nothing",
        Announced = "an eviction is announced";

    private (PoolWire Command, StorePlan? Plan, double Since)? _running;
    private double _rearrangedAt;

    public void Committed(SpaceRecord? old, SpaceRecord space)
    {
        if (space.Id != _running?.Command.SpaceId && space.Hosts.Except(old?.Hosts ?? []).Any())
            _rearrangedAt = world.Now;
    }

    /// <summary>Attributes evictions to a command, until the nodes have seen its outcome.</summary>
    public async Task<PoolResult?> WatchAsync(PoolWire command, StorePlan? plan, Task<PoolResult?> sending)
    {
        _running = (command, plan, world.Now);
        var result = await sending;
        if (world.IsCramped && result is not null) await world.Process.DelayAsync(2.5);
        _running = null;
        if (command.Action == PoolAction.Undo && result?.Error == SpaceError.NoCapacity)
            world.Marks.Add(
                result.Text!.Contains("disk", StringComparison.Ordinal) ? "undo lacks disk" : "undo lacks memory");
        return result;
    }

    /// <summary>Whether each machine has clearly enough for a copy of a store, and for its checkpoint. Of a store
    /// that was deleted as an orphan, the pool knows only the size of the files, with their journal.</summary>
    public bool Fits(Group group, bool hasFigures) => Array.TrueForAll(world.Machines, machine =>
    {
        var journal = hasFigures ? 0 : world.Machines.Max(holder => group.On(holder.Name)?.Journal ?? 0);
        var wanted = world.Groups.Values.Where(other => other == group
                || world.Root.Records.GetValueOrDefault(other.Id)?.Hosts.Contains(machine.Name) == true
                && other.On(machine.Name)?.Data is null)
            .Sum(other => other.Data.Keys * Group.BytesPerKey + (1 << 20)) + journal;
        return machine.Room is var room && room.Free - room.Needed > 2 * wanted && room.FreeMemory > wanted;
    });

    /// <summary>A node is about to delete stores, with so many bytes about to be written.</summary>
    public void Evicting(Machine machine, List<SpaceRecord> stores, long planned)
    {
        var (room, sizes) = (machine.Room, stores.ConvertAll(space => machine.Room.FilesOf(space.Id)));
        var (before, after) = (room.Free - planned, room.Free - planned + sizes.Sum());
        var text = $"{machine.Name} evicts {string.Join(", ", stores.Select(space => space.Directory))} with {before} "
            + $"bytes free and {room.Needed} needed";
        long[] levels = [room.Needed, 1 << 20, .. room.Loaded.Select(bytes => bytes + 2 * room.Reserve)];
        var erased = machine.Node!.Catalogue.Current.Erased.Sum(space => room.FilesOf(space.Id));
        if (before + erased >= room.Needed) world.Violate(Real, text);
        else if (!levels.Any(level => after + erased >= level && after + erased - sizes.Min() < level))
            world.Violate(Helps, text);

        if (_running is not var (command, plan, since) || world.DisturbedAt > since - 8) return;
        var record = world.Root.Records.GetValueOrDefault(command.SpaceId);
        var isInvolved = planned > 0 || room.FilesOf(command.SpaceId) > 0;
        // The pool may be adopting or moving another space by itself.
        if (_rearrangedAt > since - 1) return;
        foreach (var space in stores.Where(space => isInvolved || space.ChangedBy == command.Token))
        {
            if (command.Action == PoolAction.Undo && space.Id != record?.Source) world.Violate(Undo, text);
            // Only the files tell that a small replica is incomplete, or how large an orphan is.
            if (plan is null || plan.Source is { Figures: null or { UsedBytes: < 1 << 20 } }
                && record?.Warnings?.Any(w => w.Contains($"{space.Kept!.Space.StoreId}", StringComparison.Ordinal))
                    == true)
                continue;
            world.Marks.Add(space.ChangedBy == command.Token ? "own eviction announced" : "eviction announced");
            if (!plan.Evicted!.Any(one => one.Id == space.Kept!.Space.StoreId && one.Nodes.Contains(machine.Name)))
                world.Violate(Announced, $"{command.Action}: {text}");
        }
    }

    /// <summary>The first replica of a new space is about to load its data.</summary>
    public void Loading(Machine machine, SpaceRecord space, long bytes)
    {
        if (_running is not ({ Action: not (PoolAction.Adopt or PoolAction.Rescue) } command, _, var since)
            || command.SpaceId != space.Id || Math.Max(world.DisturbedAt, _rearrangedAt) > since - 8)
            return;
        if (bytes > (space.ReplacedFigures?.UsedBytes ?? 0) && machine.Room.Loaded.Sum() + bytes > machine.Room.Memory)
            world.Violate("new data fits into memory", $"{command.Action} loads {bytes} bytes on {machine.Name}");
    }
}
