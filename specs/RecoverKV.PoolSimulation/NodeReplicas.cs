using System.Text.Json;
using RecoverKV.Client;
using RecoverKV.Client.Spaces;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.PoolSimulation;

/// <summary>The model of a node's replicas. The product's rules say which run, and which are deleted.</summary>
internal sealed class NodeReplicas(World world, Machine machine, SimulatedNode node)
{
    private const long GiB = 1L << 30;

    private readonly NewReplicas _new = new(world, machine, node);
    private readonly HashSet<Guid> _retiring = [];

    private Catalogue Catalogue => node.Catalogue.Current;

    public async Task RunAsync()
    {
        var (wakeup, announcing) = (new Wakeup(node.Time), Task.CompletedTask);
        node.Catalogue.Changed += wakeup.Signal;
        while (true)
        {
            await node.Exchange.FetchAsync(default);
            Follow();
            MakeRoom(0);
            if (announcing.IsCompleted) announcing = node.Exchange.AnnounceAsync(default);
            await wakeup.PauseAsync(TimeSpan.FromSeconds(2), default);
        }
    }

    /// <summary>What the node does before it writes so many bytes, and at each check of its disk.</summary>
    public void MakeRoom(long bytes)
    {
        var room = machine.Room;
        var (free, margin) = (room.Free - bytes, world.EvictsEarly ? Math.Max(room.Volume / 8, 32 << 20) : 0);
        if (free >= room.Needed + margin) return;
        free += Catalogue.Erased.Sum(space => room.FilesOf(space.Id));
        var shortfalls = Eviction.Goals(room.Needed, room.Reserve, room.Loaded).Select(goal => goal - free);
        var evicted = world.EvictsEarly ? Eviction.AtRisk(Dispensable(), SizeOf, room.Needed + margin - free)
            : node.Catalogue.IsUndoing(Runs, space => machine.Replicas.ContainsKey(space.Id)) ? []
            : Eviction.Choose([.. Dispensable()], SizeOf, shortfalls);
        if (evicted.Count > 0) world.Room.Evicting(machine, evicted, bytes);
        foreach (var space in evicted) Delete(space.Id, isShort: true);
    }

    public async Task<NodeResponse> ServeAsync(NodeCall call)
    {
        try
        {
            return await RespondAsync(call) ?? new NodeResponse();
        }
        catch (SpaceException e)
        {
            return new NodeResponse(e.Message, e.Reason);
        }
    }

    private bool Runs(Guid space) => machine.Replicas.GetValueOrDefault(space)?.IsRunning == true;

    private long SizeOf(SpaceRecord space) => machine.Replicas[space.Id].DiskBytes;

    private IEnumerable<SpaceRecord> Dispensable() =>
        node.Catalogue.Dispensable(machine.Directories.Where(space => !machine.Replicas[space.Id].IsRunning));

    private void Follow()
    {
        foreach (var space in Catalogue.Spaces.Values)
        {
            if (space.RunsOn(node.Self) && !space.IsRestoredOn(node.Self) && !machine.Replicas.ContainsKey(space.Id))
                machine.Replicas[space.Id] = new Replica(space.Id, space.Name);
        }

        foreach (var replica in machine.Replicas.Values)
        {
            var space = Catalogue.ById.GetValueOrDefault(replica.Id);
            replica.IsRunning = space is not null && Catalogue.IsCurrent(space);
            if (space is null || !Catalogue.Decides(space)) continue;
            if (!space.RunsOn(node.Self) && _retiring.Add(space.Id)) node.Process.Start(() => RetireAsync(space.Id));
            if (space.Founders() is [_, ..] founders && !world.Groups.ContainsKey(space.Id) && founders.All(
                other => world[other].IsReachable && world[other].Replicas.ContainsKey(space.Id)))
                world.Add(new Group(world, space.Id, space.Name, new StoreFigures(0, 1), founders));
        }

        foreach (var space in Dispensable().Where(space => space.Kept!.Until <= node.Time.GetUtcNow()).ToList())
            Delete(space.Id, isShort: false);
    }

    private async Task RetireAsync(Guid id)
    {
        if (await node.IsUnwantedAsync(node.Catalogue.RecordOf(id), default))
        {
            // The product also stops the replica, and asks again.
            machine.Replicas.GetValueOrDefault(id)?.IsRunning = false;
            if (await node.IsUnwantedAsync(node.Catalogue.RecordOf(id), default)) Delete(id, isShort: false);
        }

        _retiring.Remove(id);
    }

    private void Delete(Guid id, bool isShort)
    {
        if (machine.Replicas.Remove(id) && world.Groups.TryGetValue(id, out var group))
            world.Data.Deleted(group, node.Self, isShort);
    }

    private async Task<NodeResponse?> RespondAsync(NodeCall call)
    {
        switch (call)
        {
            case NodeCall.Sync sync:
                var report = Report(await node.Exchange.TakeAsync(sync));
                return node.Exchange.Respond(sync, report, () => machine.Directories, space => SizeOf(space));
            case NodeCall.Fetch fetch:
                return new NodeResponse { Delta = node.Catalogue.Own.After(fetch.Since) };
            case NodeCall.Announce announce:
                node.Announced?.Invoke(world[announce.Node.Split('@')[0]].Settings.Self);
                break;
            case NodeCall.ListNodes list when Led(list.Space) is { } group:
                return new NodeResponse { Nodes = [.. group.View.AllNodes.Select(member => member.Node)] };
            case NodeCall.HandOver(var space, var to) when Led(space) is { } group:
                group.Leader = to;
                break;
            case NodeCall.CompleteArchive complete when Led(complete.Space) is { } group:
                world.Archive(group.Name, group.Cluster, group.Data);
                break;
            case NodeCall.Inspect inspect:
                return await _new.InspectAsync(inspect);
            case NodeCall.Upload upload:
                await _new.ReceiveAsync(upload);
                break;
            case NodeCall.UploadEmpty(var space):
                await _new.ReceiveAsync(new(space, 0, JsonSerializer.SerializeToUtf8Bytes(new StoreFigures(0, 1))));
                break;
            case NodeCall.Prepare prepare:
                return await _new.PrepareAsync(prepare);
        }

        return null;
    }

    private Group? Led(Guid id) =>
        world.Groups.GetValueOrDefault(id) is { } group && group.Report(node.Self).Leads ? group : null;

    private NodeReport Report(bool follows)
    {
        var replicas = machine.Replicas.Values.Where(replica => follows && replica.IsRunning).Select(replica =>
            world.Groups.GetValueOrDefault(replica.Id)?.Report(node.Self) ?? new ReplicaReport(replica.Id));
        string[] members = [.. world.Members.Select(member => member.Name)];
        var (room, surplus) = (machine.Room, machine.Room.Free - machine.Room.Needed);
        return new NodeReport(Catalogue.Version, node.Settings.Pool.Zone, 40 * GiB, 0, [], [.. replicas])
        {
            Default = new ReplicaReport(Guid.Empty)
            {
                Uid = world.Root.Data.Uid,
                IsServing = !machine.IsSpare,
                Leads = world.Root.Leader == machine,
                Members = members,
            },
            IsForeign = !follows,
            DiskCapacity = machine.IsOvercommitted ? 0 : 400 * GiB,
            Free = new Headroom(
                Math.Max(0, room.FreeMemory), Math.Max(0, surplus + (world.IsCramped ? Dispensable().Sum(SizeOf) : 0)),
                world.EvictsEarly ? GiB : surplus, world.EvictsEarly ? GiB : room.Free - room.Reserve),
        };
    }
}
