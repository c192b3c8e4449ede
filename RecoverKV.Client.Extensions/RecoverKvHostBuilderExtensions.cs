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
        builder.Services.AddRecoverKv(options => Complete(options, builder.Configuration, connectionName, configure));
        return builder;
    }

    /// <summary>Registers a client for <c>ConnectionStrings:NAME</c>, and adds the keys under a prefix as live
    /// settings. Both have the same options, so add the sources of those before this call.</summary>
    /// <param name="builder">The application's builder.</param>
    /// <param name="connectionName">The name of the connection string.</param>
    /// <param name="settings">The prefix of the settings' keys, such as <c>"config/shop/"</c>.</param>
    /// <param name="optional">Whether the application starts if the settings cannot be loaded.</param>
    /// <param name="configure">Changes the options after the configuration has been read.</param>
    public static IHostApplicationBuilder AddRecoverKv(
        this IHostApplicationBuilder builder, string connectionName, string settings, bool optional = false,
        Action<RecoverKvOptions>? configure = null)
    {
        builder.AddRecoverKv(connectionName, configure);
        var configuration = builder.Configuration;
        configuration.AddRecoverKv(
            configuration.GetSection(RecoverKvOptions.SectionName), settings, optional,
            source => Complete(source.Connection, configuration, connectionName, configure));
        return builder;
    }

    private static void Complete(
        RecoverKvOptions options, IConfiguration configuration, string name, Action<RecoverKvOptions>? configure)
    {
        options.Endpoints = configuration.GetConnectionString(name);
        configure?.Invoke(options);
        if (string.IsNullOrWhiteSpace(options.Endpoints))
            throw new InvalidOperationException($"ConnectionStrings:{name} is not set.");
    }
}
