using System.Diagnostics.CodeAnalysis;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace RecoverKV.Client.Network;

/// <summary>A file that credentials are read from.</summary>
internal enum CredentialsFile
{
    /// <summary>The certificates of the trusted CAs.</summary>
    Authority,

    /// <summary>This side's certificate.</summary>
    Certificate,

    /// <summary>Its private key.</summary>
    Key,
}

/// <summary>A credentials file cannot be used. The message gives the reason, but not that file's path.</summary>
internal sealed class BadCredentialsException(
    CredentialsFile file, string path, string message, Exception? inner = null)
    : Exception(message, inner)
{
    internal CredentialsFile File => file;

    internal string Path => path;
}

/// <summary>The certificate and the trusted CAs of one side of a TLS connection. Immutable.</summary>
/// <remarks>
/// In <see cref="ConnectAsync"/> and <see cref="AcceptAsync"/>, an untrusted certificate does not fail the TLS
/// handshake, so that the reason can be reported to both sides. The caller must check <see cref="Secured.Objection"/>
/// before it trusts anything from the connection.
/// </remarks>
internal sealed class Credentials
{
    /// <summary>The enabled TLS versions.</summary>
    internal const SslProtocols Versions = SslProtocols.Tls12 | SslProtocols.Tls13;

    // Every connection loads the files again, to follow a rotation. Unchanged ones are not parsed again.
    private static Loaded? s_last;

    private readonly TrustAnchors _authorities;
    private readonly SslStreamCertificateContext? _own;

    private Credentials(
        X509Certificate2Collection authorities, X509Certificate2? certificate, X509Certificate2Collection between)
    {
        (_authorities, Trusted, Certificate) = (new TrustAnchors(authorities), [.. authorities], certificate);
        if (certificate is not null) _own = SslStreamCertificateContext.Create(certificate, between, offline: true);
    }

    /// <summary>The certificates in the file of the trusted CAs.</summary>
    internal IReadOnlyList<X509Certificate2> Trusted { get; }

    /// <summary>The certificate that this side presents; null if it has none.</summary>
    internal X509Certificate2? Certificate { get; }

    /// <summary>
    /// Loads the credentials, and checks the certificate's validity period and that the key matches it.
    /// </summary>
    /// <exception cref="BadCredentialsException">One of the files cannot be used.</exception>
    internal static Credentials Load(string authority, string? certificate, string? key)
    {
        var texts = Texts.Read(authority, certificate, key);
        if (s_last is var (known, last) && known == texts
            && (last.Certificate is not { } own || WhyNotCurrent(own) is null))
            return last;
        return (s_last = new Loaded(texts, Parse(texts))).Credentials;
    }

    /// <inheritdoc cref="Load"/>
    internal static Credentials Parse(Texts texts)
    {
        var authorities = texts.Authority.Certificates();
        if (texts.Certificate is null) return new Credentials(authorities, null, []);
        var chain = texts.Certificate.Certificates();
        var own = PrivateKeys.Join(texts.Certificate, texts.Key!);
        chain.RemoveAt(0);
        try
        {
            return WhyNotCurrent(own) is { } why
                ? throw new BadCredentialsException(CredentialsFile.Certificate, texts.Certificate.Path, why)
                : new Credentials(authorities, TlsKeys.Usable(own), chain);
        }
        catch (Exception e) when (e is CryptographicException or NotSupportedException)
        {
            throw new BadCredentialsException(
                CredentialsFile.Certificate, texts.Certificate.Path,
                $"expected a valid certificate ({e.Message.TrimEnd('.')})", e);
        }
    }

    /// <summary>
    /// Returns why a peer that trusts the same CAs would reject this side's certificate; null if the peer would accept
    /// it, or if there is no certificate.
    /// </summary>
    /// <param name="asServer">Whether to check it for server authentication as well as client authentication.</param>
    internal string? WhyNotOwn(bool asServer)
    {
        if (Certificate is null) return null;
        var between = new X509Certificate2Collection();
        foreach (var one in _own!.IntermediateCertificates) between.Add(one);
        return WhyNot(Certificate, between, KeyPurpose.Client)
            ?? (asServer ? WhyNot(Certificate, between, KeyPurpose.Server) : null);
    }

    /// <summary>
    /// Performs the TLS handshake as the client. The caller checks the host name with <see cref="WhyNotHost"/>, if
    /// required.
    /// </summary>
    /// <param name="stream">The connection. The result takes ownership of it.</param>
    /// <param name="host">The server's host name.</param>
    /// <param name="cancellation">Cancels the handshake.</param>
    /// <exception cref="IOException">The TLS handshake failed.</exception>
    internal Task<Secured> ConnectAsync(Stream stream, string host, CancellationToken cancellation) => SecureAsync(
        stream, KeyPurpose.Server, (secure, check) => secure.AuthenticateAsClientAsync(
            ClientOptions(host, check), cancellation));

    /// <summary>Performs the TLS handshake as the server, and requests the client's certificate.</summary>
    /// <param name="stream">The connection. The result takes ownership of it.</param>
    /// <param name="cancellation">Cancels the handshake.</param>
    /// <exception cref="IOException">The TLS handshake failed.</exception>
    internal Task<Secured> AcceptAsync(Stream stream, CancellationToken cancellation) => SecureAsync(
        stream, KeyPurpose.Client,
        (secure, check) => secure.AuthenticateAsServerAsync(ServerOptions(check), cancellation));

    /// <summary>Returns TLS client options that accept only a trusted certificate for this host.</summary>
    internal SslClientAuthenticationOptions ClientOptions(string host) =>
        ClientOptions(host, (_, certificate, chain, _) =>
            certificate is X509Certificate2 shown && WhyNotServer(shown, chain, host) is null);

    private SslClientAuthenticationOptions ClientOptions(
        string host, RemoteCertificateValidationCallback check) => new()
        {
            TargetHost = host,
            EnabledSslProtocols = Versions,
            ClientCertificateContext = _own,
            CertificateRevocationCheckMode = X509RevocationMode.NoCheck,
            CertificateChainPolicy = _authorities.NewPolicy(),
            RemoteCertificateValidationCallback = check,
            AllowRenegotiation = false,
            AllowTlsResume = false,
        };

    /// <summary>Returns TLS server options that request a client certificate.</summary>
    /// <param name="check">Validates the client's certificate.</param>
    internal SslServerAuthenticationOptions ServerOptions(RemoteCertificateValidationCallback check) => new()
    {
        ServerCertificateContext = _own,
        ClientCertificateRequired = true,
        EnabledSslProtocols = Versions,
        CertificateRevocationCheckMode = X509RevocationMode.NoCheck,
        CertificateChainPolicy = _authorities.NewPolicy(),
        RemoteCertificateValidationCallback = check,
        AllowRenegotiation = false,
        AllowTlsResume = false,
    };

    /// <summary>Why a client's certificate is not trusted; null if it is.</summary>
    /// <param name="certificate">The client's certificate.</param>
    /// <param name="chain">Holds the intermediate certificates that the client sent.</param>
    internal string? WhyNotClient(X509Certificate2 certificate, X509Chain? chain) =>
        WhyNot(certificate, chain?.ChainPolicy.ExtraStore, KeyPurpose.Client);

    /// <summary>Why a server's certificate is not trusted for this host; null if it is.</summary>
    internal string? WhyNotServer(X509Certificate2 certificate, X509Chain? chain, string host) =>
        WhyNot(certificate, chain?.ChainPolicy.ExtraStore, KeyPurpose.Server) ?? WhyNotHost(certificate, host);

    /// <summary>Why a server's certificate is not valid for this host; null if it is.</summary>
    internal static string? WhyNotHost(X509Certificate2 certificate, string host)
    {
        try
        {
            if (certificate.MatchesHostname(host, allowCommonName: false)) return null;
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            // The certificate's names are malformed, or the host is not a valid DNS name or IP address.
        }

        return $"its certificate ({Name(certificate)}) is not valid for the host {host}";
    }

    private string? WhyNot(X509Certificate2 certificate, X509Certificate2Collection? between, KeyPurpose use) =>
        (WhyNotCurrent(certificate) ?? _authorities.WhyNot(certificate, between, use)) is { } why
            ? $"its certificate ({Name(certificate)}): {why}"
            : null;

    [SuppressMessage(
        "Security", "CA5359", Justification = "Secured.Objection says it, which is looked at before anything else.")]
    private async Task<Secured> SecureAsync(
        Stream stream, KeyPurpose use, Func<SslStream, RemoteCertificateValidationCallback, Task> handshake)
    {
        X509Certificate2? shown = null;
        var objection = "it presented no certificate";
        var secure = new SslStream(stream);
        try
        {
            await handshake(secure, Check).ConfigureAwait(false);
            return new Secured(secure, shown, objection);
        }
        catch (Exception e)
        {
            await secure.DisposeAsync().ConfigureAwait(false);
            // Cancellation and socket errors are not TLS failures.
            if (e is OperationCanceledException or IOException { InnerException: SocketException }) throw;
            var cause = e;
            while (cause.InnerException is { } inner) cause = inner;
            throw new IOException(
                $"the TLS handshake failed: {Printable.Excerpt(cause.Message.TrimEnd('.'), 200)}");
        }

        bool Check(object _, X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors)
        {
            if (certificate is null) return true;
            objection = "its certificate cannot be read";
            try
            {
                shown = X509CertificateLoader.LoadCertificate(certificate.GetRawCertData());
                objection = WhyNot(shown, chain?.ChainPolicy.ExtraStore, use);
            }
            catch (CryptographicException)
            {
                // The certificate is malformed, so the objection set above stands.
            }

            return true;
        }
    }

    /// <summary>The certificate's name for use in messages. It is untrusted text, so it is sanitized.</summary>
    internal static string Name(X509Certificate2 certificate)
    {
        const int limit = 64;
        return Printable.Excerpt(certificate.GetNameInfo(X509NameType.SimpleName, forIssuer: false), limit);
    }

    /// <summary>Returns why a certificate is outside its validity period, or null if it is within it.</summary>
    internal static string? WhyNotCurrent(X509Certificate2 certificate)
    {
        var now = DateTime.UtcNow;
        return now > certificate.NotAfter.ToUniversalTime()
            ? $"it expired on {certificate.NotAfter.ToUniversalTime():u}"
            : now < certificate.NotBefore.ToUniversalTime()
                ? $"it is not valid before {certificate.NotBefore.ToUniversalTime():u}"
            : null;
    }

    private sealed record Loaded(Texts Texts, Credentials Credentials);

    /// <summary>The paths and contents of the files. Two instances are equal if no file has changed.</summary>
    internal sealed record Texts(PemFile Authority, PemFile? Certificate, PemFile? Key)
    {
        /// <exception cref="BadCredentialsException">A file is missing or cannot be read.</exception>
        internal static Texts Read(string authority, string? certificate, string? key)
        {
            if (string.IsNullOrEmpty(certificate) != string.IsNullOrEmpty(key))
            {
                var missing = string.IsNullOrEmpty(key) ? CredentialsFile.Key : CredentialsFile.Certificate;
                throw new BadCredentialsException(missing, "", "expected both a certificate and its key, or neither");
            }

            var trusted = PemFile.Read(authority, CredentialsFile.Authority);
            return string.IsNullOrEmpty(certificate)
                ? new Texts(trusted, null, null)
                : new Texts(
                    trusted, PemFile.Read(certificate, CredentialsFile.Certificate),
                    PemFile.Read(key!, CredentialsFile.Key));
        }
    }
}

/// <summary>A TLS connection, and the result of validating the peer's certificate.</summary>
/// <param name="Stream">The encrypted stream.</param>
/// <param name="Certificate">The peer's certificate; null if it presented none, or it could not be loaded.</param>
/// <param name="Objection">Why the peer is not trusted; null if it is.</param>
internal sealed record Secured(SslStream Stream, X509Certificate2? Certificate, string? Objection);
