using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RecoverKV.Actors.Configuration;
using RecoverKV.Server;
using RecoverKV.Server.Hosting;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Runs a <see cref="RecoverKvServer"/> with the generic host.</summary>
/// <remarks>
/// The node starts before the application's hosted services, stops after them, and logs through the host. If it ends by
/// itself, the application stops; if it has failed, the host's <c>Run</c> or <c>StopAsync</c> throws the failure.
/// </remarks>
public static class RecoverKvServerServiceCollectionExtensions
{
    /// <summary>Registers a node. Invalid settings stop the start of the host.</summary>
    /// <param name="services">The application's services.</param>
    /// <param name="hocon">The text of the node's configuration file.</param>
    public static IServiceCollection AddRecoverKvServer(this IServiceCollection services, string hocon)
    {
        ArgumentNullException.ThrowIfNull(hocon);
        return services.AddRecoverKvServer(_ => NodeSettings.FromText(hocon));
    }

    /// <summary>Registers a node whose settings depend on other services.</summary>
    /// <param name="services">The application's services.</param>
    /// <param name="settings">Creates the settings when the host starts.</param>
    public static IServiceCollection AddRecoverKvServer(
        this IServiceCollection services, Func<IServiceProvider, NodeSettings> settings)
    {
        ArgumentNullException.ThrowIfNull(settings);
        return services.AddSingleton<IHostedService>(provider =>
        {
            var given = settings(provider);
            return new ServerService(
                given with { LoggerFactory = given.LoggerFactory ?? provider.GetService<ILoggerFactory>() },
                provider.GetRequiredService<IHostApplicationLifetime>());
        });
    }
}
