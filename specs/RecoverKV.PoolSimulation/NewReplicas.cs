using System.Text.Json;
using RecoverKV.Client;
using RecoverKV.Client.Spaces;
using RecoverKV.Server.Archive.Restoring;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.PoolSimulation;

/// <summary>The model of the work on a node's files that makes a new space.</summary>
internal sealed class NewReplicas(World world, Machine machine, SimulatedNode node)
{
    private readonly Dictionary<Guid, StoreFigures> _uploads = [];

    public async Task ReceiveAsync(NodeCall.Upload upload)
    {
        await RecordAsync(upload.Space);
        if (upload.Data.Length > 0) _uploads[upload.Space] = JsonSerializer.Deserialize<StoreFigures>(upload.Data)!;
    }

    public async Task<NodeResponse> InspectAsync(NodeCall.Inspect call)
    {
        do
        {
            if (node.Catalogue.Current.IsCurrent(call.Space)) throw Failure("it still runs its replica");
            await node.Process.DelayAsync(0.2);
        }
        while (machine.Replicas.GetValueOrDefault(call.Space.Id) is { IsRunning: true });

        if (machine.Replicas.GetValueOrDefault(call.Space.Id) is not { Data: { } data, View: var (epoch, members) })
            return new NodeResponse();
        var files = machine.Replicas[call.Space.Id].DiskBytes;
        node.Replicas.MakeRoom(files);
        await CopyAsync(call.Space.Id, files, 0.1);
        var newest = call.View is null ? members : JsonSerializer.Deserialize<string[]>(call.View)!;
        return new NodeResponse
        {
            Remains = new Remains(
                epoch, JsonSerializer.SerializeToUtf8Bytes(members), members.Length, data.Uid,
                newest.Contains(node.Self), data.Keys * Group.BytesPerKey, data.Revision, data.Keys)
            {
                FileBytes = data.Keys * Group.BytesPerKey,
            },
        };
    }

    public async Task<NodeResponse> PrepareAsync(NodeCall.Prepare call)
    {
        var space = await RecordAsync(call.Space);
        if (space.Phase == SpacePhase.Open) return new NodeResponse();
        if (space.Phase == SpacePhase.Restoring) await RestoreAsync(space, call);
        var bytes = world.Groups.GetValueOrDefault(space.Id)?.Data.Keys * Group.BytesPerKey ?? 0;
        for (var formation = new Formation(node.Time, bytes); ; await node.Process.DelayAsync(0.25))
        {
            space = await RecordAsync(space.Id);
            var group = world.Groups.GetValueOrDefault(space.Id);
            var replicas = space.Nodes
                .Where(other => world[other].IsReachable && group?.On(other) is { IsRunning: true })
                .Select(other => new Formation.Replica(
                    other, group!.Report(other).IsServing, group.On(other)!.Received));
            if (formation.IsComplete(space, [.. replicas]))
                return new NodeResponse { Replica = group!.Report(node.Self) };
        }
    }

    private SpaceException Failure(string cause) => new(SpaceError.Unavailable, $"{node.Self}: {cause}");

    private async Task<SpaceRecord> RecordAsync(Guid id)
    {
        for (var i = 0; i < 15 && !node.Catalogue.Current.ById.ContainsKey(id); i++) await node.Process.DelayAsync(1);
        return node.Catalogue.Current.ById.GetValueOrDefault(id) is { Phase: not SpacePhase.Deleted } space
            ? space
            : throw Failure("the space has been deleted");
    }

    private async Task CopyAsync(Guid space, long bytes, double seconds)
    {
        if (bytes > machine.Room.Free) throw new SpaceException(SpaceError.NoCapacity, "the disk is full");
        machine.Room.Scratch[space] = bytes;
        await node.Process.DelayAsync(seconds);
        machine.Room.Scratch.Remove(space);
    }

    private async Task RestoreAsync(SpaceRecord space, NodeCall.Prepare call)
    {
        if (machine.Replicas.ContainsKey(space.Id)) return;
        var source = call.Source is null ? null : world.Groups.GetValueOrDefault(call.Source.Space.Id);
        var data = source?.On(node.Self)?.Data ?? _uploads.GetValueOrDefault(space.Id)
            ?? throw Failure("the data is missing or damaged");
        var (bytes, files) = (data.Keys * Group.BytesPerKey, source?.On(node.Self)?.DiskBytes ?? 0);
        if (bytes > call.Memory) throw new SpaceException(SpaceError.NoCapacity, "the data needs more memory");
        node.Replicas.MakeRoom(Math.Max(2 * bytes, world.EvictsEarly ? 2 * files : files));
        await CopyAsync(space.Id, Math.Max(2 * bytes, files), World.CopySeconds(data));
        if (world.Groups.ContainsKey(space.Id)) return;
        world.Room.Loading(machine, space, bytes);
        var bump = call.Reached is null
            ? call.Bump
            : new RevisionBump().Above(data, [call.Reached], node.Time.GetUtcNow());
        var start = data with { Uid = data.Uid + bump, Revision = data.Revision + bump };
        world.Add(new Group(world, space.Id, space.Name, start, [node.Self])
        {
            Origin = source is null ? null : (source, data),
        });
    }
}
