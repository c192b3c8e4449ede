using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Network;
using RecoverKV.Client;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Spaces;
using RecoverKV.Server.Spaces.Control;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Links;

namespace RecoverKV.PoolSimulation;

/// <summary>One run of a node's process, with the product's controller, commands and catalogue.</summary>
internal sealed class SimulatedNode : IPoolNode
{
    private readonly World _world;
    private readonly Machine _machine;

    public SimulatedNode(World world, Machine machine)
    {
        (_world, _machine, Process) = (world, machine, new VirtualProcess(world.Loop));
        world.Disturb($"{Self} starts");
        (Root, Catalogue) = (new RootAccess(world, machine, Process), new LocalCatalogue(Settings, Log, machine));
        Catalogue.Load(Root.Cluster);
        (Exchange, Replicas) = (new CatalogueExchange(this), new NodeReplicas(world, machine, this));
        Controller = new PoolController(this, Log);
        var rescue = new SpaceRescue(this, Controller, Log);
        Controller.FoundOrphans += rescue.AdoptComplete;
        Commands = new PoolCommands(this, Controller, rescue, new FrontErrors(Log));
        Removals = new RemovalGuard(this, Controller);
        Process.Start(Replicas.RunAsync);
    }

    public VirtualProcess Process { get; }

    public PoolController Controller { get; }

    public PoolCommands Commands { get; }

    public RemovalGuard Removals { get; }

    public NodeReplicas Replicas { get; }

    public NodeSettings Settings => _machine.Settings;

    public string Self => _machine.Name;

    public TimeProvider Time => Process.Time;

    public Task Loaded => Task.CompletedTask;

    public LocalCatalogue Catalogue { get; }

    public CatalogueExchange Exchange { get; }

    public IPoolRoot Root { get; }

    public bool HasReplicas => _machine.Replicas.Values.Any(replica => replica.IsRunning);

    public Action<Member>? Announced { get; set; }

    public Guid NewId() => _world.Random.Guid();

    public Task StartAsync(Func<Task> work) => Process.RunAsync(work).Unwrap();

    public Task<T> StartAsync<T>(Func<Task<T>> work) => Process.RunAsync(work).Unwrap();

    public Task<NodeResponse> CallAsync(string node, NodeCall call, CancellationToken stop) =>
        CallAsync(Catalogue.Find(node), call, TimeSpan.FromSeconds(3), stop);

    public Task<NodeResponse> CallAsync(Member? node, NodeCall call, TimeSpan timeout, CancellationToken stop)
    {
        var (done, end) = (new TaskCompletionSource<NodeResponse>(), _world.Now + timeout.TotalSeconds);
        var peer = node is null ? null : _world[node.Node.Name].Node;
        Process.After(peer is null ? _world.Latency() : 2, Watch);
        peer?.Process.Start(async () =>
        {
            await peer.Process.DelayAsync(_world.Latency());
            var response = Reaches(peer) ? await peer.Replicas.ServeAsync(call) : Failure();
            _world.Step(peer._machine);
            Process.After(
                Reaches(peer) ? _world.Latency() : 2, () => done.TrySetResult(Reaches(peer) ? response : Failure()));
        });
        return done.Task;

        void Watch()
        {
            if (done.Task.IsCompleted) return;
            if (Reaches(peer) && _world.Now < end) Process.After(1, Watch);
            else done.SetResult(Failure());
        }

        NodeResponse Failure() => new($"cannot reach {node}", SpaceError.Unavailable);
    }

    public Task<NodeIdentity?> ProbeAsync(ContactPoint at) => Process.RunAsync(
        () => _world.Machines.First(other => other.Settings.Self.Port == at.Port).Node is { } peer && Reaches(peer)
            ? NodeIdentity.Of(peer.Settings.Self, peer.Root.View)
            : null,
        _world.Latency());

    public Task<Dictionary<Guid, StoreFigures>> ListArchiveAsync(string name, CancellationToken stop) =>
        Process.RunAsync(() => _world.Archived(name).ToDictionary(), _world.Latency());

    private bool Reaches(SimulatedNode? peer) =>
        peer == this || peer is { Process.IsAlive: true, _machine.IsCutOff: false } && !_machine.IsCutOff;

    private void Log(LoggedEvent entry) => _world.Logged(Self, entry);
}
