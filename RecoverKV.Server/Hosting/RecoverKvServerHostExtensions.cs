using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using RecoverKV.Server;
using RecoverKV.Server.Hosting;

namespace Microsoft.Extensions.Hosting;

/// <summary>Starts a <see cref="RecoverKvServer"/> before the generic host is built.</summary>
public static class RecoverKvServerHostExtensions
{
    /// <summary>Starts a node at once, so that the application can read its configuration from it. From its own start
    /// on, the host runs the node like one of <c>AddRecoverKvServer</c>, and gets what it has logged.</summary>
    /// <param name="builder">The builder of the application.</param>
    /// <param name="hocon">The text of the node's configuration file.</param>
    /// <param name="cancellation">Cancels the start, which waits while the disk is full.</param>
    /// <returns>The server, once it listens. Dispose it in case the host never starts.</returns>
    /// <exception cref="RecoverKV.Actors.NodeFailedException">The node cannot start.</exception>
    public static async Task<RecoverKvServer> StartRecoverKvServerAsync(
        this IHostApplicationBuilder builder, string hocon, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(hocon);
        var log = new EarlyLog();
        var server = await RecoverKvServer.StartAsync(hocon, log, cancellation).ConfigureAwait(false);
        builder.Services.AddSingleton<IHostedService>(provider =>
        {
            log.HandOver(provider.GetRequiredService<ILoggerFactory>());
            return new ServerService(server.Settings, provider.GetRequiredService<IHostApplicationLifetime>(), server);
        });
        return server;
    }
}
