using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Store;

/// <summary>The connections of one principal, lent by <see cref="UserClients"/>. Each borrower disposes it once, and
/// the connections close when the last one has done so. Thread-safe.</summary>
internal sealed class UserClient : IDisposable
{
    private static readonly TimeSpan MaxWait = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private readonly NodeStore _own;
    private readonly Turns _turns;
    private readonly LocalLinks _links;
    private readonly Action _closed;

    // A native client has a thread and a session, which a principal that only reads does not need.
    private readonly Lazy<ClientSource> _source;

    // The first use is that of the pool.
    private int _uses = 1;

    // The turn of the leading call, which later calls share while that one lasts.
    private Task? _turn;
    private bool _isConnecting;
    private int _running;

    // The epoch in which its latest turn began. In another one it may have to connect to a new sequencer.
    private long _epoch = -1;

    // Whether a borrower has made calls that are not counted.
    private volatile bool _isDirect;

    public UserClient(NodeStore own, Principal principal, TimeSpan? deadline, Turns turns, Action closed)
    {
        (_own, _turns) = (own, turns);
        (Gateway, _links, _closed) = (new GatewayLink(own, principal), new LocalLinks(own), closed);
        _source = new(() =>
        {
            var options = own.ClientOptions(principal);
            options = options with
            {
                LocalNode = _links,
                Deadline = deadline ?? options.Deadline,
                IsInUse = _isDirect ? null : () => _isDirect || Volatile.Read(ref _running) > 0,
            };
            return new ClientSource(NodeStore.Contact(own.Settings), options, followsNewCluster: true);
        });
    }

    /// <summary>Limits the principals whose native clients work at the same time.</summary>
    internal sealed class Turns
    {
        /// <summary>For all calls.</summary>
        public SemaphoreSlim Calling { get; } = new(32);

        /// <summary>Also for those that may need a new connection, which costs far more than a call.</summary>
        public SemaphoreSlim Connecting { get; } = new(Math.Clamp(Environment.ProcessorCount, 2, 8));
    }

    /// <summary>Reads from this node.</summary>
    public GatewayLink Gateway { get; }

    /// <summary>When it was last lent, in <see cref="Environment.TickCount64"/>.</summary>
    public long UsedAt { get; private set; }

    /// <summary>Whether a call uses it now.</summary>
    public bool IsLent => Volatile.Read(ref _uses) > 1;

    /// <summary>The native client, for a front that limits its calls itself.</summary>
    /// <exception cref="NotDoneException">No node has responded in time.</exception>
    public Task<RecoverKvClient> GetAsync(CancellationToken cancellation)
    {
        if (!_isDirect) _isDirect = true;
        return _source.Value.GetAsync(cancellation);
    }

    /// <summary>Makes a call of the native client when it is this principal's turn. The threads, timers and TLS
    /// handshakes of hundreds of clients at once would starve the node's replica.</summary>
    /// <exception cref="NotDoneException">The turn has not come, or no node has responded, in time.</exception>
    public async Task<T> CallAsync<T>(Func<RecoverKvClient, Task<T>> call, CancellationToken cancellation)
    {
        var (turn, isLeading) = TakeTurn();
        try
        {
            await turn.WaitAsync(MaxWait, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellation.ThrowIfCancellationRequested();
            if (!turn.IsCompleted) throw new NotDoneException("too many users are waiting for this node");
            Interlocked.Increment(ref _running);
            try
            {
                return await call(await _source.Value.GetAsync(cancellation));
            }
            finally
            {
                Interlocked.Decrement(ref _running);
            }
        }
        finally
        {
            if (isLeading) _ = EndTurnAsync(turn);
        }
    }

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

    private (Task Turn, bool IsLeading) TakeTurn()
    {
        lock (_gate) return _turn is null ? (_turn = AwaitTurnAsync(), true) : (_turn, false);
    }

    private async Task AwaitTurnAsync()
    {
        await _turns.Calling.WaitAsync();
        var epoch = _own.View?.Epoch ?? 0;
        (_isConnecting, _epoch) = (epoch != _epoch, epoch);
        if (_isConnecting) await _turns.Connecting.WaitAsync();
    }

    private async Task EndTurnAsync(Task turn)
    {
        await turn;
        if (_isConnecting) _turns.Connecting.Release();
        lock (_gate) _turn = null;
        _turns.Calling.Release();
    }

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
