using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection;
using RecoverKV.Client.DataProtection;

namespace Microsoft.AspNetCore.DataProtection;

/// <summary>Keeps the key ring of Data Protection in RecoverKV.</summary>
public static class RecoverKvDataProtectionExtensions
{
    /// <summary>Stores the key ring through a registered client, and reloads it when another instance changes it. The
    /// keys are not encrypted unless a method such as <c>ProtectKeysWithCertificate</c> is called too.</summary>
    /// <param name="builder">The result of <c>AddDataProtection</c>.</param>
    /// <param name="keyPrefix">The prefix of the ring's keys in the store.</param>
    /// <param name="clientName">The service key of the client, or null for the client without a key.</param>
    public static IDataProtectionBuilder PersistKeysToRecoverKv(
        this IDataProtectionBuilder builder, string keyPrefix = "data-protection/", string? clientName = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(keyPrefix);
        var services = builder.Services;
        services.AddSingleton(provider => new KeyRepository(provider.GetClient(clientName), keyPrefix));
        services.AddOptions<KeyManagementOptions>()
            .Configure<KeyRepository>((options, repository) => options.XmlRepository = repository);
        // An application's own manager stays in place.
        if (services.Last(each => each.ServiceType == typeof(IKeyManager)).ImplementationType == typeof(XmlKeyManager))
        {
            services.AddSingleton<XmlKeyManager>().AddSingleton<IKeyManager, ExpiringKeyManager>()
                .AddHostedService<KeyRingWatcher>();
        }

        return builder;
    }
}
