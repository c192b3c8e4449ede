using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Extensions;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Registers singleton views. They start to load with the host, and do not delay its start.</summary>
/// <remarks>A view of strings reads each value as text, unless it is one quoted JSON string.</remarks>
public static class RecoverKvViewExtensions
{
    /// <summary>Registers a <see cref="LiveView{T}"/> of JSON values, with the web defaults.</summary>
    [RequiresUnreferencedCode(RecoverKvJsonExtensions.Reflection)]
    [RequiresDynamicCode(RecoverKvJsonExtensions.Reflection)]
    public static IServiceCollection AddRecoverKvView<T>(
        this IServiceCollection services, Key prefix, string? clientName = null, object? serviceKey = null) =>
        services.AddRecoverKvView(prefix, RecoverKvJsonExtensions.TypeInfo<T>(null), clientName, serviceKey);

    /// <summary>Registers a <see cref="LiveView{T}"/> of JSON values, without reflection.</summary>
    public static IServiceCollection AddRecoverKvView<T>(
        this IServiceCollection services, Key prefix, JsonTypeInfo<T> typeInfo, string? clientName = null,
        object? serviceKey = null)
    {
        ArgumentNullException.ThrowIfNull(typeInfo);
        return services.AddRecoverKvView<T>(prefix, item => Parse(item, typeInfo), clientName, serviceKey);
    }

    /// <summary>Registers a <see cref="LiveView{T}"/> of values in any format.</summary>
    /// <param name="services">The application's services.</param>
    /// <param name="prefix">The prefix of the keys, such as <c>"prices/"</c>.</param>
    /// <param name="parse">Parses a value, such as <c>item => item.Text</c>.</param>
    /// <param name="clientName">The name of a keyed client, or null for the default one.</param>
    /// <param name="serviceKey">The service key of the view, if there are several of one type.</param>
    public static IServiceCollection AddRecoverKvView<T>(
        this IServiceCollection services, Key prefix, Func<KeyValue, T?> parse, string? clientName = null,
        object? serviceKey = null)
    {
        ArgumentNullException.ThrowIfNull(parse);
        if (services.Any(s => s.ServiceType == typeof(LiveView<T>) && Equals(s.ServiceKey, serviceKey)))
            throw new InvalidOperationException(
                $"A view of {typeof(T).Name} is already registered; give that of \"{prefix}\" its own serviceKey.");
        return services
            .AddKeyedSingleton(serviceKey, (provider, _) => new LiveView<T>(
                provider.GetClient(clientName), prefix, parse,
                provider.GetService<ILoggerFactory>()?.CreateLogger("RecoverKV.Client.View"),
                provider.GetService<TimeProvider>()))
            .AddSingleton<IHostedService>(provider =>
                new Starter(() => provider.GetRequiredKeyedService<LiveView<T>>(serviceKey)));
    }

    private static T? Parse<T>(KeyValue item, JsonTypeInfo<T> typeInfo)
    {
        if (typeof(T) != typeof(string)) return item.Json(typeInfo);
        try
        {
            if (item.Text.AsSpan().TrimStart().StartsWith('"')) return item.Json(typeInfo);
        }
        catch (JsonException)
        {
            // It is text that begins with a quote.
        }

        return (T)(object)item.Text;
    }

    // The container disposes the view, so it stays current for the last requests of a shutdown.
    private sealed class Starter(Func<object> resolve) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => Task.FromResult(resolve());

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
