using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Logging;
using RecoverKV.Actors;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Output;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Disk;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Store;

namespace RecoverKV.Server;

/// <summary>
/// A node with the APIs that its settings enable, as <c>recoverkv node</c> runs it. When the node has to restart, for
/// example with a damaged data directory, it does so within the server. Thread-safe.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The token source has no timer and needs no disposal.")]
public sealed class RecoverKvServer : IAsyncDisposable
{
    private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _stopping = new();
    private readonly NodeLogger _log;
    private readonly NodeFronts _fronts;
    private readonly Action _crash;
    private volatile bool _isAborted;
    private NodeFailedException? _failure;

    private RecoverKvServer(NodeSettings settings, NodeLogger? processLog)
    {
        Settings = settings;
        _log = processLog ?? settings.CreateLog(StandardStream.WriteLogLine);
        _fronts = new NodeFronts(settings, _log, Fail) { IsProgram = processLog is not null };
        _crash = processLog is null ? Crash : UncleanExit.Now;
        // The node inherits neither the caller's synchronization context nor its logging scopes and trace.
        using (ExecutionContext.SuppressFlow())
            Completion = Task.Run(processLog is null ? RunAndCloseLogAsync : RunAsync);
    }

    /// <summary>The settings that it was started with.</summary>
    public NodeSettings Settings { get; }

    /// <summary>The node's address as <c>host:port</c>, for <see cref="Client.RecoverKvClient"/>.</summary>
    public string Endpoint => Settings.Self.Endpoint;

    /// <summary>The URL of etcd's API, or null if the node does not serve it.</summary>
    public string? EtcdUrl => _fronts.EtcdUrl;

    /// <summary>The URL of the probes, the metrics and the console, or null if the node does not serve them.</summary>
    public string? HttpUrl => _fronts.HttpUrl;

    /// <summary>The URL of the gRPC service for the original's clients, or null if the node does not serve
    /// it.</summary>
    public string? GrpcUrl => _fronts.GrpcUrl;

    /// <summary>The path of the store actor for Akka.Remote clients, or null if the node does not serve it.</summary>
    public string? ActorPath => _fronts.ActorPath;

    /// <summary>Completes when the server has stopped and has released its ports and its data directory. It fails with
    /// a <see cref="NodeFailedException"/> if the node could not go on.</summary>
    public Task Completion { get; }

    /// <summary>What its fronts call.</summary>
    internal NodeStore Store => _fronts.Store;

    /// <summary>Its key spaces.</summary>
    internal Spaces.KeySpaces Spaces => _fronts.Spaces;

    internal ActorApi.ActorEndpoint? ActorApi => _fronts.ActorApi;

    /// <summary>Starts a server from the text of a node's configuration file.</summary>
    /// <param name="hocon">The settings. Substitutions that name no key are read from the environment.</param>
    /// <param name="loggerFactory">Receives the log. If it is null, the log goes to standard error.</param>
    /// <param name="cancellation">Cancels the start, which waits while the disk is full.</param>
    /// <inheritdoc cref="StartAsync(NodeSettings, CancellationToken)" path="/returns"/>
    /// <inheritdoc cref="StartAsync(NodeSettings, CancellationToken)" path="/exception"/>
    public static Task<RecoverKvServer> StartAsync(
        string hocon, ILoggerFactory? loggerFactory = null, CancellationToken cancellation = default) =>
        StartAsync(NodeSettings.FromText(hocon) with { LoggerFactory = loggerFactory }, cancellation);

    /// <summary>Starts a server.</summary>
    /// <param name="settings">The settings. <see cref="NodeSettings.LoggerFactory"/> receives the log.</param>
    /// <param name="cancellation">Cancels the start, which waits while the disk is full.</param>
    /// <returns>The server, once it listens. Clients wait until the cluster has a sequencer.</returns>
    /// <exception cref="NodeFailedException">A setting is invalid, a port is in use, or the data directory is in use or
    /// belongs to another node.</exception>
    public static Task<RecoverKvServer> StartAsync(NodeSettings settings, CancellationToken cancellation = default) =>
        StartAsync(settings, processLog: null, cancellation);

    /// <summary>Starts a server. A program that exists only to run it passes its own log, and closes that itself. An
    /// injected crash then kills the process.</summary>
    internal static async Task<RecoverKvServer> StartAsync(
        NodeSettings settings, NodeLogger? processLog, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(settings);
        cancellation.ThrowIfCancellationRequested();
        // The key spaces open their files before the node does.
        SqliteLibrary.Check();
        var server = new RecoverKvServer(settings, processLog);
        using (cancellation.Register(server.BeginStop))
            await Task.WhenAny(server._started.Task, server.Completion).ConfigureAwait(false);
        if (server._started.Task.IsCompleted && !server._stopping.IsCancellationRequested) return server;
        await server.Completion.ConfigureAwait(false);
        throw new OperationCanceledException(cancellation);
    }

    /// <summary>Stops gracefully: a sequencer hands over first, so that the other nodes need not wait for it.</summary>
    /// <returns><see cref="Completion"/>.</returns>
    public Task StopAsync()
    {
        BeginStop();
        return Completion;
    }

    /// <summary>Stops like <see cref="StopAsync"/>, but does not throw if the node has failed.</summary>
    public async ValueTask DisposeAsync() => await StopAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    /// <summary>Stops without a handover or a checkpoint, and does not throw if the node has failed.</summary>
    internal Task AbortAsync()
    {
        _isAborted = true;
        return DisposeAsync().AsTask();
    }

    /// <summary>What the node says about itself; null if it does not run or does not respond.</summary>
    internal async Task<NodeStatus?> StatusAsync(CancellationToken cancellation) =>
        Store.IsRunning
            ? await Store.Gateway.StatusAsync().AsTask().WaitAsync(cancellation).ConfigureAwait(false)
            : null;

    private void BeginStop() => _ = _stopping.CancelAsync();

    // The process belongs to the application, so an injected crash ends only the server.
    private void Crash()
    {
        _isAborted = true;
        Fail(new NodeFailedException($"{Settings.Self.Node} was crashed by fault injection"));
    }

    private void Fail(NodeFailedException failure)
    {
        Interlocked.CompareExchange(ref _failure, failure, null);
        BeginStop();
    }

    private async Task RunAndCloseLogAsync()
    {
        try
        {
            await RunAsync();
            _log.Close();
        }
        catch (Exception failure)
        {
            _log.CloseWith(new LoggedEvent(LogEvents.NodeFailed, FailureText.Describe(failure))
            {
                Source = nameof(RecoverKvServer),
                Exception = failure,
            });
            throw;
        }
    }

    private async Task RunAsync()
    {
        var report = _log.For(nameof(RecoverKvServer));
        foreach (var warning in Settings.Warnings) report(new LoggedEvent(LogEvents.SettingWarning, warning));
        // The probes, and the fronts whose clients have no other node, outlive the replicas.
        await using var fronts = _fronts;
        await fronts.StartAsync();
        while (await RunNodeAsync() == NodeExit.Restart && !_stopping.IsCancellationRequested)
            report(new LoggedEvent(LogEvents.NodeRestarting, "restarting the node"));
        if (Volatile.Read(ref _failure) is { } failure) throw failure;
    }

    private async Task<NodeExit> RunNodeAsync()
    {
        var space = Spaces.Host.DefaultSpace;
        var hosting = new NodeHost
        {
            ServesEtcd = EtcdUrl is not null,
            ConsoleUrl = _fronts.ConsoleUrl,
            ActorPath = _fronts.AdvertisedActorPath,
            Fronts = _fronts.Addresses,
            Space = space,
            Spaces = Spaces,
            Crash = _crash,
        };
        try
        {
            await OwnThread.Run(Spaces.Host.Sweeper.BeforeStart);
            // The log already has the notices.
            await space.StartAsync(hosting, notice: static _ => { }, _stopping.Token);
        }
        catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
        {
            return NodeExit.Left;
        }

        var node = space.Node;
        await using (node)
        {
            _started.TrySetResult();
            await ((Task)node.Completion.WaitAsync(_stopping.Token))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (_stopping.IsCancellationRequested && !_isAborted) await _fronts.DrainAsync();
            if (_stopping.IsCancellationRequested) await Spaces.Host.StopAsync(isGraceful: !_isAborted);
        }

        return await node.Completion;
    }
}
