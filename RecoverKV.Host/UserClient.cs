using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Host;

/// <summary>The connections of one principal, lent by <see cref="UserClients"/>. Each borrower disposes it once, and
/// the connections close when the last one has done so. Thread-safe.</summary>
internal sealed class UserClient : IDisposable
{
    private readonly LocalLinks _links;
    private readonly Action _closed;

    // A native client has a thread and a session, which a principal that only reads does not need.
    private readonly Lazy<ClientSource> _source;

    // The first use is that of the pool.
    private int _uses = 1;

    public UserClient(OwnNode own, Principal principal, TimeSpan? deadline, Action closed)
    {
        (Gateway, _links, _closed) = (new GatewayLink(own, principal), new LocalLinks(own), closed);
        _source = new(() =>
        {
            var options = own.ClientOptions(principal);
            options = options with { LocalNode = _links, Deadline = deadline ?? options.Deadline };
            return new ClientSource(OwnNode.Contact(own.Settings), options, followsNewCluster: true);
        });
    }

    /// <summary>Reads from this node.</summary>
    public GatewayLink Gateway { get; }

    /// <summary>When it was last lent, in <see cref="Environment.TickCount64"/>.</summary>
    public long UsedAt { get; private set; }

    /// <summary>Whether a call uses it now.</summary>
    public bool IsLent => Volatile.Read(ref _uses) > 1;

    /// <summary>The native client.</summary>
    /// <exception cref="NotDoneException">No node has responded in time.</exception>
    public Task<RecoverKvClient> GetAsync(CancellationToken cancellation) => _source.Value.GetAsync(cancellation);

    /// <summary>Adds a use, unless it has been closed.</summary>
    public bool TryLend()
    {
        for (var uses = Volatile.Read(ref _uses); uses > 0; uses = Volatile.Read(ref _uses))
        {
            if (Interlocked.CompareExchange(ref _uses, uses + 1, uses) != uses) continue;
            UsedAt = Environment.TickCount64;
            return true;
        }

        return false;
    }

    /// <summary>Ends one use.</summary>
    public void Dispose()
    {
        if (Interlocked.Decrement(ref _uses) == 0) _ = CloseAsync();
    }

    /// <summary>Closes the connections now, which fails the calls that still use them.</summary>
    public Task AbortAsync() => Interlocked.Exchange(ref _uses, 0) > 0 ? CloseAsync() : Task.CompletedTask;

    private async Task CloseAsync()
    {
        try
        {
            Gateway.Dispose();
            if (_source.IsValueCreated) await _source.Value.DisposeAsync();
        }
        finally
        {
            _links.Close();
            _closed();
        }
    }
}
