using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using RecoverKV.Actors;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Replica;
using RecoverKV.Server.ActorApi;
using RecoverKV.Server.Store;

namespace RecoverKV.MultiNode.Specs.Harness;

/// <summary>A configured node of a <see cref="TestCluster"/>, running or not.</summary>
internal sealed class TestNode(string name, int port, string data, Config config)
{
    /// <summary>The settings with which a node serves the remote actor API, on a free port.</summary>
    public const string WithActorApi = "recoverkv.actors { enabled = on, port = 0 }";

    private RecoverKvNode? _running;
    private ActorEndpoint? _actorApi;
    private NodeStore? _store;

    public string Name => name;

    public string Host => "127.0.0.1";

    public int Port => port;

    /// <summary>The contact point for clients.</summary>
    public string Endpoint => $"{Host}:{port}";

    public string Data => data;

    public bool IsRunning => _running is not null;

    /// <summary>What it was last started from; a spec can tell a node that was started again by it.</summary>
    public RecoverKvNode? Run => _running;

    /// <summary>How its run ended, if it ended of its own accord.</summary>
    public string? EndedBy => _running is not { Completion.IsCompleted: true } ended
        ? null
        : ended.Completion.Exception?.GetBaseException().Message ?? "ended";

    public ActorSystem System => _running?.System ?? throw new InvalidOperationException($"{name} does not run");

    /// <summary>The address of its store actor, for <c>ActorSelection</c>.</summary>
    public string StorePath => ActorApi.StorePath;

    public ActorEndpoint ActorApi =>
        _actorApi ?? throw new InvalidOperationException($"{name} does not serve the actor API");

    public async Task StartAsync(Config? extra = null)
    {
        Assert.False(IsRunning, $"{name} runs already");
        _running = await RecoverKvNode.StartAsync(extra is null ? config : extra.WithFallback(config));
        if (!_running.Settings.ActorApi.Enabled) return;
        (_store = new NodeStore(_running.Settings)).Attach(_running);
        _actorApi = await ActorEndpoint.StartAsync(_store, MemoryLogger.Writer(Log));
    }

    /// <summary>Ends it without a word to the others.</summary>
    public async Task CrashAsync()
    {
        if (_running is not { } running) return;
        _running = null;
        await running.DisposeAsync();
        await StopActorApiAsync();
        // What it failed with is of no interest any more, but must have been looked at.
        _ = running.Completion.Exception;
    }

    /// <summary>It leaves in good order (R8).</summary>
    public async Task LeaveAsync()
    {
        var running = _running!;
        _running = null;
        await running.LeaveAsync();
        await StopActorApiAsync();
    }

    private async Task StopActorApiAsync()
    {
        if (Interlocked.Exchange(ref _actorApi, null) is not { } endpoint) return;
        await endpoint.DisposeAsync();
        await _store!.DisposeAsync();
    }

    /// <summary>How many uids it has asked its peers for since its replica started (R6).</summary>
    public async Task<long> FetchedUidsAsync()
    {
        var answer = await System.ActorSelection(ReplicaActor.Path)
            .Ask<ReplicaActor.Inspection>(ReplicaActor.Inspect.Instance, TestCluster.Timeout);
        return answer.FetchedUids;
    }

    /// <summary>Its journal has begun to forget what the last checkpoint has, which is answered before: both the
    /// replica and the journal have done what they were told until now.</summary>
    public async Task ForgetsAsync()
    {
        await FetchedUidsAsync();
        await Persistence.Instance.Apply(System).JournalFor(null)
            .Ask<ActorIdentity>(new Identify(null), TestCluster.Timeout);
    }

    /// <summary>What it is called in <see cref="MemoryLogger"/>.</summary>
    public string Log => $"{name}@{port}";
}
