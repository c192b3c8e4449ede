using RecoverKV.Client.Threading;

namespace RecoverKV.Client;

/// <summary>
/// Provides the client for a component that may start before the nodes do. It connects in the background, for as long
/// as that takes, or on demand. Thread-safe.
/// </summary>
internal sealed class ClientSource : IAsyncDisposable
{
    private readonly CancellationTokenSource _end = new();
    private readonly Lock _gate = new();
    private readonly IReadOnlyList<string>? _contactPoints;
    private readonly RecoverKvClientOptions _options;
    private readonly bool _followsNewCluster, _isOnDemand;
    private Task<RecoverKvClient>? _connected;
    private IReadOnlyList<string>? _nextContactPoints;
    private volatile string? _lastFailure;

    /// <summary>Starts to connect. A front's client starts with its first use, because it has a thread.</summary>
    /// <param name="contactPoints">The nodes to ask first.</param>
    /// <param name="options">The options of the client.</param>
    /// <param name="followsNewCluster">Whether to connect again when the nodes have become a different cluster, which
    /// the previous client refuses to use.</param>
    /// <param name="onDemand">Whether to connect only when the client is asked for. A failed attempt is then reported
    /// to those who wait for it, and the next use makes another one.</param>
    internal ClientSource(
        IReadOnlyList<string> contactPoints, RecoverKvClientOptions options, bool followsNewCluster,
        bool onDemand = false)
    {
        (_contactPoints, _followsNewCluster, _isOnDemand) = (contactPoints, followsNewCluster, onDemand);
        _options = options with { DefersLoginFailure = true, GrantedLeases = options.OwnNode is null ? new() : null };
        if (options.OwnNode is null && !onDemand) _connected = ConnectAsync();
    }

    /// <summary>Provides a client that its owner has connected and will dispose.</summary>
    internal ClientSource(RecoverKvClient client) => (_options, _connected) = (client.Options, Task.FromResult(client));

    /// <inheritdoc cref="RecoverKvClientOptions.UserSetting"/>
    internal string? UserSetting => _options.UserSetting;

    /// <summary>The time within which a call completes, and for which it should wait for the client.</summary>
    internal TimeSpan Deadline => _options.Deadline;

    /// <summary>Why the last attempt to connect failed, or null if none has.</summary>
    internal string? LastFailure => _lastFailure;

    /// <summary>Why calls cannot succeed now; null if no reason is known. Asking counts as a use.</summary>
    internal string? Problem
    {
        get
        {
            lock (_gate)
            {
                if (_end.IsCancellationRequested) return null;
                return Current is { IsCompletedSuccessfully: true } connected
                    ? connected.Result.Problem
                    : _lastFailure ?? $"No node has answered at {string.Join(", ", _contactPoints!)} yet.";
            }
        }
    }

    /// <summary>The client. The task completes when a node has answered.</summary>
    internal Task<RecoverKvClient> Current
    {
        get
        {
            lock (_gate)
            {
                if (_isOnDemand && _end.IsCancellationRequested)
                    throw new InvalidOperationException("The client was closed.");
                if (_followsNewCluster && _connected is { IsCompletedSuccessfully: true, Result.IsReplaced: true })
                    _connected = ReplaceAsync(_connected);
                if (_connected is not null && !(_isOnDemand && _connected.IsFaulted)) return _connected;
                // It must not keep the context of the call that happens to start it.
                using (ExecutionContext.SuppressFlow()) return _connected = ConnectAsync();
            }
        }
    }

    /// <summary>Waits for the client.</summary>
    /// <exception cref="NotDoneException">No node answered within the <see cref="Deadline"/>.</exception>
    internal Task<RecoverKvClient> GetAsync(CancellationToken cancellation) =>
        Current is { IsCompletedSuccessfully: true } connected ? connected : WaitAsync(cancellation);

    private async Task<RecoverKvClient> WaitAsync(CancellationToken cancellation)
    {
        try
        {
            return await Current.WaitAsync(Deadline, cancellation).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            throw new NotDoneException("no node is responding");
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync().ConfigureAwait(false);
        Task<RecoverKvClient> last;
        lock (_gate) last = _connected ??= Task.FromCanceled<RecoverKvClient>(_end.Token);
        await ((Task)last).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (last.IsCompletedSuccessfully && _contactPoints is not null) await CloseAsync(last).ConfigureAwait(false);
        _end.Dispose();
    }

    private static async Task CloseAsync(Task<RecoverKvClient> connected) =>
        await (await connected.ConfigureAwait(false)).DisposeAsync().AsTask().ResumeOnWorker();

    private async Task<RecoverKvClient> ReplaceAsync(Task<RecoverKvClient> previous)
    {
        _options.Listener?.ClusterReplaced();
        _nextContactPoints = (await previous.ConfigureAwait(false)).NextContactPoints(_contactPoints!);
        await CloseAsync(previous).ResumeOnWorker();
        return await ConnectAsync().ResumeOnWorker();
    }

    private void Failed(string reason)
    {
        _lastFailure = reason;
        _options.Listener?.ConnectFailed(reason);
    }

    private async Task<RecoverKvClient> ConnectAsync()
    {
        var (contactPoints, end) = (_nextContactPoints ?? _contactPoints!, _end.Token);
        while (true)
        {
            try
            {
                var client = await RecoverKvClient.ConnectAsync(contactPoints, _options, end).ResumeOnWorker();
                if (client.LoginFailure is { } failure) _options.Listener?.ConnectFailed(failure);
                else _options.Listener?.Connected();
                _lastFailure = null;
                return client;
            }
            catch (NotDoneException e)
            {
                Failed(e.Message);
                if (_isOnDemand) throw;
            }
            catch (ArgumentException e) when (!_isOnDemand && _options.Tls is not null)
            {
                // The certificate files may be in the middle of a rotation.
                Failed(e.Message);
                await Task.Delay(TimeSpan.FromSeconds(1), end).ConfigureAwait(false);
            }
        }
    }
}
