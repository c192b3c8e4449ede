using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Listener;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Network;
using RecoverKV.Actors.Pool;
using RecoverKV.Client.Contracts;
using RecoverKV.Specs.Network;

namespace RecoverKV.Specs.Pool;

/// <summary>Node a looks for its pool. The others answer probes, but no request to join.</summary>
public sealed class PoolMembershipSpec : IAsyncLifetime
{
    private readonly Neighbours _nodes = new("a", "b", "c");
    private readonly List<ActorSystem> _systems = [];
    private readonly List<SocketTransport> _transports = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_transports.Select(transport => transport.Shutdown()));
        await Task.WhenAll(_systems.Select(system => system.Terminate()));
    }

    private async Task<SocketTransport> ListenAsync(string node)
    {
        var context = _nodes.ListenerContext(node);
        context.Identity = () => new NodeIdentity(_nodes[node], Views.Cluster, NodeStanding.Member, IsInPool: true);
        _systems.Add(Neighbours.System(context));
        _transports.Add(_nodes.Transport(_systems[^1], node));
        (await _transports[^1].Listen()).Item2.SetResult(null!);
        return _transports[^1];
    }

    [Theory]
    [InlineData(false, "Founding a pool")]
    [InlineData(true, "Joining the pool through c@")]
    public async Task An_incarnation_that_one_pool_may_have_admitted_joins_no_other(bool findsAnother, string expected)
    {
        var context = _nodes.ListenerContext("a");
        var config = ConfigurationFactory.ParseString("akka.actor.provider = local")
            .WithFallback(AkkaConfig.Of(context.Settings));
        _systems.Add(ActorSystem.Create(
            "a", ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(config), context)));
        var members = _nodes.Members.Select(node => new NodeAddress(node.Node.Name, node.Host, node.Port, true));
        var view = new ClusterView(0, 5, "b", [.. members], 1, 1, Views.Cluster);
        List<LoggedEvent> log = [];
        await using var membership =
            new PoolMembership(context, new Contacts(_systems[0], log.Add), NodeLogger.Default, log.Add);
        var sequencer = await ListenAsync("b");
        await membership.StepAsync(Views.At(0), view, default);
        var first = membership.System!.Cluster.SelfUniqueAddress;
        await membership.StepAsync(Views.At(1), view, default);
        Assert.Equal(first, membership.System.Cluster.SelfUniqueAddress);

        await sequencer.Shutdown();
        if (findsAnother) await ListenAsync("c");
        await membership.StepAsync(Views.At(2), view, default);

        Assert.StartsWith(expected, log[^1].Message);
        Assert.NotEqual(first, membership.System.Cluster.SelfUniqueAddress);
    }
}
