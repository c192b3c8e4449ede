using System.Runtime.CompilerServices;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RecoverKV.Client;
using RecoverKV.Client.Extensions;
using RecoverKV.Client.Health;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Registers the health check of a RecoverKV client.</summary>
public static class RecoverKvHealthChecksExtensions
{
    /// <summary>
    /// Adds a check that passes while a registered client can do a linearizable read, which needs a quorum, and
    /// while its recipes, the live settings and the Akka.NET integrations work.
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
            provider => CheckOf(provider, clientName, limit, isDenied), failureStatus, tags));
    }

    private static RecoverKvHealthCheck CheckOf(
        IServiceProvider services, string? clientName, TimeSpan limit, StrongBox<bool> isDenied)
    {
        var client = services.GetClient(clientName);
        var hasDefault = services.GetService<IServiceProviderIsService>()?.IsService(typeof(IRecoverKvClient)) == true;
        // Parts with a client of their own belong to the check of the default client, if there is one.
        if (clientName is not null && hasDefault) return new(client, [PartRegistry.Of(client)], [], limit, isDenied);
        var settings = RecoverKvConfigurationProvider.In(services.GetService<IConfiguration>()).ToList();
        return new(
            client,
            [PartRegistry.Of(client), .. services.GetServices<PartRegistry>(), .. settings.Select(PartRegistry.Of)],
            settings, limit, isDenied);
    }
}
