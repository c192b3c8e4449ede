using System.Globalization;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Threading;

namespace RecoverKV.Client.Coordination;

/// <summary>A client's position in a <see cref="LockQueue"/>, with the lease that it keeps alive for it.</summary>
internal sealed class LockWaiter
{
    private readonly RecoverKvClient _client;
    private readonly string _name;
    private volatile AccessDeniedException? _refusal;

    private LockWaiter(RecoverKvClient client, string name, string key, Lease lease, long token) =>
        (_client, _name, Key, Lease, Token) = (client, name, key, lease, token);

    internal string Key { get; }

    /// <summary>The revision that made the key: each that has its turn later has a higher one.</summary>
    internal long Token { get; }

    internal Lease Lease { get; }

    /// <summary>
    /// Queues up, and returns when it is this one's turn. Otherwise its key is gone in the end. After an outage or the
    /// loss of its place, it joins the queue again with a new lease.
    /// </summary>
    internal static async Task<LockWaiter> TakeAsync(
        RecoverKvClient client, string name, ReadOnlyMemory<byte> value, LockOptions options, bool isElection,
        CancellationToken cancellation)
    {
        var queue = new NativeLockQueue(client, name, outlastsOutages: options.Wait is null);
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        using var timer = options.Wait is { } limit ? client.Loop.CancelAfter(patience, limit) : null;
        var retries = !options.FailsUntilQueued;
        for (RecoverKvException? failure = null; ;)
        {
            try
            {
                // The first attempt takes a free lock however short the wait is.
                if (failure is null) return await AttemptAsync(cancellation).ConfigureAwait(false);
                await client.Loop.DelayAsync(Timing.MaxBackoff, patience.Token).ConfigureAwait(false);
                if (client.IsDisposed) throw Closed(name);
                return await AttemptAsync(patience.Token).ConfigureAwait(false);
            }
            catch (RecoverKvException e) when (e is LeaseUnknownException || retries && client.IsOutage(e))
            {
                failure = e;
            }
            catch (OperationCanceledException) when (failure is not null && !cancellation.IsCancellationRequested)
            {
                throw failure;
            }
        }

        async Task<LockWaiter> AttemptAsync(CancellationToken joining)
        {
            var waiter = await JoinAsync(client, queue, name, value, options.TimeToLive, joining).ConfigureAwait(false);
            retries = true;
            options.Queued?.Invoke(waiter.Lease);
            var ended = waiter.Lease.Ended;
            using var end = CancellationTokenSource.CreateLinkedTokenSource(patience.Token, ended);
            var hasTurn = false;
            try
            {
                _ = waiter.LoseWithKeyAsync(options.AwaitsDisposal);
                hasTurn = await queue.TurnAsync(waiter.Token, cancellation, end.Token).ConfigureAwait(false) is not null
                    && waiter.Lease.IsValid;
                return hasTurn ? waiter : throw waiter.Ended();
            }
            catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
            {
                throw ended.IsCancellationRequested
                    ? waiter.Ended()
                    : waiter.Taken(options.Wait.GetValueOrDefault(), isElection);
            }
            finally
            {
                if (!hasTurn) await waiter.LeaveAsync().ConfigureAwait(false);
            }
        }
    }

    private static async Task<LockWaiter> JoinAsync(
        RecoverKvClient client, NativeLockQueue queue, string name, ReadOnlyMemory<byte> value, TimeSpan timeToLive,
        CancellationToken cancellation)
    {
        // A grant whose outcome is unknown leaves a lease without keys, which blocks nobody and expires.
        var lease = await client.GrantLeaseAsync(timeToLive, cancellationToken: cancellation).ConfigureAwait(false);
        try
        {
            var key = queue.KeyOf(lease.Id);
            var made = await client.Transaction()
                .If(Condition.Absent(key))
                .Then(Operation.Put(key, value, lease.Id))
                .CommitAsync(cancellation).ConfigureAwait(false);
            return made.Succeeded
                ? new LockWaiter(client, name, key, lease, made.Revision)
                : throw new NotDoneException($"Cannot join the queue: the key \"{key}\" already exists.");
        }
        catch
        {
            // This deletes the key if the put was applied, and makes the put fail if it is still in flight.
            await lease.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>The condition that this is still its position. A restored cluster may have the key, but has not
    /// granted it. The remote actor API sends conditions without their cluster.</summary>
    internal Condition IsOwner =>
        _client.IsReplaced ? Owns(Key, Token).Never() : Owns(Key, Token) with { Cluster = _client.ClusterId };

    /// <summary>The condition that a key is still the one that was created at the revision of the token.</summary>
    internal static Condition Owns(string key, long token) =>
        new(KeyRange.Only(key), ConditionTarget.CreateRevision, Comparison.Equal, token);

    /// <summary>Whoever deletes the key, or revokes the lease, takes the place away: that is told at once, not when the
    /// lease is kept alive next.</summary>
    private async Task LoseWithKeyAsync(bool awaitsDisposal)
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
            if (!awaitsDisposal) await Lease.RevokeWhenOverdueAsync().ConfigureAwait(false);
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
    internal ValueTask LeaveAsync() => new(ClientCall.Run(() => Lease.EndAsync(DeleteAsync)));

    // Somebody may have taken the key from its lease a moment ago.
    private async Task<bool> DeleteAsync() =>
        (await FindAsync(CancellationToken.None).ConfigureAwait(false)).Items.Count > 0
        && (await _client.Transaction().If(IsOwner).Then(Operation.Delete(Key)).CommitAsync().ConfigureAwait(false))
        .Succeeded;

    private static NotDoneException Closed(string name) =>
        new($"Stopped waiting for \"{name}\": the client was closed.");

    private TakenException Taken(TimeSpan waited, bool isElection) => new(
        string.Create(CultureInfo.InvariantCulture, $"Timed out after {waited.TotalSeconds:0.###} s: ")
        + (isElection ? $"election \"{_name}\" has another leader." : $"lock \"{_name}\" is held by another client."));

    private NotDoneException Ended() => _client.IsDisposed
        ? Closed(_name)
        : _refusal ?? Lease.Refusal
            ?? new LeaseUnknownException($"Stopped waiting for \"{_name}\": the lease expired or the key was deleted.");
}
