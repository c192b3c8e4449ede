using System.Runtime.CompilerServices;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RecoverKV.Client.Extensions;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Registers the health check of a RecoverKV client.</summary>
public static class RecoverKvHealthChecksExtensions
{
    /// <summary>
    /// Adds a check that passes while a registered client can do a linearizable read, which needs a quorum.
    /// </summary>
    /// <param name="builder">The application's health checks.</param>
    /// <param name="clientName">The service key of a keyed client, or null for the client without a key.</param>
    /// <param name="name">The name of the check. The default is <c>recoverkv</c>, or <c>recoverkv-NAME</c> for a keyed
    /// client.</param>
    /// <param name="failureStatus">The status of a failed check. The default is unhealthy.</param>
    /// <param name="tags">Tags by which an endpoint can select the check.</param>
    /// <param name="timeout">How long the read may take. The default of 3 seconds outlasts a fail-over.</param>
    public static IHealthChecksBuilder AddRecoverKv(
        this IHealthChecksBuilder builder, string? clientName = null, string? name = null,
        HealthStatus? failureStatus = null, IEnumerable<string>? tags = null, TimeSpan? timeout = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var limit = timeout ?? TimeSpan.FromSeconds(3);
        if (limit != Timeout.InfiniteTimeSpan)
            ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(limit, TimeSpan.Zero, nameof(timeout));
        var isDenied = new StrongBox<bool>();
        // The check applies the timeout itself, so that it can report the cause.
        return builder.Add(new HealthCheckRegistration(
            name ?? (clientName is null ? "recoverkv" : $"recoverkv-{clientName}"),
            provider => new RecoverKvHealthCheck(provider.GetClient(clientName), limit, isDenied),
            failureStatus, tags));
    }
}
