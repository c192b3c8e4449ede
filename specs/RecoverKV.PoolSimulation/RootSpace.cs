using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Spaces;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.PoolSimulation;

/// <summary>The model of a default space: keys that are available while a majority of its members is.</summary>
internal sealed class RootSpace(World world, StoreFigures start)
{
    public Guid Cluster { get; } = world.Random.Guid();

    public double CreatedAt { get; } = world.Now;

    public StoreFigures Data { get; private set; } = start;

    public ClusterView View { get => field ??= NewView(); private set; }

    public Machine? Leader { get; private set; }

    public Dictionary<Key, StoredKey> Keys { get; } = [];

    /// <summary>The records in its keys.</summary>
    public Dictionary<Guid, SpaceRecord> Records { get; } = [];

    public bool IsAvailable => Leader is { IsReachable: true } && HasQuorum;

    private bool HasQuorum => 2 * world.Members.Count(member => member.IsReachable) > world.Members.Length;

    public void Tick()
    {
        if (!IsAvailable && HasQuorum && world.Random.Chance(0.5)) Elect();
    }

    public void Elect()
    {
        Leader = HasQuorum ? world.Random.Pick([.. world.Members.Where(member => member.IsReachable)]) : null;
        View = NewView();
        world.Disturb($"{Leader?.Name ?? "no node"} is the controller");
    }

    public long? TryWrite(Key guard, long revision, List<StoredKey> keys)
    {
        if ((Keys.GetValueOrDefault(guard)?.Revision ?? 0) != revision) return null;
        world.Archive(SpaceName.Default, Cluster, Data = new(Data.Uid + 1, Data.Revision + 1));
        var isRepair = revision == 0 && (keys.Find(key => key.Key == guard) is not { } head
            || NodeJson.Decode<CatalogueDelta>(head.Value.Span).Version > Catalogue.RepairGap);
        foreach (var key in keys)
        {
            Keys[key.Key] = key with { Revision = Data.Revision };
            if (key.Key == guard || NodeJson.Decode<CatalogueRecord>(key.Value.Span) is not SpaceRecord space) continue;
            if (!isRepair) world.Committed(Records.GetValueOrDefault(space.Id), space);
            Records[space.Id] = space;
        }

        return Data.Revision;
    }

    private ClusterView NewView() =>
        new(0, 1, Leader?.Name, [.. world.Members.Select(member => member.Address(true))], 1, 1, Cluster);
}
