using RecoverKV.Actors.Configuration;

namespace RecoverKV.Server.Testing;

/// <summary>A node of a <see cref="RecoverKvTestCluster"/>. It keeps its ports and its data while it is stopped. Do not
/// start or stop one node from several threads at once.</summary>
public sealed class RecoverKvTestNode
{
    private volatile RecoverKvServer? _server;
    private bool _isDisposed;

    internal RecoverKvTestNode(NodeSettings settings) => Settings = settings;

    /// <summary>Its id: <c>node1</c>, <c>node2</c> and so on.</summary>
    public string Name => Settings.Self.Node.Name;

    /// <summary>Whether it runs. A node that has failed, or that a client has stopped, does not.</summary>
    public bool IsRunning => !Server.Completion.IsCompleted;

    /// <summary>Its latest run, which has its addresses. Each start creates a new one.</summary>
    public RecoverKvServer Server => _server!;

    internal NodeSettings Settings { get; }

    /// <summary>Starts the node again, unless it runs. It returns when the node listens; see
    /// <see cref="RecoverKvTestCluster.WaitUntilReadyAsync"/>.</summary>
    public async Task StartAsync(CancellationToken cancellation = default)
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        if (_server is not { Completion.IsCompleted: false })
            _server = await RecoverKvServer.StartAsync(Settings, cancellation).ConfigureAwait(false);
    }

    /// <summary>Stops the node gracefully, as SIGTERM stops its process: a sequencer hands over first.</summary>
    public Task StopAsync() => Server.DisposeAsync().AsTask();

    /// <summary>Stops the node without a handover or a checkpoint. Its connections end, as after a crash of its
    /// process.</summary>
    /// <remarks>It closes the files, so it does not test a torn write.</remarks>
    public Task KillAsync() => _server?.AbortAsync() ?? Task.CompletedTask;

    internal Task EndAsync()
    {
        _isDisposed = true;
        return KillAsync();
    }
}
