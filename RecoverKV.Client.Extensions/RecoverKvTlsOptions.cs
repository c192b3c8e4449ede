using Microsoft.Extensions.Configuration;

namespace RecoverKV.Client.Extensions;

/// <summary>The PEM files for TLS. They are read again for each connection, so they can be rotated.</summary>
public sealed class RecoverKvTlsOptions
{
    private static readonly string[] s_names = [nameof(Authority), nameof(Certificate), nameof(Key)];

    /// <inheritdoc cref="TlsOptions.Authority"/>
    public string? Authority { get; set; }

    /// <inheritdoc cref="TlsOptions.Certificate"/>
    public string? Certificate { get; set; }

    /// <summary>The path of the file with the unencrypted private key of <see cref="Certificate"/>.</summary>
    public string? Key { get; set; }

    /// <summary>Takes the values that a configuration section has, and keeps the others.</summary>
    /// <exception cref="InvalidOperationException">The section has another setting. Ignoring it could leave the
    /// connections unencrypted.</exception>
    internal void Read(IConfigurationSection section)
    {
        var unknown = string.IsNullOrEmpty(section.Value)
            ? section.GetChildren().FirstOrDefault(c => !s_names.Contains(c.Key, StringComparer.OrdinalIgnoreCase))
            : section;
        if (unknown is not null)
        {
            throw new InvalidOperationException(
                $"{unknown.Path} is not a setting; expected {string.Join(", ", s_names)} under {section.Path}.");
        }

        Authority = section[nameof(Authority)] ?? Authority;
        Certificate = section[nameof(Certificate)] ?? Certificate;
        Key = section[nameof(Key)] ?? Key;
    }

    internal TlsOptions? Resolve() => (OrNull(Authority), OrNull(Certificate), OrNull(Key)) switch
    {
        (null, null, null) => null,
        (null, _, _) => throw new ArgumentException("Tls.Authority is not set; TLS needs the file of the nodes' CA."),
        var (authority, certificate, key) => new() { Authority = authority, Certificate = certificate, Key = key },
    };

    private static string? OrNull(string? path) => string.IsNullOrEmpty(path) ? null : path;
}
