using Medallion.Threading;
using RecoverKV.Client.DistributedLock;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Registers RecoverKV's locks for DistributedLock.</summary>
public static class RecoverKvLockExtensions
{
    /// <summary>Registers an <see cref="IDistributedLockProvider"/> that uses a registered client.</summary>
    /// <param name="services">The application's services.</param>
    /// <param name="keyPrefix">The text that is put before the name of each lock.</param>
    /// <param name="timeToLive">How long a lock outlives a process that has died. The default is 10 seconds.</param>
    /// <param name="clientName">The service key of the client, or null for the client without a key.</param>
    public static IServiceCollection AddRecoverKvLocks(
        this IServiceCollection services, string keyPrefix = "locks/", TimeSpan? timeToLive = null,
        string? clientName = null) =>
        services.AddSingleton<IDistributedLockProvider>(
            provider => new RecoverKvLockProvider(provider.GetClient(clientName), keyPrefix, timeToLive));
}
