using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using RecoverKV.Client;
using RecoverKV.Client.Extensions;
using RecoverKV.Client.Health;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Registers RecoverKV clients and the distributed cache.</summary>
/// <remarks>
/// A client is a singleton <see cref="IRecoverKvClient"/>. It starts to connect in the background when it is first
/// resolved, so the application starts while the cluster is down. Invalid options stop the start of the host.
/// </remarks>
public static class RecoverKvServiceCollectionExtensions
{
    /// <summary>Registers a client with the options of the configuration section <c>RecoverKV</c>. If they have no
    /// endpoints, it uses <c>ConnectionStrings:RecoverKV</c>.</summary>
    /// <param name="services">The application's services.</param>
    /// <param name="configure">Changes the options after the section has been read.</param>
    public static IServiceCollection AddRecoverKv(
        this IServiceCollection services, Action<RecoverKvOptions>? configure = null) =>
        Add(services, null, FromSection(RecoverKvOptions.SectionName), configure).OrConnectionString(null);

    /// <summary>Registers a client with the options of a configuration section.</summary>
    /// <param name="services">The application's services.</param>
    /// <param name="section">The section that has <c>Endpoints</c> and the other options.</param>
    /// <param name="configure">Changes the options after the section has been read.</param>
    public static IServiceCollection AddRecoverKv(
        this IServiceCollection services, IConfiguration section, Action<RecoverKvOptions>? configure = null) =>
        Add(services, null, FromSection(section), configure);

    /// <summary>Registers a client for the given nodes.</summary>
    /// <param name="services">The application's services.</param>
    /// <param name="endpoints">The nodes, such as <c>"kv1:4051,kv2:4051"</c>, or a connection string.</param>
    /// <param name="configure">Sets further options.</param>
    public static IServiceCollection AddRecoverKv(
        this IServiceCollection services, string endpoints, Action<RecoverKvOptions>? configure = null) =>
        Add(services, null, (options, _) => options.Endpoints = endpoints, configure);

    /// <summary>Registers a keyed client with the options of the configuration section <c>RecoverKV:NAME</c>. If they
    /// have no endpoints, it uses <c>ConnectionStrings:NAME</c>.</summary>
    /// <param name="services">The application's services.</param>
    /// <param name="name">The service key of the client, and the name of its options.</param>
    /// <param name="configure">Changes the options after the section has been read.</param>
    public static IServiceCollection AddKeyedRecoverKv(
        this IServiceCollection services, string name, Action<RecoverKvOptions>? configure = null) =>
        Add(services, Checked(name), FromSection($"{RecoverKvOptions.SectionName}:{name}"), configure)
            .OrConnectionString(name);

    /// <summary>Registers a keyed client with the options of a configuration section.</summary>
    /// <param name="services">The application's services.</param>
    /// <param name="name">The service key of the client, and the name of its options.</param>
    /// <param name="section">The section that has <c>Endpoints</c> and the other options.</param>
    /// <param name="configure">Changes the options after the section has been read.</param>
    public static IServiceCollection AddKeyedRecoverKv(
        this IServiceCollection services, string name, IConfiguration section,
        Action<RecoverKvOptions>? configure = null) =>
        Add(services, Checked(name), FromSection(section), configure);

    /// <summary>Registers a keyed client for the given nodes.</summary>
    /// <param name="services">The application's services.</param>
    /// <param name="name">The service key of the client, and the name of its options.</param>
    /// <param name="endpoints">The nodes, such as <c>"kv1:4051,kv2:4051"</c>, or a connection string.</param>
    /// <param name="configure">Sets further options.</param>
    public static IServiceCollection AddKeyedRecoverKv(
        this IServiceCollection services, string name, string endpoints, Action<RecoverKvOptions>? configure = null) =>
        Add(services, Checked(name), (options, _) => options.Endpoints = endpoints, configure);

    /// <summary>
    /// Registers an <see cref="IDistributedCache"/> that keeps its entries in RecoverKV, through a registered client.
    /// <c>HybridCache</c>, sessions and other users of that interface then use it.
    /// </summary>
    /// <param name="services">The application's services.</param>
    /// <param name="configure">Sets the key prefix and the client.</param>
    public static IServiceCollection AddRecoverKvCache(
        this IServiceCollection services, Action<RecoverKvCacheOptions>? configure = null)
    {
        var builder = services.AddOptions<RecoverKvCacheOptions>();
        if (configure is not null) builder.Configure(configure);
        return services.AddSingleton<IDistributedCache>(provider =>
        {
            var options = provider.GetRequiredService<IOptions<RecoverKvCacheOptions>>().Value;
            return new RecoverKvCache(
                provider.GetClient(options.ClientName), options.KeyPrefix,
                provider.GetService<TimeProvider>() ?? TimeProvider.System);
        });
    }

    /// <summary>The client with this service key, or the one without a key for null.</summary>
    internal static IRecoverKvClient GetClient(this IServiceProvider provider, string? name) => name is null
        ? provider.GetService<IRecoverKvClient>()
            ?? throw new InvalidOperationException("No RecoverKV client is registered; call services.AddRecoverKv().")
        : provider.GetKeyedService<IRecoverKvClient>(name) ?? throw new InvalidOperationException(
            $"No RecoverKV client \"{name}\" is registered; call services.AddKeyedRecoverKv(\"{name}\").");

    private static IServiceCollection Add(
        IServiceCollection services, string? name, Action<RecoverKvOptions, IServiceProvider> read,
        Action<RecoverKvOptions>? configure)
    {
        var options = services.AddOptions<RecoverKvOptions>(name).Configure(read).ValidateOnStart();
        if (configure is not null) options.Configure(configure);
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IValidateOptions<RecoverKvOptions>, OptionsValidator>());
        services.TryAddEnumerable(ServiceDescriptor.Singleton(typeof(IPostConfigureOptions<>), typeof(OptionsCheck<>)));
        // An application's own cache stays.
        if (services.LastOrDefault(each => each.ServiceType == typeof(IOptionsMonitorCache<>)) is { } cache
            && cache.ImplementationType == typeof(OptionsCache<>))
            services.AddSingleton(typeof(IOptionsMonitorCache<>), typeof(CheckedOptionsCache<>));
        services.AddHostedService<HostLogger.Starter>().TryAddSingleton<PartRegistry>();
        if (name is null) services.TryAddSingleton<IRecoverKvClient>(Create);
        else services.TryAddKeyedSingleton<IRecoverKvClient>(name, (provider, _) => Create(provider));
        return services;

        LazyClient Create(IServiceProvider provider) => ClusterLog.Connect(
            name ?? "default", provider.GetRequiredService<IOptionsMonitor<RecoverKvOptions>>().Get(name),
            provider.GetService<ILoggerFactory>()?.CreateLogger(ClusterLog.Category) ?? NullLogger.Instance);
    }

    private static IServiceCollection OrConnectionString(this IServiceCollection services, string? name) =>
        services.AddOptions<RecoverKvOptions>(name).PostConfigure<IServiceProvider>((options, provider) =>
        {
            if (string.IsNullOrWhiteSpace(options.Endpoints) && provider.GetService<IConfiguration>() is { } settings)
                options.Endpoints = settings.GetConnectionString(name ?? RecoverKvOptions.SectionName);
        }).Services;

    private static Action<RecoverKvOptions, IServiceProvider> FromSection(string path) => (options, provider) =>
    {
        if (provider.GetService<IConfiguration>() is { } configuration) options.Read(configuration.GetSection(path));
    };

    private static Action<RecoverKvOptions, IServiceProvider> FromSection(IConfiguration section)
    {
        ArgumentNullException.ThrowIfNull(section);
        return (options, _) => options.Read(section);
    }

    private static string Checked(string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        return name;
    }
}
