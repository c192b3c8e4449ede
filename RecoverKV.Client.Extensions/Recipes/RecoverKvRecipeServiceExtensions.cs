using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RecoverKV.Client;
using RecoverKV.Client.Coordination;
using RecoverKV.Client.Extensions;
using RecoverKV.Client.Extensions.Recipes;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Runs the recipes of <see cref="RecoverKvRecipeExtensions"/> from a host's start until its stop.</summary>
public static class RecoverKvRecipeServiceExtensions
{
    /// <summary>Runs a job whenever this process leads an election. Each term has its own service scope.</summary>
    /// <param name="services">The application's services.</param>
    /// <param name="election">The name of the election.</param>
    /// <param name="options">The announced value and the time to live.</param>
    /// <param name="clientName">The name of a keyed client, or null for the default one.</param>
    public static IServiceCollection AddRecoverKvLeader<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TJob>(
        this IServiceCollection services, string election, LeaderOptions? options = null, string? clientName = null)
        where TJob : class, ILeaderJob
    {
        ArgumentException.ThrowIfNullOrEmpty(election);
        services.TryAddScoped<TJob>();
        return Add(services, clientName, (provider, client, stop) => client.RunWhileLeaderAsync(
            election, (leadership, term) => RunJobAsync<TJob>(provider, leadership, term), options,
            LoggerOf(provider, "Leader"), provider.GetService<TimeProvider>(), stop));
    }

    /// <summary>Keeps a key present while the host runs.</summary>
    /// <param name="services">The application's services.</param>
    /// <param name="key">The key.</param>
    /// <param name="value">Returns the value. It is called once, after the web server has started.</param>
    /// <param name="options">The time to live.</param>
    /// <param name="clientName">The name of a keyed client, or null for the default one.</param>
    public static IServiceCollection AddRecoverKvRegistration(
        this IServiceCollection services, Key key, Func<IServiceProvider, string> value,
        RegistrationOptions? options = null, string? clientName = null)
    {
        ArgumentNullException.ThrowIfNull(value);
        return Add(services, clientName, (provider, client, stop) => client.KeepRegisteredAsync(
            key, value(provider), options, LoggerOf(provider, "Registration"), provider.GetService<TimeProvider>(),
            stop));
    }

    /// <summary>Keeps a key present while the host runs. A string is stored as it is, and any other value as
    /// JSON with the web defaults.</summary>
    [RequiresUnreferencedCode(RecoverKvJsonExtensions.Reflection)]
    [RequiresDynamicCode(RecoverKvJsonExtensions.Reflection)]
    public static IServiceCollection AddRecoverKvRegistration<T>(
        this IServiceCollection services, Key key, Func<IServiceProvider, T> value,
        RegistrationOptions? options = null, string? clientName = null) =>
        services.AddRecoverKvRegistration(key, value, RecoverKvJsonExtensions.TypeInfo<T>(null), options, clientName);

    /// <summary>Keeps a key with a JSON value, or a plain string, present while the host runs.</summary>
    /// <param name="services">The application's services.</param>
    /// <param name="key">The key.</param>
    /// <param name="value">Returns the value. It is called once, after the web server has started.</param>
    /// <param name="typeInfo">Serializes the value.</param>
    /// <param name="options">The time to live.</param>
    /// <param name="clientName">The name of a keyed client, or null for the default one.</param>
    // Without the lower priority, options written as new() would be ambiguous.
    [OverloadResolutionPriority(-1)]
    public static IServiceCollection AddRecoverKvRegistration<T>(
        this IServiceCollection services, Key key, Func<IServiceProvider, T> value, JsonTypeInfo<T> typeInfo,
        RegistrationOptions? options = null, string? clientName = null)
    {
        ArgumentNullException.ThrowIfNull(value);
        ArgumentNullException.ThrowIfNull(typeInfo);
        var text = value as Func<IServiceProvider, string>
            ?? (provider => JsonSerializer.Serialize(value(provider), typeInfo));
        return services.AddRecoverKvRegistration(key, text, options, clientName);
    }

    // AddHostedService would keep only the first recipe.
    private static IServiceCollection Add(
        IServiceCollection services, string? clientName,
        Func<IServiceProvider, IRecoverKvClient, CancellationToken, Task> run) =>
        services.AddSingleton<IHostedService>(provider =>
        {
            // A client that is resolved before the service is disposed after it.
            var client = provider.GetClient(clientName);
            return new RecipeService(stop => run(provider, client, stop));
        });

    private static ILogger? LoggerOf(IServiceProvider provider, string recipe) =>
        provider.GetService<ILoggerFactory>()?.CreateLogger($"RecoverKV.Client.{recipe}");

    private static async Task RunJobAsync<TJob>(
        IServiceProvider provider, Leadership leadership, CancellationToken term) where TJob : ILeaderJob
    {
        var scope = provider.CreateAsyncScope();
        await using (scope.ConfigureAwait(false))
            await scope.ServiceProvider.GetRequiredService<TJob>().RunAsync(leadership, term).ConfigureAwait(false);
    }
}
