namespace RecoverKV.Client.Akka.Coordination;

/// <summary>
/// A client that connects when it is first needed, and again after a failed attempt or when another cluster has taken
/// over the addresses. Thread-safe.
/// </summary>
internal sealed class LazyClient(IReadOnlyList<string> endpoints, RecoverKvClientOptions options)
{
    private readonly Lock _gate = new();
    private Task<RecoverKvClient>? _attempt;
    private IReadOnlyList<string>? _nextEndpoints;
    private bool _closed;

    /// <param name="cancellation">Ends the wait, but not the attempt to connect, which other callers share.</param>
    internal Task<RecoverKvClient> GetAsync(CancellationToken cancellation)
    {
        lock (_gate)
        {
            if (_closed) throw new InvalidOperationException("The actor system has terminated.");
            if (_attempt is null or { IsFaulted: true } or { IsCompletedSuccessfully: true, Result.IsReplaced: true })
            {
                if (_attempt is { IsCompletedSuccessfully: true, Result: var replaced })
                    _nextEndpoints = replaced.NextContactPoints(endpoints);
                _ = CloseAsync(_attempt);
                _attempt = RecoverKvClient.ConnectAsync(_nextEndpoints ?? endpoints, options, CancellationToken.None);
            }

            return _attempt.WaitAsync(cancellation);
        }
    }

    internal void Close()
    {
        lock (_gate)
        {
            _closed = true;
            _ = CloseAsync(_attempt);
        }
    }

    private static async Task CloseAsync(Task<RecoverKvClient>? attempt)
    {
        if (attempt is null) return;
        try
        {
            await (await attempt.ConfigureAwait(false)).DisposeAsync().ConfigureAwait(false);
        }
        catch (RecoverKvException)
        {
            // It never connected, so there is nothing to close.
        }
    }
}
