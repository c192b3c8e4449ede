using Medallion.Threading;
using RecoverKV.Client.Coordination;

namespace RecoverKV.Client.DistributedLock;

/// <summary>Creates locks that are fair and not reentrant. This class is thread-safe.</summary>
/// <remarks>Unlike DistributedLock's own providers, it accepts timeouts above <c>int.MaxValue</c> milliseconds, and
/// does not hash names, so they must fit the size limit of a key. A handle that is garbage collected keeps its lock
/// until the client is disposed.</remarks>
public sealed class RecoverKvLockProvider : IDistributedLockProvider
{
    private readonly IRecoverKvClient _client;
    private readonly string _prefix;
    private readonly LockOptions _options;

    /// <summary>Creates a provider on a client, which the caller disposes.</summary>
    /// <param name="client">The client.</param>
    /// <param name="keyPrefix">The text that is put before the name of each lock.</param>
    /// <param name="timeToLive">How long a lock outlives a process that has died. The default is 10 seconds.</param>
    public RecoverKvLockProvider(IRecoverKvClient client, string keyPrefix = "locks/", TimeSpan? timeToLive = null)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(keyPrefix);
        (_client, _prefix) = (client, keyPrefix);
        _options = timeToLive is { } given ? new() { TimeToLive = given } : new();
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(_options.TimeToLive, TimeSpan.Zero, nameof(timeToLive));
    }

    /// <inheritdoc/>
    public IDistributedLock CreateLock(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        return new RecoverKvLock(_client, _prefix + name, _options);
    }
}
