using System.Text;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Threading;

namespace RecoverKV.Client.Coordination;

/// <summary>
/// The leadership of an election, which this client holds until the object is disposed or its lease is lost. See
/// <see cref="RecoverKvClient.CampaignAsync(string, string, LockOptions, CancellationToken)"/>. This class is
/// thread-safe.
/// </summary>
/// <remarks>
/// A paused process may briefly act as the leader after another client has taken over. <see cref="HeldLock"/> explains
/// how to guard against this with a fencing token.
/// </remarks>
public sealed class Leadership : IAsyncDisposable
{
    private readonly HeldLock _held;
    private readonly Func<ReadOnlyMemory<byte>, CancellationToken, Task>? _proclaim;

    /// <summary>Creates a leadership for a fake <see cref="IRecoverKvClient"/>. No cluster knows it.</summary>
    /// <param name="held">Provides <see cref="Key"/>, <see cref="Token"/> and <see cref="Lost"/>, and is disposed with
    /// the leadership.</param>
    /// <param name="proclaim">Called with each value that is proclaimed.</param>
    public Leadership(HeldLock held, Func<ReadOnlyMemory<byte>, CancellationToken, Task>? proclaim = null) =>
        (_held, _proclaim) = (held ?? throw new ArgumentNullException(nameof(held)), proclaim);

    internal Leadership(RecoverKvClient client, LockWaiter waiter)
        : this(new HeldLock(waiter), (value, cancellation) => ProclaimAsync(client, waiter, value, cancellation))
    {
    }

    /// <summary>The fencing token. Every later leader has a higher one.</summary>
    public long Token => _held.Token;

    /// <summary>
    /// A token that is cancelled when another client may soon become the leader, and when this object is disposed.
    /// </summary>
    public CancellationToken Lost => _held.Lost;

    /// <summary>The key that represents this leader. It exists for as long as this client is the leader.</summary>
    public string Key => _held.Key;

    /// <summary>
    /// A condition that is true while this client is the leader. Add it to a transaction that must not run otherwise.
    /// </summary>
    public Condition IsOwner => _held.IsOwner;

    /// <inheritdoc cref="Lease.IsOverdue"/>
    internal bool IsOverdue => _held.IsOverdue;

    /// <summary>Announces a new value to all observers of the election.</summary>
    /// <exception cref="LeaseUnknownException">This client is no longer the leader.</exception>
    public Task ProclaimAsync(ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        _proclaim?.Invoke(value, cancellationToken) ?? Task.CompletedTask;

    /// <summary>Announces a new string value, encoded as UTF-8, to all observers of the election.</summary>
    /// <exception cref="LeaseUnknownException">This client is no longer the leader.</exception>
    public Task ProclaimAsync(string value, CancellationToken cancellationToken = default) =>
        ProclaimAsync(Encoding.UTF8.GetBytes(value), cancellationToken);

    /// <summary>
    /// Resigns, so that the next candidate becomes the leader. During an outage it behaves like
    /// <see cref="Lease.DisposeAsync"/>.
    /// </summary>
    public ValueTask DisposeAsync() => _held.DisposeAsync();

    private static Task ProclaimAsync(
        RecoverKvClient client, LockWaiter waiter, ReadOnlyMemory<byte> value, CancellationToken cancellationToken) =>
        ClientCall.Run(async () =>
        {
            var result = await client.Transaction().If(waiter.IsOwner)
                .Then(Operation.Put(waiter.Key, value, waiter.Lease.Id))
                .CommitAsync(cancellationToken).ConfigureAwait(false);
            if (!result.Succeeded)
                throw new LeaseUnknownException("The value was not proclaimed: this client is no longer the leader.");
        });
}
