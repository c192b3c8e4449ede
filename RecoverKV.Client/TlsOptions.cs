namespace RecoverKV.Client;

/// <summary>
/// Settings for TLS 1.2 or 1.3 between a client and the nodes. All files are in PEM format. They are read again for
/// each connection, so you can rotate them while the client runs.
/// </summary>
public sealed record TlsOptions
{
    /// <summary>
    /// The path of the file with the CA certificates that sign the nodes' certificates. No other CA is trusted. A
    /// node's certificate must name the host that the client connects to.
    /// </summary>
    public required string Authority { get; init; }

    /// <summary>
    /// The path of the file with the client's certificate and any intermediate certificates. It can be null if the
    /// nodes do not require one (<c>recoverkv.tls.client-certificates = optional</c>).
    /// </summary>
    public string? Certificate { get; init; }

    /// <summary>The path of the file with the unencrypted private key of <see cref="Certificate"/>.</summary>
    public string? Key { get; init; }
}
