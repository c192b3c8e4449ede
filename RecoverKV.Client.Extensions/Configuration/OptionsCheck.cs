using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace RecoverKV.Client.Extensions;

/// <summary>Lets the live settings try a change on the application's options before it is published. The container
/// creates one for each type of options that is used, and only those that are bound to configuration take part.
/// </summary>
[UnconditionalSuppressMessage(
    "Trimming", "IL2091",
    Justification = "Only OptionsFactory<T> asks for it, which keeps the constructor. A trimmed application's "
        + "container refuses an annotation that the service type lacks.")]
internal sealed class OptionsCheck<T> : IPostConfigureOptions<T>
    where T : class
{
    public OptionsCheck(IServiceProvider services, IEnumerable<IOptionsChangeTokenSource<T>> bindings)
    {
        foreach (var name in bindings.Select(binding => binding.Name ?? Options.DefaultName).Distinct())
        {
            foreach (var settings in RecoverKvConfigurationProvider.In(services.GetService<IConfiguration>()))
                settings.Checks.Enqueue((typeof(T).Name, () => Create(services, name), () => Forget(services, name)));
        }
    }

    public void PostConfigure(string? name, T options)
    {
    }

    private static void Forget(IServiceProvider services, string name) =>
        services.GetRequiredService<IOptionsMonitorCache<T>>().TryRemove(name);

    private static void Create(IServiceProvider services, string name)
    {
        using var scope = services.CreateScope();
        scope.ServiceProvider.GetRequiredService<IOptionsFactory<T>>().Create(name);
    }
}

/// <summary>The cache of <see cref="IOptionsMonitor{TOptions}"/>. A check bypasses it, so that options which depend on
/// others see the same change, and so that no rejected value is kept.</summary>
internal sealed class CheckedOptionsCache<
    [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicParameterlessConstructor)] T> : OptionsCache<T>
    where T : class
{
    public override T GetOrAdd(string? name, Func<T> createOptions) =>
        RecoverKvConfigurationProvider.IsChecking ? createOptions() : base.GetOrAdd(name, createOptions);
}
