using RecoverKV.Client;

namespace RecoverKV.Host.Grpc;

/// <summary>The endpoint's own client of the nodes. It looks for them from the start, and as long as it takes: the
/// endpoint may be there before them.</summary>
internal sealed class NodeClient : IAsyncDisposable
{
    /// <summary>A call ends within this, unless its own deadline is sooner: time for any fail-over.</summary>
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(30);

    private readonly GrpcOptions _options;
    private readonly CancellationTokenSource _end = new();
    private readonly Lock _gate = new();
    private Task<RecoverKvClient> _connected;

    /// <summary>Begins to look for the nodes.</summary>
    public NodeClient(GrpcOptions options) => (_options, _connected) = (options, ConnectAsync(options, _end.Token));

    /// <summary>The client, once a node has answered.</summary>
    /// <exception cref="NotDoneException">None has, for too long.</exception>
    public async Task<RecoverKvClient> GetAsync(CancellationToken cancellation)
    {
        try
        {
            return await Current().WaitAsync(Deadline, cancellation);
        }
        catch (TimeoutException)
        {
            throw new NotDoneException("no node is responding");
        }
    }

    // Nodes that lost all their folders make another store, which the client of the one before does not trust.
    private Task<RecoverKvClient> Current()
    {
        lock (_gate)
        {
            if (_connected is { IsCompletedSuccessfully: true, Result: { IsReplaced: true } before })
                _connected = ReplaceAsync(before);
            return _connected;
        }
    }

    private async Task<RecoverKvClient> ReplaceAsync(RecoverKvClient before)
    {
        await before.DisposeAsync();
        return await ConnectAsync(_options, _end.Token);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        Task<RecoverKvClient> last;
        lock (_gate) last = _connected;
        await last.ContinueWith(_ => { }, TaskScheduler.Default);
        if (last.IsCompletedSuccessfully) await (await last).DisposeAsync();
        _end.Dispose();
    }

    private static async Task<RecoverKvClient> ConnectAsync(GrpcOptions endpoint, CancellationToken end)
    {
        var options = new RecoverKvClientOptions
        {
            Deadline = Deadline,
            ChaosSecret = endpoint.ChaosSecret,
            WritesReservedKeys = true,
            Tls = endpoint.Tls,
        };
        while (true)
        {
            try
            {
                return await RecoverKvClient.ConnectAsync(endpoint.Contact, options, end);
            }
            catch (NotDoneException)
            {
                // No node is there yet.
            }
        }
    }
}
