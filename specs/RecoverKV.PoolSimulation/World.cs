using System.Collections.Concurrent;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;
using RecoverKV.Client.Spaces;
using RecoverKV.Server.Spaces.Planning;
using RecoverKV.Simulation;

namespace RecoverKV.PoolSimulation;

/// <summary>A pool and all that happens to it, made from one seed.</summary>
internal sealed class World
{
    public const double TickSeconds = 0.5, KeepSeconds = 120;

    private static readonly ConcurrentDictionary<string, NodeSettings> Settings = [];

    private readonly Dictionary<string, Dictionary<Guid, StoreFigures>> _archive = [];
    private readonly TextWriter? _trace;

    public World(ulong seed, TextWriter? trace = null)
    {
        (Random, _trace, Process) = (new Prng(seed), trace, new VirtualProcess(Loop));
        var (members, spares, replaces) = (Random.OneOf(1, 3, 3, 3), Random.Between(0, 2), Random.OneOf("off", "20s"));
        HasArchive = Random.Chance(0.6);
        var list = string.Join(',', Enumerable.Range(1, members).Select(i => $"\"n{i}@127.0.0.1:{1000 + i}\""));
        Machines =
        [
            .. Enumerable.Range(1, members + spares).Select(i => new Machine(this, Settings.GetOrAdd(
                $$"""
                recoverkv {
                  node = n{{i}}, address = "127.0.0.1:{{1000 + i}}", members = [{{list}}], spare = {{i > members}}
                  data = simulated, secret = "that of a simulated pool", zone = z{{i % 3}}
                  auto-replace-after = {{replaces}}, keep-deleted = {{KeepSeconds}}s
                  archive { url = "{{(HasArchive ? "/simulated" : "")}}", encryption = off }
                }
                """, NodeSettings.FromText))),
        ];
        (Members, Root, Faults) = (Machines[..members], new RootSpace(this, new StoreFigures(0, 1)), new(this));
        (Data, Service, Promises, Revisions) = (new(this), new(this), new(this), new(this));
        (Room, IsCramped) = (new RoomProperty(this), seed % 2 == 0);
        Trace($"{members} members, {spares} spares, archive {HasArchive}, auto-replace-after {replaces}");
    }

    public EventLoop Loop { get; } = new();

    public VirtualProcess Process { get; }

    public Prng Random { get; }

    public bool HasArchive { get; }

    /// <summary>Whether the random operator has small machines and large spaces.</summary>
    public bool IsCramped { get; }

    /// <summary>An injected bug, which is the rule of 0.5.0: the oldest kept data gives way until a wide margin and two
    /// copies of a source fit, and no plan knows of it.</summary>
    public bool EvictsEarly { get; init; }

    public RoomProperty Room { get; }

    public Machine[] Machines { get; }

    public Machine[] Members { get; set; }

    public RootSpace Root { get; set; }

    /// <summary>Every store that there has been, by the id of its record.</summary>
    public Dictionary<Guid, Group> Groups { get; } = [];

    public PoolFaults Faults { get; }

    public DataProperty Data { get; }

    public ServiceProperty Service { get; }

    public PromiseProperty Promises { get; }

    public RevisionProperty Revisions { get; }

    /// <summary>The first violation of each property.</summary>
    public Dictionary<string, string> Violations { get; } = [];

    /// <summary>The situations that the run has reached.</summary>
    public HashSet<string> Marks { get; } = [];

    /// <summary>In seconds, like all times of the simulation.</summary>
    public double Now => Loop.Now.TotalSeconds;

    /// <summary>When a fault last began or ended.</summary>
    public double DisturbedAt { get; private set; }

    public Machine this[string name] => Machines[name[1] - '1'];

    public static double CopySeconds(StoreFigures data) => 0.3 + data.Keys * Group.BytesPerKey / 2e6;

    /// <param name="script">Takes the place of the random operator and faults.</param>
    public World Run(Func<Task>? script = null)
    {
        foreach (var machine in Machines) machine.Start();
        Process.After(0, Tick);
        try
        {
            Loop.RunUntil(Process.RunAsync(script ?? new PoolOperator(this).RunAsync).Unwrap());
        }
        catch (Exception e)
        {
            Violate("no exception", $"{e}");
        }

        return this;
    }

    public double Latency() => Random.Between(0.001, Random.Chance(0.01) ? 0.5 : 0.01);

    public void Step(Machine machine) => Faults.Step(machine);

    public void Trace(string text) => _trace?.WriteLine($"{Now,8:F3} {text}");

    public void Disturb(string text)
    {
        DisturbedAt = Now;
        Trace(text);
    }

    public void Violate(string property, string text)
    {
        if (Violations.TryAdd(property, text)) Trace($"VIOLATION: {property}: {text}");
    }

    /// <summary>The store with a cluster id, or with the id of a record.</summary>
    public Group? Find(Guid? store) =>
        Groups.Values.FirstOrDefault(group => group.Cluster == store || group.Id == store);

    public void Add(Group group)
    {
        Groups.Add(group.Id, group);
        Trace($"{group} (record {group.Id}) begins at {group.Data}");
        foreach (var node in group.Members)
        {
            this[node].Replicas.TryAdd(group.Id, new Replica(group.Id, group.Name));
            (group.On(node)!.Data, group.On(node)!.View) = (group.Data, (1, group.Members));
        }
    }

    public Dictionary<Guid, StoreFigures> Archived(string name) =>
        _archive.GetValueOrDefault(name) ?? (_archive[name] = []);

    public void Archive(string name, Guid cluster, StoreFigures end)
    {
        if (HasArchive) Archived(name)[cluster] = end;
    }

    public void Committed(SpaceRecord? old, SpaceRecord space)
    {
        Trace($"commit {space.Version}: {space.Directory} {space.Phase} {space.Kept?.State}");
        Data.Committed(old, space);
        Promises.Committed(old, space);
        Room.Committed(old, space);
    }

    public void Logged(string node, LoggedEvent entry)
    {
        // These are limited by the real clock, and would make traces differ.
        if (entry.Type != LogEvents.CatalogueFailed) Trace($"{node} logs: {entry.Message}");
        if (entry.Exception is { } bug) Violate("no exception", $"{bug}");
    }

    private void Tick()
    {
        foreach (var machine in Machines)
        {
            if (machine.IsReachable) machine.SeenAt = Now;
            else if (machine.IsSpare && Now - machine.SeenAt > 20) Promises.Left(machine.Name);
        }

        Root.Tick();
        foreach (var group in Groups.Values) group.Tick();
        Service.Tick();
        Process.After(TickSeconds, Tick);
    }
}
