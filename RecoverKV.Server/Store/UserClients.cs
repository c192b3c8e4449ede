using System.Collections.Concurrent;
using RecoverKV.Actors.Network;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Store;

/// <summary>
/// The clients through which a front acts for its callers, one for each principal. A client is created on demand, and
/// closed when it has been idle or its place is needed, but never while a call uses it. Thread-safe.
/// </summary>
/// <remarks>While authentication is off, a front should borrow only the anonymous client.</remarks>
internal sealed class UserClients : IAsyncDisposable
{
    // A native client takes a thread, a pipe and a socket for each other node that it talks to.
    private const int DescriptorsPerClient = 16;

    private static readonly TimeSpan RetirePause = TimeSpan.FromMilliseconds(100);

    private readonly ConcurrentDictionary<Principal, UserClient> _clients = new();
    private readonly NodeStore _own;
    private readonly TimeSpan? _deadline;
    private readonly SemaphoreSlim _places;
    private readonly UserClient.Turns _turns = new();

    // Clients are created one at a time, in the order of their callers.
    private readonly SemaphoreSlim _creating = new(1);

    // It runs only while there are clients of users.
    private readonly Timer _sweeps;
    private readonly Lock _gate = new();
    private bool _isSweeping;
    private bool _isDisposed;

    /// <param name="own">The node.</param>
    /// <param name="deadline">The deadline of each client's calls; null for the default.</param>
    /// <param name="capacity">The most clients at once; null for the default.</param>
    public UserClients(NodeStore own, TimeSpan? deadline = null, int? capacity = null)
    {
        (_own, _deadline, _sweeps) = (own, deadline, new(_ => Sweep()));
        _places = new(
            capacity ?? Math.Clamp(FileDescriptorBudget.OfThisProcess().Limit / DescriptorsPerClient, 8, 1024));
    }

    /// <summary>A user's client is closed when it has not been borrowed for between one and two of these.</summary>
    public TimeSpan IdleTime { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>The number of principals that have a client.</summary>
    public int Count => _clients.Count;

    /// <summary>Borrows the client of a principal. Dispose the result when the call has ended. If all places are taken,
    /// it waits until the calls of another principal have ended.</summary>
    /// <exception cref="ObjectDisposedException">The front is stopping.</exception>
    public ValueTask<UserClient> BorrowAsync(Principal principal, CancellationToken cancellation) =>
        Existing(principal) is { } client ? new(client) : new(CreateAsync(principal, cancellation));

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        lock (_gate) _isDisposed = true;
        await _sweeps.DisposeAsync();
        await Task.WhenAll(_clients.Values.Select(client => client.AbortAsync()));
    }

    private UserClient? Existing(Principal principal) =>
        _clients.TryGetValue(principal, out var client) && client.TryLend() ? client : null;

    private async Task<UserClient> CreateAsync(Principal principal, CancellationToken cancellation)
    {
        await _creating.WaitAsync(cancellation);
        try
        {
            if (Existing(principal) is { } existing) return existing;
            for (var wait = TimeSpan.Zero; !await _places.WaitAsync(wait, cancellation); wait = RetirePause)
                RetireLeastUsed();
            return Add(principal);
        }
        finally
        {
            _creating.Release();
        }
    }

    private UserClient Add(Principal principal)
    {
        lock (_gate)
        {
            if (_isDisposed) _places.Release();
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            var client = new UserClient(_own, principal, _deadline, _turns, () => _places.Release());
            client.TryLend();
            _clients[principal] = client;
            if (!_isSweeping) SweepLater();
            return client;
        }
    }

    // A client that is in use gets no further calls, so busy principals cannot keep a new one out.
    private void RetireLeastUsed()
    {
        if (_clients.ToArray() is { Length: > 0 } all) Retire(all.MinBy(it => (it.Value.IsLent, it.Value.UsedAt)));
    }

    private void Retire(KeyValuePair<Principal, UserClient> entry)
    {
        if (_clients.TryRemove(entry)) entry.Value.Dispose();
    }

    private void Sweep()
    {
        var idleSince = Environment.TickCount64 - (long)IdleTime.TotalMilliseconds;
        foreach (var entry in _clients)
        {
            if (entry.Key != Principal.Anonymous && !entry.Value.IsLent && entry.Value.UsedAt <= idleSince)
                Retire(entry);
        }

        lock (_gate) SweepLater();
    }

    private void SweepLater()
    {
        _isSweeping = !_isDisposed && _clients.Any(entry => entry.Key != Principal.Anonymous);
        if (_isSweeping) _sweeps.Change(IdleTime, Timeout.InfiniteTimeSpan);
    }
}
