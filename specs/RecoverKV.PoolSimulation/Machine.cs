using RecoverKV.Actors.Configuration;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.PoolSimulation;

/// <summary>A machine with its disk, which outlives its node's process.</summary>
internal sealed class Machine(World world, NodeSettings settings) : ICatalogueFiles
{
    private readonly List<LocalCatalogue.Copy> _former = [];
    private LocalCatalogue.Copy? _catalogue;

    public NodeSettings Settings => settings;

    public string Name => settings.Self.Node.Name;

    public bool IsSpare => settings.Pool.IsSpare;

    /// <summary>Null while it is down.</summary>
    public SimulatedNode? Node { get; private set; }

    public bool IsCutOff { get; set; }

    public bool IsReachable => Node is not null && !IsCutOff;

    /// <summary>When gossip last heard of it.</summary>
    public double SeenAt { get; set; }

    /// <summary>Whether its capacity is below its reservations. That says nothing about their real use.</summary>
    public bool IsOvercommitted { get; set; }

    public Dictionary<Guid, Replica> Replicas { get; } = [];

    public Resources Room => field ??= new Resources(this);

    public IEnumerable<SpaceRecord> Directories =>
        Replicas.Values.Select(replica => new SpaceRecord(replica.Id, replica.Name, SpacePhase.Open, 0, []));

    public bool Exist => _catalogue is not null || _former.Count > 0;

    public NodeAddress Address(bool inSync) => new(Name, settings.Self.Host, settings.Self.Port, inSync);

    public void Start() => Node ??= new SimulatedNode(world, this);

    public void Kill()
    {
        world.Disturb($"{Name} is killed");
        Node?.Process.Kill();
        Node = null;
        Room.Scratch.Clear();
        foreach (var replica in Replicas.Values) replica.IsRunning = false;
    }

    public void Wipe()
    {
        Kill();
        world.Trace($"{Name} loses its disk");
        foreach (var group in world.Groups.Values.Where(group => Replicas.ContainsKey(group.Id)))
            group.HasLostReplica = true;
        Replicas.Clear();
        _former.Clear();
        _catalogue = null;
    }

    public LocalCatalogue.Copy? Read() => _catalogue;

    public IEnumerable<LocalCatalogue.Copy> ReadFormer() => _former;

    public bool TryWrite(LocalCatalogue.Copy copy)
    {
        _catalogue = copy;
        world.Step(this);
        return true;
    }

    public bool TryAppend(CatalogueDelta change) =>
        TryWrite(_catalogue! with { Catalogue = _catalogue.Catalogue.With(change) });

    public void Quarantine(Guid cluster)
    {
        _former.RemoveAll(copy => copy.Cluster == cluster);
        if (_catalogue is not null) _former.Insert(0, _catalogue);
        _catalogue = null;
    }

    public async Task RunAsync(Action work)
    {
        await Node!.Process.DelayAsync(world.Latency());
        work();
    }
}
