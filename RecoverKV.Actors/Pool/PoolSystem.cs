using System.Reflection;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Cluster;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Network;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using Member = RecoverKV.Actors.Configuration.Member;
using ClusterMember = Akka.Cluster.Member;

namespace RecoverKV.Actors.Pool;

/// <summary>
/// One incarnation of this node in Akka.Cluster. A member that has been downed cannot join again, and two clusters
/// cannot merge, so the node then replaces this actor system by a new one. No replica lives in it.
/// </summary>
internal sealed class PoolSystem : IAsyncDisposable
{
    private const string Name = "recoverkv-pool";

    // What a node says about itself travels as its roles.
    private const string NodeRole = "node:", ZoneRole = "zone:", VersionRole = "version:", SpareRole = "spare";
    private const int MaxRoleLength = 64;

    private static readonly TimeSpan ShutdownLimit = TimeSpan.FromSeconds(5);

    private static readonly string Release = typeof(PoolSystem).Assembly
        .GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion.Split('+')[0];

    private readonly ActorSystem _system;

    private PoolSystem(ListenerContext context, NodeLogger log, bool isSpare)
    {
        var settings = context.Settings;
        List<string> roles = [NodeRole + settings.Self.Node, ZoneRole + settings.Pool.Zone, VersionRole + Release];
        if (isSpare) roles.Add(SpareRole);
        IsSpare = isSpare;
        var bootstrap = BootstrapSetup.Create().WithConfig(AkkaConfig.OfPool(settings, roles));
        _system = log.CreateSystem(Name, ActorSystemSetup.Create(bootstrap, context, log));
        Cluster = Cluster.Get(_system);
    }

    public Cluster Cluster { get; }

    /// <summary>Whether this incarnation offers the node as a spare.</summary>
    public bool IsSpare { get; }

    /// <summary>Whether it has been admitted to a pool.</summary>
    public bool HasJoined => Cluster.State.Members.Any(member => member.UniqueAddress == Cluster.SelfUniqueAddress);

    /// <summary>Whether it has been downed or removed, which is final.</summary>
    public bool HasEnded => Cluster.IsTerminated || Cluster.State.Members.Any(
        member => member.UniqueAddress == Cluster.SelfUniqueAddress && !IsCurrent(member));

    /// <summary>The members of its pool.</summary>
    public IReadOnlyList<PoolMember> Members
    {
        get
        {
            var state = Cluster.State;
            return
            [
                .. state.Members.Where(IsCurrent).Select(member => new PoolMember(
                    RoleOf(member, NodeRole), EndpointOf(member.Address), RoleOf(member, ZoneRole),
                    RoleOf(member, VersionRole), !state.Unreachable.Contains(member), member.HasRole(SpareRole))),
            ];
        }
    }

    /// <summary>Starts one. Akka blocks a thread meanwhile, which must not be one that the replica needs.</summary>
    public static Task<PoolSystem> StartAsync(ListenerContext context, NodeLogger log, bool isSpare) =>
        Task.Factory.StartNew(
            () => new PoolSystem(context, log, isSpare), CancellationToken.None,
            TaskCreationOptions.LongRunning | TaskCreationOptions.RunContinuationsAsynchronously,
            TaskScheduler.Default);

    /// <summary>Joins the pool of a node, or founds one if that is this node.</summary>
    public void Join(Member node) => Cluster.Join(Cluster.SelfAddress.WithHost(node.Host).WithPort(node.Port));

    /// <summary>Whether the node is in this pool and answers this node's own heartbeats, whatever others report.
    /// </summary>
    public bool Hears(Member node) => Find(node.Endpoint) is { } member
        && Cluster.FailureDetector.IsAvailable(member.Address);

    public void Down(PoolMember node)
    {
        if (Find(node.Address) is { } member) Cluster.Down(member.Address);
    }

    public async ValueTask DisposeAsync() =>
        await _system.Terminate().WaitAsync(ShutdownLimit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private ClusterMember? Find(string endpoint) => Cluster.State.Members.FirstOrDefault(
        member => IsCurrent(member) && EndpointOf(member.Address).Equals(endpoint, StringComparison.OrdinalIgnoreCase));

    private static bool IsCurrent(ClusterMember member) =>
        member.Status is MemberStatus.Joining or MemberStatus.WeaklyUp or MemberStatus.Up;

    private static string EndpointOf(Address address) => $"{address.Host}:{address.Port}";

    private static string RoleOf(ClusterMember member, string prefix) => Printable.Excerpt(
        member.Roles.FirstOrDefault(role => role.StartsWith(prefix, StringComparison.Ordinal))?[prefix.Length..] ?? "",
        MaxRoleLength);
}
