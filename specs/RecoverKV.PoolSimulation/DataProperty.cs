using RecoverKV.Client;
using RecoverKV.Client.Spaces;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.PoolSimulation;

/// <summary>Data goes only when a command has named exactly that data, and is then kept for the stated time.</summary>
internal sealed class DataProperty(World world)
{
    private const string Named = "only named data goes", Kept = "deleted data is kept";

    private readonly List<Intent> _intents = [];

    // From when the files of a store may be deleted.
    private readonly Dictionary<Group, double> _released = [];

    /// <summary>A command as the operator has typed it, and the store that it was meant for.</summary>
    public sealed record Intent(PoolWire Command, Group? Meant, double ListedAt)
    {
        public double Until { get; private set; } = double.MaxValue;

        public void End(double now, bool isKnown) => Until = now + (isKnown ? 0 : 90);
    }

    public Intent Announce(PoolWire typed, Group? meant, double listedAt)
    {
        _intents.Add(new Intent(typed, meant, listedAt));
        return _intents[^1];
    }

    public void Committed(SpaceRecord? old, SpaceRecord space)
    {
        if (space.Phase != SpacePhase.Deleted || space.Kept is { Until: null }) return;
        if (world.Groups.GetValueOrDefault(space.Id) is not { } group) return;
        var naming = _intents.FindAll(intent => intent.Until >= world.Now && Names(intent, group));
        var isFree = !group.HasServed && old?.Phase != SpacePhase.Open || LivesOn(group);
        if (naming.Count == 0 && !isFree) world.Violate(Named, $"no command has named {group}");
        // The controller takes the time before its write, which may wait for a survey.
        var from = isFree || naming.Exists(intent => intent.Command.Erases) ? 0 : world.Now + World.KeepSeconds - 5;
        _released[group] = Math.Min(from, _released.GetValueOrDefault(group, from));
    }

    public void Deleted(Group group, string node, bool isShort)
    {
        world.Trace($"{node} deletes its replica of {group}{(isShort ? " for lack of space" : "")}");
        if (!group.HasServed || !group.Members.Contains(node)) return;
        group.HasLostReplica = true;
        if (!_released.TryGetValue(group, out var from)) world.Violate(Named, $"{node} has deleted {group}");
        else if (world.Now < from && !isShort) world.Violate(Kept, $"{node} has deleted {group} too early");
        else if (from > 0) world.Marks.Add(isShort ? "kept data gave way" : "kept data expired");
    }

    private bool LivesOn(Group group) => world.Groups.Values.Any(other => other.Origin == (group, group.Data)
        && world.Root.Records.GetValueOrDefault(other.Id)?.Phase == SpacePhase.Open);

    private bool Names(Intent intent, Group group)
    {
        var (command, meant, listedAt) = intent;
        // An undo also names the store that has taken the place of its own.
        if (command.Action == PoolAction.Undo && world.Promises.Succeeds(group, meant)) return true;
        if (group == meant) return true;
        // A bare name means another store if the pool has changed since the operator's list.
        var hasChanged = meant is null || group.CreatedAt > listedAt || world.Promises.Succeeds(group, meant)
            // The list also has a replacement in progress. If that fails, the name stays with the store.
            || world.Promises.Succeeds(meant, group)
            || world.DisturbedAt > listedAt - 5
            || _released.GetValueOrDefault(meant) is > 0 and var expiry && expiry < world.Now;
        return hasChanged && command.Store is null && group.Name == command.Space;
    }
}
