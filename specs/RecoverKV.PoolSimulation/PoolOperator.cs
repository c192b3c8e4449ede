using RecoverKV.Client;
using RecoverKV.Client.Spaces;
using RecoverKV.Simulation;

namespace RecoverKV.PoolSimulation;

/// <summary>An operator on a bad day, who lists the stores and then runs any command on one of a few names.</summary>
internal sealed class PoolOperator(World world)
{
    private const long MiB = 1024 * 1024;

    private readonly PoolClient _client = new(world);
    private readonly Disasters _disasters = new(world);
    private readonly double _faults = world.Random.OneOf(0, 0.1, 0.25, 0.5);

    private Prng Random => world.Random;

    private string AnyName => Random.OneOf("a", "a", "b", "c");

    private string AnyNode => Random.Pick(world.Machines).Name;

    public async Task RunAsync()
    {
        foreach (var machine in world.IsCramped ? world.Machines : [])
            (machine.Room.Volume, machine.Room.Memory) = (Random.Between(50, 120) * MiB, Random.Between(20, 60) * MiB);
        var disasters = Random.OneOf(0, 0.05, 0.12);
        for (var left = Random.Between(12, 30); left > 0; left--)
        {
            await world.Process.DelayAsync(Random.OneOf(0, 0, 1, 4, 12));
            var listedAt = world.Now;
            if (await _client.SendAsync(_client.New(PoolAction.List)) is not { } list)
            {
                world.Faults.Heal(Random.Pick(world.Members));
                continue;
            }

            _disasters.Remember();
            if (Random.Chance(_faults)) world.Faults.Arm(Random.Between(1, Random.OneOf(15, 50, 120)));
            await (Random.Chance(0.03) ? ChangeMembersAsync() : ActAsync(list, listedAt));
            if (Random.Chance(disasters) && world.Groups.Values.FirstOrDefault(group => group.IsServing) is { } victim)
                _disasters.LoseQuorum(victim);
            if (Random.Chance(disasters)) await _disasters.RestoreAsync(allSpaces: Random.Chance(0.5));
            if (world.IsCramped && Random.Chance(0.25)) Fill(Random.Pick(world.Machines));
            if (Random.Chance(0.03)) Random.Pick(world.Machines).IsOvercommitted ^= true;
        }

        await world.Process.DelayAsync(3);
        world.Faults.Arm(0);
        world.Members = Array.FindAll(world.Machines, machine => !machine.IsSpare);
        world.Root.Elect();
        foreach (var machine in world.Machines) world.Faults.Heal(machine);
        await world.Promises.SettleAsync(_client);
    }

    // Overwrites lengthen the journals, and another program takes or releases space.
    private void Fill(Machine machine)
    {
        machine.Room.Foreign = 0;
        foreach (var replica in machine.Replicas.Values.Where(one => one.IsRunning && one.Bytes < machine.Room.Free))
            replica.Journal = Math.Max(replica.Journal, replica.Bytes);
        machine.Room.Foreign = (long)(Math.Max(0, machine.Room.Free) * Random.OneOf(0, 0.3, 0.6, 0.9));
        world.Trace($"{machine.Name} has {machine.Room.Free} bytes free, and needs {machine.Room.Needed}");
        machine.Node?.Replicas.MakeRoom(0);
    }

    private Task ActAsync(PoolResult list, double listedAt)
    {
        List<StoreInfo> stores =
        [
            .. list.Spaces!.Select(space =>
                new StoreInfo(space.Name, space.Cluster, space.IsOrphaned ? StoreState.Orphaned : StoreState.Live, [])),
            .. list.Kept ?? [],
        ];
        if (stores.Count == 0 || Random.Chance(0.2)) return CreateAsync();
        var store = stores.FindAll(one => one.State == StoreState.Orphaned) is [_, ..] orphans && Random.Chance(0.3)
            ? Random.Pick(orphans)
            : Random.Pick(stores);
        if (Random.Chance(0.3)) return ArrangeAsync(store.Name);
        var action = store.State switch
        {
            StoreState.Live when list.Spaces!.Any(s => s.Cluster == store.Id && s.State == SpaceState.Unavailable) =>
                Random.OneOf(PoolAction.Rescue, PoolAction.Rescue, PoolAction.BeginReplace, PoolAction.Delete),
            StoreState.Live => Random.OneOf(
                PoolAction.BeginReplace, PoolAction.BeginReplace, PoolAction.Delete, PoolAction.DeleteIfArchived),
            StoreState.Orphaned => Random.OneOf(PoolAction.Adopt, PoolAction.Rescue, PoolAction.Delete),
            _ => Random.Chance(0.8) ? PoolAction.Undo : PoolAction.Delete,
        };
        return ChangeAsync(action, store, list, listedAt);
    }

    private StoreFigures? AnyBackup() => Random.Chance(0.1) ? null
        : world.Groups.Count == 0 || Random.Chance(0.2) ? new StoreFigures(12_000, 11_000, 10_000)
        : Random.Pick([.. world.Groups.Values]).Data;

    private async Task CreateAsync()
    {
        var isEmpty = Random.Chance(world.IsCramped ? 0.3 : 0.8);
        var command = _client.New(isEmpty ? PoolAction.Create : PoolAction.BeginRestore, AnyName) with
        {
            SpaceId = Random.Guid(),
            Options = AnyOptions(),
            Renumbers = !isEmpty && Random.Chance(0.5) ? true : null,
        };
        await (command.Action == PoolAction.Create ? SendAsync(command) : SendAsync(command, AnyBackup()));
    }

    // Removes a member, or adds it again.
    private async Task ChangeMembersAsync()
    {
        var machine = Random.Pick(Array.FindAll(world.Machines, one => !one.IsSpare));
        var isMember = world.Members.Contains(machine);
        if (isMember && (world.Members.Length < 3 || !await _client.MayRemoveAsync(machine.Name))) return;
        world.Trace($"> member {(isMember ? "remove" : "add")} {machine.Name}");
        world.Marks.Add(isMember ? "member removed" : "member added");
        world.Members = isMember ? Array.FindAll(world.Members, one => one != machine) : [.. world.Members, machine];
        world.Promises.Left(machine.Name);
        world.Root.Elect();
    }

    private SpaceOptions AnyOptions() => new()
    {
        QuotaBytes = Random.OneOf(16, 1024, 16 * 1024) * MiB,
        Replicas = Random.Chance(0.6) ? null : Random.Between(1, world.Machines.Length),
        RateLimit = Random.Between(1, 1000),
    };

    private Task<PoolResult?> ArrangeAsync(string name) => SendAsync(Random.Below(8) switch
    {
        0 or 1 => _client.New(PoolAction.Update, name) with { Options = AnyOptions() },
        2 => _client.New(PoolAction.Move, name) with { Node = AnyNode, To = Random.OneOf(null, AnyNode) },
        3 => _client.New(PoolAction.Drain) with { Node = AnyNode },
        4 => _client.New(PoolAction.Undrain) with { Node = AnyNode },
        5 => _client.New(PoolAction.Vacate) with { Nodes = [AnyNode], IsLasting = true },
        6 => _client.New(PoolAction.CheckStop) with { Nodes = [AnyNode] },
        _ => _client.New(PoolAction.Rebalance),
    });

    // A program sends only the name. The command line may also name the store, and asks for a plan first.
    private async Task ChangeAsync(PoolAction action, StoreInfo store, PoolResult list, double listedAt)
    {
        var deletes = action is PoolAction.Delete or PoolAction.DeleteIfArchived;
        var (plans, backup, meant) = (Random.Chance(0.6), AnyBackup(), world.Find(store.Id));
        var typed = _client.New(action, store.Name) with
        {
            Store = plans && Random.Chance(0.7) ? $"{store.Id}"[..8] : null,
            To = store.State != StoreState.Live && !deletes && Random.Chance(0.3) ? AnyName : null,
            Erases = deletes && store.KeptUntil is not null
                || (deletes || action == PoolAction.BeginReplace) && Random.Chance(0.2),
            IsForced = Random.Chance(0.2),
            FileBytes = backup?.Keys * Group.BytesPerKey ?? 0,
            Bump = action == PoolAction.BeginReplace ? Random.OneOf(0, 1000) : 0,
            Renumbers = action == PoolAction.BeginReplace && Random.Chance(0.7) ? true : null,
        };
        var (isOwed, result) = (backup is not null && world.Promises.Owes(typed, store, list), (PoolResult?)null);
        for (var run = 0; run == 0 || run < 3 && Random.Chance(result is null ? 0.7 : 0.1); run++)
        {
            var command = typed with { Token = Random.Guid(), SpaceId = deletes ? default : Random.Guid() };
            result = plans
                ? await _client.SendAsync(command with { Action = PoolAction.Plan, Planned = action })
                : new PoolResult();
            if (result?.Plan is { } plan)
            {
                if (Random.Chance(0.1)) return;
                var (id, removed) = ((plan.Source ?? plan.Removed)!.Id, plan.Removed?.Id ?? Guid.Empty);
                command = command with { Token = Random.Guid(), Store = $"{id}", Displaces = removed };
            }

            if (result?.Status == PoolStatus.Done)
            {
                var intent = world.Data.Announce(typed, meant, listedAt);
                result = await world.Room.WatchAsync(command, result.Plan, SendAsync(command, backup));
                intent.End(world.Now, isKnown: result is not null);
            }

            if (isOwed && run == 0) world.Promises.Claim(typed, result, listedAt);
        }
    }

    private async Task<PoolResult?> SendAsync(PoolWire command, StoreFigures? backup = null)
    {
        world.Promises.Sending(command);
        // Copying data takes long, but few steps.
        if (command.SpaceId != Guid.Empty && Random.Chance(_faults / 3))
            world.Process.After(Random.Between(0, 2.0), () => world.Faults.Strike(Random.Pick(world.Machines)));
        var result = await (command.Action is PoolAction.BeginRestore or PoolAction.BeginReplace
            ? _client.RestoreAsync(command, backup)
            : _client.SendAsync(command));
        if (result?.Status != PoolStatus.Done) return result;
        world.Promises.Done(command, result);
        world.Revisions.Done(command);
        return result;
    }
}
