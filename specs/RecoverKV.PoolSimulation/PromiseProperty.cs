using RecoverKV.Client;
using RecoverKV.Client.Spaces;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.PoolSimulation;

/// <summary>Every operation ends or rolls back by itself, and what a command has promised stays true until the operator
/// takes it back.</summary>
internal sealed class PromiseProperty(World world)
{
    private const string Name = "a promise holds";

    // The last record of each space that was not deleted, in any pool.
    private readonly Dictionary<Guid, SpaceRecord> _records = [];
    private readonly Dictionary<string, PoolAction> _cleared = [];
    private readonly HashSet<Guid> _updates = [];
    private readonly Dictionary<Group, SpaceRecord> _deleted = [];

    /// <summary>A restore of the default space takes the promises of its catalogue back.</summary>
    public void Forget()
    {
        _cleared.Clear();
        _deleted.Clear();
    }

    /// <summary>Whether a store has taken the place of another, directly or not.</summary>
    public bool Succeeds(Group group, Group? earlier)
    {
        for (var id = group.Id; _records.TryGetValue(id, out var space); id = space.Replaces)
        {
            if (space.Replaces == earlier?.Id) return true;
        }

        return false;
    }

    public void Sending(PoolWire command)
    {
        if (command.Action == PoolAction.Undrain) _cleared.Remove(command.Node!);
        if (command.Action == PoolAction.Update) _updates.Add(command.Token);
        foreach (var (id, space) in world.Root.Records.Where(entry => entry.Value.Phase == SpacePhase.Open))
            _records[id] = space;
    }

    /// <summary>A vacated node has been switched off.</summary>
    public void Left(string node)
    {
        if (_cleared.GetValueOrDefault(node) == PoolAction.Vacate) _cleared.Remove(node);
    }

    public void Committed(SpaceRecord? old, SpaceRecord space)
    {
        var group = world.Groups.GetValueOrDefault(space.Id);
        if (space.Phase == SpacePhase.Deleted)
        {
            if (group is not null) _deleted[group] = space;
            return;
        }

        _records[space.Id] = space;
        if (old?.Phase == SpacePhase.Deleted) world.Violate(Name, $"{group} is no longer deleted");
        if (old?.Phase == SpacePhase.Open && !_updates.Contains(space.ChangedBy)
            && (old.Quota, old.RateLimit, old.Target.Length) != (space.Quota, space.RateLimit, space.Target.Length))
            world.Violate(Name, $"the settings of {group} have changed");
        // A successor may start where the data is.
        foreach (var node in space.Target.Except(old?.Hosts ?? []).Where(_cleared.ContainsKey))
        {
            if (!new[] { space.Replaces, space.Source }.Any(id => world[node].Replicas.ContainsKey(id)
                || _records.GetValueOrDefault(id)?.Hosts.Contains(node) == true))
                world.Violate("a cleared node stays clear", $"{node} gets {space.Name} after {_cleared[node]}");
        }
    }

    public void Done(PoolWire command, PoolResult result)
    {
        if (command.Action == PoolAction.Drain) _cleared[command.Node!] = command.Action;
        if (command is { Action: PoolAction.Vacate, Nodes: [var node] } && world[node].IsReachable
            && world.Root.Keys.Count > 0 && (world[node].IsSpare || world.Members.Contains(world[node])))
            _cleared.TryAdd(node, command.Action);
        if (world.Groups.GetValueOrDefault(command.SpaceId) is not { } group) return;
        var space = _records[group.Id];
        if (space.Phase != SpacePhase.Open) world.Violate(Name, $"{group} is not open");
        if (group.Origin is var (source, data) && data != source.Data
            && result.Warnings?.Any(text => text.Contains("may be missing", StringComparison.Ordinal)) != true)
            world.Violate(Name, $"{group} lacks writes of {source}, without a warning");
        if (command.Action is PoolAction.Undo or PoolAction.BeginReplace
            && _records.GetValueOrDefault(group.Origin?.Group.Id ?? space.Replaces) is { } old
            && world.Groups[old.Id].CreatedAt >= world.Root.CreatedAt
            && (old.Quota, old.RateLimit) != (space.Quota, space.RateLimit))
            world.Violate(Name, $"{group} lacks the settings of its predecessor");
        if (command.Action == PoolAction.Undo && world.Groups.GetValueOrDefault(space.Replaces) is { } displaced
            && displaced != group.Origin?.Group && displaced.Data.Uid > group.Data.Uid)
            world.Violate(Name, $"the undo of {group} repeats fencing tokens");
    }

    /// <summary>Whether a repair must succeed unless a fault strikes.</summary>
    public bool Owes(PoolWire command, StoreInfo store, PoolResult list)
    {
        if (world.Find(store.Id) is not { CouldServe: true } group) return false;
        var namesakes = list.Spaces!.Where(space => space.Name == (command.To ?? store.Name)).ToList();
        if (list.Spaces!.Any(space => space.State == SpaceState.Creating)) return false;
        var hasFigures = store.Figures is not null;
        if (world.IsCramped && (command.Action != PoolAction.Undo || !world.Room.Fits(group, hasFigures))) return false;
        return command.Action switch
        {
            PoolAction.BeginReplace => namesakes[0].State is SpaceState.Ready or SpaceState.Degraded,
            PoolAction.Undo => command.Store is not null && !group.HasLostReplica
                && group.Members.All(node => world[node].IsSpare || world.Members.Contains(world[node]))
                && store.KeptUntil > world.Process.Time.GetUtcNow().AddSeconds(10)
                && namesakes.TrueForAll(space => space.State == SpaceState.Ready && space.Name == store.Name
                    && world.Find(space.Cluster) is { } live && Succeeds(live, group) && live.Origin?.Group != group
                    && group.CreatedAt >= world.Root.CreatedAt),
            _ => false,
        };
    }

    public void Claim(PoolWire command, PoolResult? result, double listedAt)
    {
        if (world.DisturbedAt > listedAt - 8) return;
        world.Marks.Add($"{command.Action} owed");
        if (result?.Status == PoolStatus.Refused)
            world.Violate("a repair that fits succeeds", $"{command.Action} of {command.Space}: {result.Text}");
    }

    /// <summary>After the last fault and the last command, waits until nothing is left to do.</summary>
    public async Task SettleAsync(PoolClient client)
    {
        // An interrupted upload is given ten minutes.
        for (var end = world.Now + 700; ;)
        {
            await world.Process.DelayAsync(20);
            var list = await client.SendAsync(client.New(PoolAction.List));
            if (Unsettled(list).FirstOrDefault() is not { } problem) return;
            if (world.Now < end) continue;
            world.Violate("every operation ends", problem);
            return;
        }
    }

    private IEnumerable<string> Unsettled(PoolResult? list)
    {
        if (list is null) yield return "the pool does not respond";
        foreach (var space in list?.Spaces?.Where(space => !space.IsOrphaned) ?? [])
        {
            if (space.State != SpaceState.Ready
                && (space.State != SpaceState.Unavailable || world.Find(space.Cluster)?.HasLostReplica != true))
                yield return $"{space.Name} is {space.State}";
        }

        foreach (var group in world.Groups.Values.Where(group => group.HasServed))
        {
            var hasFiles = world.Machines.Any(machine => group.On(machine.Name)?.Data is not null);
            var ids = (list?.Spaces ?? []).Select(space => space.Cluster).Concat((list?.Kept ?? []).Select(s => s.Id));
            if (hasFiles && !ids.Any(id => world.Find(id) == group)) yield return $"{group} is not listed";
            if (_deleted.TryGetValue(group, out var space) && (group.IsServing || hasFiles && space.Kept is null))
                yield return $"{group} is not gone";
        }
    }
}
