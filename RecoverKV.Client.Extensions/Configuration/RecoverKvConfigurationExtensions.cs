using RecoverKV.Client.Extensions;

namespace Microsoft.Extensions.Configuration;

/// <summary>Adds configuration that is stored in RecoverKV and reloaded when it changes.</summary>
public static class RecoverKvConfigurationExtensions
{
    /// <summary>Adds the keys under a prefix as configuration.</summary>
    /// <param name="builder">The application's configuration.</param>
    /// <param name="endpoints">The nodes, such as <c>"kv1:4051,kv2:4051"</c>, or a connection string.</param>
    /// <param name="prefix">The prefix of the keys, such as <c>"config/shop/"</c>.</param>
    /// <param name="optional">Whether the application starts if the cluster is unavailable.</param>
    public static IConfigurationBuilder AddRecoverKv(
        this IConfigurationBuilder builder, string endpoints, string prefix, bool optional = false) =>
        builder.AddRecoverKv(source =>
            (source.Connection.Endpoints, source.Prefix, source.Optional) = (endpoints, prefix, optional));

    /// <summary>Adds the keys under a prefix as configuration.</summary>
    /// <param name="builder">The application's configuration.</param>
    /// <param name="connection">The section of an earlier source that has <c>Endpoints</c> and the other
    /// <see cref="RecoverKvOptions"/>.</param>
    /// <param name="prefix">The prefix of the keys, such as <c>"config/shop/"</c>.</param>
    /// <param name="optional">Whether the application starts if the cluster is unavailable.</param>
    /// <param name="configure">Changes the source after the section has been read.</param>
    public static IConfigurationBuilder AddRecoverKv(
        this IConfigurationBuilder builder, IConfiguration connection, string prefix, bool optional = false,
        Action<RecoverKvConfigurationSource>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(connection);
        return builder.AddRecoverKv(source =>
        {
            source.Connection.Read(connection);
            (source.Prefix, source.Optional) = (prefix, optional);
            configure?.Invoke(source);
        });
    }

    /// <summary>Adds the keys under a prefix as configuration.</summary>
    /// <param name="builder">The application's configuration.</param>
    /// <param name="configure">Sets the connection, the prefix and the other properties of the source.</param>
    public static IConfigurationBuilder AddRecoverKv(
        this IConfigurationBuilder builder, Action<RecoverKvConfigurationSource> configure) => builder.Add(configure);
}
