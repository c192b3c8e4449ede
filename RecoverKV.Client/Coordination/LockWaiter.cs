using System.Globalization;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Threading;

namespace RecoverKV.Client.Coordination;

/// <summary>A client's position in a <see cref="LockQueue"/>, with the lease that it keeps alive for it.</summary>
internal sealed class LockWaiter
{
    private static readonly TimeSpan MaxFarewell = TimeSpan.FromSeconds(1);

    private readonly RecoverKvClient _client;
    private readonly string _name;
    private volatile AccessDeniedException? _refusal;

    private LockWaiter(RecoverKvClient client, string name, string key, Lease lease, long token) =>
        (_client, _name, Key, Lease, Token) = (client, name, key, lease, token);

    internal string Key { get; }

    /// <summary>The revision that made the key: each that has its turn later has a higher one.</summary>
    internal long Token { get; }

    internal Lease Lease { get; }

    /// <summary>Queues up, and returns when it is this one's turn. Otherwise its key is gone in the end.</summary>
    internal static async Task<LockWaiter> TakeAsync(
        RecoverKvClient client, string name, ReadOnlyMemory<byte> value, LockOptions options, bool isElection,
        CancellationToken cancellation)
    {
        var lease = await client.GrantLeaseAsync(options.TimeToLive, cancellationToken: cancellation)
            .ConfigureAwait(false);
        try
        {
            var queue = new NativeLockQueue(client, name);
            var key = queue.KeyOf(lease.Id);
            var made = await client.Transaction()
                .If(Condition.Absent(key))
                .Then(Operation.Put(key, value, lease.Id))
                .CommitAsync(cancellation).ConfigureAwait(false);
            if (!made.Succeeded)
                throw new NotDoneException($"Cannot join the queue: the key \"{key}\" already exists.");
            var waiter = new LockWaiter(client, name, key, lease, made.Revision);
            _ = waiter.LoseWithKeyAsync();
            await waiter.TurnAsync(queue, options.Wait, isElection, cancellation).ConfigureAwait(false);
            return lease.Ended.IsCancellationRequested ? throw waiter.Ended() : waiter;
        }
        catch
        {
            // Its place ends by itself, too: who gives up does not wait for a store that does not answer.
            var end = lease.DisposeAsync().AsTask();
            await client.Loop.WaitAsync(end, MaxFarewell, CancellationToken.None).ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>That the place is still this one's.</summary>
    internal Condition IsOwner => Owns(Key, Token);

    /// <summary>The condition that a key is still the one that was created at the revision of the token.</summary>
    internal static Condition Owns(string key, long token) =>
        new(KeyRange.Only(key), ConditionTarget.CreateRevision, Comparison.Equal, token);

    /// <summary>Whoever deletes the key, or revokes the lease, takes the place away: that is told at once, not when the
    /// lease is kept alive next.</summary>
    private async Task LoseWithKeyAsync()
    {
        try
        {
            while (!await IsGoneAsync().ConfigureAwait(false))
                await _client.Loop.DelayAsync(Timing.MaxBackoff, Lease.Ended).ConfigureAwait(false);
            Lease.Lose();
        }
        catch (OperationCanceledException)
        {
            // The place has ended with its lease, or with the client.
        }
    }

    /// <summary>Waits for that; false if no node could tell.</summary>
    private async Task<bool> IsGoneAsync()
    {
        try
        {
            for (var revision = Token;
                !await _client.DeletedAsync(Key, revision, HoldAsync, Lease.Ended).ConfigureAwait(false);)
            {
                var found = await FindAsync(Lease.Ended).ConfigureAwait(false);
                if (found.Items is not [var item] || item.CreateRevision != Token) return true;
                await HoldAsync(item).ConfigureAwait(false);
                revision = found.Revision;
            }

            return true;
        }
        catch (AccessDeniedException e)
        {
            // The deletion of the key would go unnoticed from now on.
            _refusal = e;
            return true;
        }
        catch (Exception e) when (e is RecoverKvException or ObjectDisposedException)
        {
            return false;
        }
    }

    /// <summary>Who puts a value on the key takes it from its lease: it would outlive this process.</summary>
    private async Task HoldAsync(KeyValue item)
    {
        if (item.Lease == Lease.Id) return;
        await _client.Transaction().If(IsOwner)
            .Then(new TransactionOperation.Put(Key, default, Lease.Id, KeepValue: true))
            .CommitAsync(Lease.Ended).ConfigureAwait(false);
    }

    private Task<RangeResult> FindAsync(CancellationToken cancellation) => _client.RangeAsync(
        new RangeQuery { Range = KeyRange.Only(Key), KeysOnly = true }, cancellationToken: cancellation);

    /// <summary>Gives the place up. Failures are not told: then it ends with its lease.</summary>
    internal ValueTask LeaveAsync() => new(ClientCall.Run(RevokeAndDeleteAsync));

    private async Task RevokeAndDeleteAsync()
    {
        await Lease.DisposeAsync().ConfigureAwait(false);
        using var end = new CancellationTokenSource();
        using var timer = _client.Loop.CancelAfter(end, MaxFarewell);
        try
        {
            // Somebody may have taken the key from its lease a moment ago.
            if ((await FindAsync(end.Token).ConfigureAwait(false)).Items.Count > 0)
                await _client.Transaction().If(IsOwner).Then(Operation.Delete(Key))
                    .CommitAsync(end.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is OperationCanceledException or RecoverKvException or ObjectDisposedException)
        {
            // No node answers, or the client is closed.
        }
    }

    private async Task TurnAsync(LockQueue queue, TimeSpan? wait, bool isElection, CancellationToken cancellation)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellation, Lease.Ended);
        using var timer = wait is { } limit ? _client.Loop.CancelAfter(end, limit) : null;
        try
        {
            if (await queue.TurnAsync(Token, cancellation, end.Token).ConfigureAwait(false) is null) throw Ended();
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw Lease.Ended.IsCancellationRequested ? Ended() : Taken(wait.GetValueOrDefault(), isElection);
        }
    }

    private TakenException Taken(TimeSpan waited, bool isElection) => new(
        string.Create(CultureInfo.InvariantCulture, $"Timed out after {waited.TotalSeconds:0.###} s: ")
        + (isElection ? $"election \"{_name}\" has another leader." : $"lock \"{_name}\" is held by another client."));

    private RecoverKvException Ended() => _client.IsDisposed
        ? new NotDoneException($"Stopped waiting for \"{_name}\": the client was closed.")
        : _refusal ?? Lease.Refusal
            ?? new LeaseUnknownException($"Stopped waiting for \"{_name}\": the lease expired or the key was deleted.");
}
