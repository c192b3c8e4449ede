using Akka.Actor;
using Akka.Configuration;
using Akka.TestKit.Xunit2;
using Xunit.Abstractions;

namespace RecoverKV.MultiNode.Specs.Harness;

/// <summary>
/// The base of specs that run several nodes in one process. The TestKit's actor system plays the application; each node
/// has actor systems of its own. Whatever a spec starts through this class is stopped after it.
/// </summary>
/// <param name="config">The configuration of the application's actor system.</param>
/// <param name="output">Receives the log of that system.</param>
public abstract class MultiNodeSpec(Config? config = null, ITestOutputHelper? output = null)
    : TestKit(Defaults.WithFallback(config ?? Config.Empty), output: output), IAsyncLifetime
{
    /// <summary>Long timeouts and a quiet log, for the actor system of any application in a spec.</summary>
    protected static readonly Config Defaults = $"""
        akka.test.single-expect-default = {TestCluster.Timeout.TotalSeconds}s
        akka.actor.ask-timeout = {TestCluster.Timeout.TotalSeconds}s
        akka.remote.flush-wait-on-shutdown = 50ms
        akka.remote.shutdown-timeout = 500ms
        {MemoryLogger.Hocon("application")}
        """;

    private readonly Stack<Func<Task>> _cleanups = [];

    public virtual Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        while (_cleanups.TryPop(out var cleanup)) await cleanup();
    }

    /// <summary>Starts the nodes n1, n2... and waits until all are ALIVE.</summary>
    private protected async Task<TestCluster> StartClusterAsync(int count, string settings = "", bool? tls = null) =>
        StopAfterwards(await TestCluster.StartAsync(count, settings, tls));

    /// <summary>Starts a node that clients reach only through the returned relay.</summary>
    private protected async Task<Relay> StartNodeBehindRelayAsync()
    {
        var cluster = StopAfterwards(TestCluster.Of(["n1"], ""));
        var node = cluster.Nodes[0];
        var relay = StopAfterwards(new Relay(node.Port));
        await node.StartAsync($$"""recoverkv { members = ["n1@{{relay.Endpoint}}"], bind.port = {{node.Port}} }""");
        await cluster.WaitUntilHealedAsync();
        return relay;
    }

    /// <summary>Starts the actor system of a further application.</summary>
    protected ActorSystem StartSystem(Config config)
    {
        var system = ActorSystem.Create("app", config.WithFallback(Defaults));
        _cleanups.Push(system.Terminate);
        return system;
    }

    protected T StopAfterwards<T>(T resource) where T : IAsyncDisposable
    {
        _cleanups.Push(() => resource.DisposeAsync().AsTask());
        return resource;
    }
}
