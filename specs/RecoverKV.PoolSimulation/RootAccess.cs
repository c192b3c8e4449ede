using RecoverKV.Actors.Configuration;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Spaces.Hosting;

namespace RecoverKV.PoolSimulation;

/// <summary>A node's way to the <see cref="RootSpace"/>. A write can take effect although it fails.</summary>
internal sealed class RootAccess(World world, Machine machine, VirtualProcess process) : IPoolRoot
{
    private static readonly ClusterView None = new(0, 0, null, [], 1, 1);

    public Guid Cluster => machine.IsSpare ? Guid.Empty : world.Root.Cluster;

    public ClusterView? View => machine.IsSpare ? None : world.Root.View;

    public IReadOnlyList<PoolMember> Gossip =>
    [
        .. world.Machines.Where(other => world.Now - other.SeenAt < 20).Select(other =>
            new PoolMember(other.Name, other.Settings.Self.Endpoint, "", "", other.IsReachable, other.IsSpare)),
    ];

    public Guid? Joined => world.Root.Cluster;

    public bool IsAuthEnabled => false;

    public Task<NodeStatus?> StatusAsync() => Task.FromResult<NodeStatus?>(new NodeStatus(
        0, machine.Name, "", 0, 0, NodeMode.Alive, 1, world.Root.Leader == machine,
        machine.IsCutOff ? null : world.Root.Leader?.Name, 0, 0, 0, 0, Cluster: Cluster));

    public Task<PoolResult?> AuthorizeAsync(Principal principal, string origin) => Task.FromResult<PoolResult?>(null);

    public void Audit(Principal principal, string action) => world.Trace($"{machine.Name} audits: {action}");

    public async Task<ReadOnlyMemory<byte>?> ReadAsync(Key key)
    {
        await TravelAsync();
        return world.Root.Keys.GetValueOrDefault(key)?.Value;
    }

    public async Task<List<StoredKey>> ReadAllAsync(Key prefix, CancellationToken stop)
    {
        await TravelAsync();
        return [.. world.Root.Keys.Values.Where(key => key.Key.Bytes.Span.StartsWith(prefix.Bytes.Span))];
    }

    public async Task<long?> TryWriteAsync(Key guard, long revision, List<StoredKey> keys, CancellationToken stop)
    {
        await TravelAsync();
        var written = world.Root.TryWrite(guard, revision, keys);
        await TravelAsync();
        return written;
    }

    private async Task TravelAsync()
    {
        world.Step(machine);
        await process.DelayAsync(world.Latency());
        if (machine.IsCutOff || !world.Root.IsAvailable) throw new NotDoneException("the default space has no quorum");
    }
}
