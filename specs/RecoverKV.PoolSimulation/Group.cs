using RecoverKV.Client.Contracts;
using RecoverKV.Client.Spaces;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.PoolSimulation;

/// <summary>The directory of a replica.</summary>
internal sealed class Replica(Guid id, string name)
{
    public Guid Id => id;

    public string Name => name;

    public bool IsRunning { get; set; }

    /// <summary>Null until it has got the state.</summary>
    public StoreFigures? Data { get; set; }

    public long Bytes => Data?.Keys * Group.BytesPerKey ?? 0;

    public long Journal { get; set; } = 100_000;

    public long DiskBytes => Bytes + Journal;

    /// <summary>The part of the state that it has received.</summary>
    public double Received { get; set; }

    public (long Epoch, string[] Members) View { get; set; } = (0, []);
}

/// <summary>The model of one store: its replicas serve, take writes and change their members while a majority of them
/// runs with data.</summary>
internal sealed class Group(World world, Guid id, string name, StoreFigures start, string[] members)
{
    public const long BytesPerKey = 1000;

    private readonly List<(string Node, string? Replaces)> _learners = [];
    private long _epoch = 1;

    public Guid Id => id;

    public string Name => name;

    public Guid Cluster { get; } = world.Random.Guid();

    public double CreatedAt { get; } = world.Now;

    /// <summary>An earlier store of its name that it does not start above, even if nothing records it.</summary>
    public Group? Repeats { get; } = world.Groups.Values.FirstOrDefault(other => other.Name == name
        && other.HasClients && (other.Data.Revision >= start.Revision || other.Data.Uid >= start.Uid));

    /// <summary>Whether a client has written to it.</summary>
    public bool HasClients { get; private set; }

    /// <summary>The store whose replica it was made from, and what that replica had.</summary>
    public (Group Group, StoreFigures Data)? Origin { get; init; }

    public StoreFigures Data { get; private set; } = start;

    public string[] Members { get; private set; } = members;

    public string[] InSync { get; private set; } = [];

    public string? Leader { get; set; }

    public bool HasServed { get; private set; }

    public bool IsServing { get; private set; }

    /// <summary>Whether a disk has failed, or has run short of space.</summary>
    public bool HasLostReplica { get; set; }

    public bool CouldServe =>
        2 * Members.Count(node => world[node].IsReachable && On(node)?.Data is not null) > Members.Length;

    public ClusterView View =>
        new(0, _epoch, Leader, [.. Members.Select(node => world[node].Address(InSync.Contains(node)))], 1, 1)
        {
            Learners = [.. _learners.Select(one => world[one.Node].Address(false) with { Replaces = one.Replaces })],
        };

    private bool IsFull => world.IsCramped && Array.Exists(InSync, node => world[node].Room.IsShort);

    public Replica? On(string node) => world[node].Replicas.GetValueOrDefault(id);

    public void Tick()
    {
        InSync = Array.FindAll(Members, node => Runs(node) && On(node)!.Data is not null);
        if (2 * InSync.Length <= Members.Length) InSync = [];
        // An election takes a tick.
        Leader = InSync.Contains(Leader) ? Leader : Leader is null && InSync.Length > 0 ? InSync[0] : null;
        IsServing = false;
        if (Leader is null) return;
        var catalogue = world[Leader].Node!.Catalogue.Current;
        if (catalogue.ById.GetValueOrDefault(id) is not { } space || !catalogue.IsCurrent(space)) return;
        HasServed |= IsServing = space.Phase == SpacePhase.Open;
        if (IsServing && world.Random.Chance(0.3))
            (HasClients, Data) = (true, new(Data.Uid + 2, Data.Revision + 1, Data.Keys + (IsFull ? 0 : 1)));
        if (IsServing && world.Random.Chance(0.5)) world.Archive(name, Cluster, Data);
        if (!world[Leader].IsCutOff) CatchUp();
        var isSettled = _learners.Count == 0 && Members.Length == space.Nodes.Length
            && Array.TrueForAll(Members, node => space.Nodes.Contains(node));
        if (!isSettled && space.Founders() is [] && Reconciler.NextChange(catalogue, space, View) is { } change)
            Apply(change);
        foreach (var node in InSync) (On(node)!.Data, On(node)!.View) = (Data, (_epoch, Members));
    }

    public ReplicaReport Report(string node) => On(node) is { Data: { } data, IsRunning: true } replica
        ? new ReplicaReport(id)
        {
            Cluster = Cluster,
            Epoch = replica.View.Epoch,
            IsServing = Leader is not null && InSync.Contains(node),
            Leads = Leader == node,
            Members = replica.View.Members,
            InSync = InSync,
            Learners = _learners.Count,
            UsedBytes = replica.Bytes,
            FileBytes = replica.Bytes,
            ClaimedBytes = replica.Bytes,
            DiskBytes = replica.DiskBytes,
            Keys = data.Keys,
            Revision = data.Revision,
            Uid = data.Uid,
        }
        : new ReplicaReport(id);

    public override string ToString() => $"{name} {Cluster}";

    private bool Runs(string node) => On(node) is { IsRunning: true } && (!world[node].IsCutOff || Members is [_]);

    private void CatchUp()
    {
        if (InSync.Length == Members.Length && _learners.Count == 0) return;
        foreach (var node in Members.Concat(_learners.Select(learner => learner.Node)).Except(InSync).ToList())
        {
            if (On(node) is not { IsRunning: true } replica || world[node].IsCutOff) continue;
            replica.Received += World.TickSeconds / World.CopySeconds(Data);
            if (replica.Received < 1) continue;
            InSync = [.. InSync, node];
            if (Members.Contains(node)) continue;
            var learner = _learners.Find(one => one.Node == node);
            _learners.Remove(learner);
            SetMembers([.. Members.Where(member => member != learner.Replaces), node]);
        }
    }

    private void Apply(MembershipRequest change)
    {
        if (change.Action != MembershipAction.Remove)
            _learners.Add((change.Node, change.Action == MembershipAction.Replace ? change.Replaces : null));
        else if (_learners.RemoveAll(learner => learner.Node == change.Node) == 0
            && 2 * Members.Count(node => node != change.Node && InSync.Contains(node)) > Members.Length - 1)
            SetMembers([.. Members.Where(node => node != change.Node)]);
    }

    private void SetMembers(string[] nodes)
    {
        (Members, _epoch) = (nodes, _epoch + 1);
        world.Trace($"{this} has the members {string.Join(", ", nodes)}");
    }
}
