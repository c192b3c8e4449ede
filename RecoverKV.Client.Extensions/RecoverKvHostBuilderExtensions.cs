using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Extensions;

namespace Microsoft.Extensions.Hosting;

/// <summary>Registers a RecoverKV client by the name of its connection string.</summary>
public static class RecoverKvHostBuilderExtensions
{
    /// <summary>Registers a client for <c>ConnectionStrings:NAME</c>. Further options come from the configuration
    /// section <c>RecoverKV</c>. A missing or invalid string stops the start of the host.</summary>
    /// <param name="builder">The application's builder.</param>
    /// <param name="connectionName">The name of the connection string.</param>
    /// <param name="configure">Changes the options after the configuration has been read.</param>
    public static IHostApplicationBuilder AddRecoverKv(
        this IHostApplicationBuilder builder, string connectionName, Action<RecoverKvOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(connectionName);
        if (ConnectionStrings.MayHavePassword(connectionName))
            throw new ArgumentException("Expected the name of a connection string.", nameof(connectionName));
        builder.Services.AddRecoverKv(options =>
        {
            options.Endpoints = builder.Configuration.GetConnectionString(connectionName);
            configure?.Invoke(options);
            if (string.IsNullOrWhiteSpace(options.Endpoints))
                throw new InvalidOperationException($"ConnectionStrings:{connectionName} is not set.");
        });
        return builder;
    }
}
