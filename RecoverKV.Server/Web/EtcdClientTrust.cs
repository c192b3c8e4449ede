using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using RecoverKV.Client.Network;

namespace RecoverKV.Server.Web;

/// <summary>Decides which clients <c>etcd.authority</c> admits. .NET builds and validates each chain. This class adds
/// etcd's choice of trust anchors, extended key usages and algorithms.</summary>
internal static class EtcdClientTrust
{
    private const string AnyUsage = "2.5.29.37.0", Rsa = "1.2.840.113549.1.1.1", Ed25519 = "1.3.101.112";

    // The identifiers of curves, in DER.
    private const string P224 = "06052B81040021", P256 = "06082A8648CE3D030107";
    private const string P384 = "06052B81040022", P521 = "06052B81040023";

    // RSA-PSS, then RSA and ECDSA with SHA-256, SHA-384 and SHA-512.
    private static readonly HashSet<string?> Signatures =
    [
        "1.2.840.113549.1.1.10", "1.2.840.113549.1.1.11", "1.2.840.113549.1.1.12", "1.2.840.113549.1.1.13",
        "1.2.840.10045.4.3.2", "1.2.840.10045.4.3.3", "1.2.840.10045.4.3.4", Ed25519,
    ];

    /// <summary>Why a client is rejected that sends this certificate and these others; null if it is not.</summary>
    public static string? WhyNot(
        IReadOnlyList<X509Certificate2> trusted, X509Certificate2 client, X509Certificate2Collection sent)
    {
        try
        {
            var why = Credentials.WhyNotCurrent(client)
                ?? (trusted.Any(one => one.RawDataMemory.Span.SequenceEqual(client.RawDataMemory.Span))
                    ? WhyNotListed(client)
                    : WhyNotIssued(trusted, client, sent));
            return why is null ? null : $"its certificate ({Credentials.Name(client)}): {why}";
        }
        catch (CryptographicException)
        {
            return "its certificate, or that of a CA, is malformed";
        }
    }

    // A certificate that is itself trusted needs no issuer.
    private static string? WhyNotListed(X509Certificate2 client)
    {
        const X509ChainStatusFlags ofIssuer = TrustAnchors.NoTrustedRoot | X509ChainStatusFlags.NotSignatureValid;
        using var chain = new X509Chain { ChainPolicy = new TrustAnchors([]).NewPolicy() };
        chain.Build(client);
        foreach (var element in chain.ChainElements) element.Certificate.Dispose();
        return chain.ChainStatus.Where(error => (error.Status & ~ofIssuer) != 0)
            .Select(error => error.StatusInformation.Trim()).FirstOrDefault() ?? WhyNotAllowed([], client);
    }

    // .NET tries only one chain, so each CA gets its own attempt: two may have the same name, or one may have expired.
    private static string? WhyNotIssued(
        IReadOnlyList<X509Certificate2> trusted, X509Certificate2 client, X509Certificate2Collection sent)
    {
        var why = TrustAnchors.UnknownCa;
        foreach (var ca in trusted.Where(ca => sent.Append(client).Any(one => NamesIssuer(one, ca)) && IsCa(ca)))
        {
            why = new TrustAnchors([ca]).WhyNot(client, sent, KeyPurpose.Client, all => WhyNotAllowed([.. all], ca));
            if (why is null) return null;
            if (why == TrustAnchors.UnknownCa && NamesIssuer(client, client))
                why = "it has the subject of its CA, and counts as self-signed; if it is yours, append it to the file "
                    + "of recoverkv.etcd.authority, or issue it again with another subject";
        }

        return why;
    }

    private static string? WhyNotAllowed(X509Certificate2[] signed, X509Certificate2 anchor) =>
        !signed.Append(anchor).All(IsForClients) ? "it is not valid for client authentication"
        : signed.Append(anchor).Where((one, depth) => !HasAllowedKey(one, isIssuer: depth > 0)).Any()
            ? "its chain has a key that is not RSA, P-256, P-384, P-521 or Ed25519"
        : signed.Select(one => one.SignatureAlgorithm).FirstOrDefault(oid => !Signatures.Contains(oid.Value)) is { } bad
            ? $"its chain is signed with {bad.FriendlyName ?? bad.Value}; issue it again with SHA-256"
        : null;

    private static bool NamesIssuer(X509Certificate2 certificate, X509Certificate2 issuer) =>
        certificate.IssuerName.RawData.AsSpan().SequenceEqual(issuer.SubjectName.RawData);

    private static bool IsCa(X509Certificate2 certificate) => certificate.Version < 3
        || certificate.Extensions.OfType<X509BasicConstraintsExtension>().Any(basic => basic.CertificateAuthority);

    private static bool IsForClients(X509Certificate2 certificate) =>
        certificate.Extensions.OfType<X509EnhancedKeyUsageExtension>().All(usages => usages.EnhancedKeyUsages
            .Cast<Oid>().Any(usage => usage.Value == AnyUsage || usage.Value == KeyPurpose.Client.Oid.Value));

    private static bool HasAllowedKey(X509Certificate2 certificate, bool isIssuer) =>
        certificate.GetKeyAlgorithm() is Rsa or Ed25519
        || certificate.GetKeyAlgorithmParametersString() is P256 or P384 or P521
        || (isIssuer && certificate.GetKeyAlgorithmParametersString() is P224);
}
