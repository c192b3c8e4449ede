using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace RecoverKV.Client.Network;

/// <summary>Combines a certificate with its private key, or reports why that is not possible.</summary>
internal static class PrivateKeys
{
    private const string Rsa = "RSA", Ecdsa = "ECDSA";

    /// <summary>The first certificate of a file, with its key.</summary>
    /// <exception cref="BadCredentialsException">The key is unusable, or belongs to another certificate.</exception>
    internal static X509Certificate2 Join(PemFile certificates, PemFile key)
    {
        var chain = certificates.Certificates();
        var algorithm = AlgorithmName(chain[0].GetKeyAlgorithm());
        var block = key.Blocks().Find(b => b.Label.EndsWith("PRIVATE KEY", StringComparison.Ordinal))
            ?? throw key.Lacks("a private key");
        if (block.Label.Contains("ENCRYPTED", StringComparison.Ordinal)
            || block.Body?.Contains("ENCRYPTED", StringComparison.Ordinal) == true)
            throw new BadCredentialsException(
                key.Kind, key.Path, "expected an unencrypted private key; remove its password with `openssl pkey`");

        var bytes = key.Decode(block);
        var pem = PemEncoding.WriteString(block.Label, bytes);
        if (TryJoin(chain[0], pem) is { } joined) return joined;

        if (algorithm is not (Rsa or Ecdsa))
            throw new BadCredentialsException(
                certificates.Kind, certificates.Path,
                $"the certificate's key algorithm, {algorithm}, is not supported; use {Rsa} or {Ecdsa}: create a key "
                + "with `openssl genrsa 2048`, and have the same CA issue a certificate with the same names for it");
        var own = AlgorithmOf(key, block, bytes);
        if (own is Rsa or Ecdsa && !IsValid(own, pem))
            throw key.Refuse(block, $"is damaged, or is an {own} key of a kind that is not supported");
        foreach (var other in chain.Skip(1))
        {
            using var match = TryJoin(other, pem);
            if (match is not null)
                throw new BadCredentialsException(
                    certificates.Kind, certificates.Path,
                    $"the certificate of the key ({Credentials.Name(other)}) must come first, before those of its CAs");
        }

        throw new BadCredentialsException(
            key.Kind, key.Path,
            $"expected the private key, in PEM format, of the certificate in {certificates.Path}, but "
            + (own == algorithm
                ? "this key belongs to another certificate"
                : $"this key is {own} and the certificate's is {algorithm}"));
    }

    private static X509Certificate2? TryJoin(X509Certificate2 certificate, string key)
    {
        try
        {
            return X509Certificate2.CreateFromPem(certificate.ExportCertificatePem(), key);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException or NotSupportedException)
        {
            return null;
        }
    }

    private static bool IsValid(string algorithm, string pem)
    {
        using AsymmetricAlgorithm key = algorithm == Rsa ? RSA.Create() : ECDsa.Create();
        try
        {
            key.ImportFromPem(pem);
            return true;
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException or NotSupportedException)
        {
            return false;
        }
    }

    private static string AlgorithmOf(PemFile key, PemBlock block, byte[] bytes)
    {
        if (block.Label == "RSA PRIVATE KEY") return Rsa;
        if (block.Label == "EC PRIVATE KEY") return Ecdsa;
        if (block.Label != "PRIVATE KEY")
            throw key.Refuse(block, $"is not supported; expected an {Rsa} or {Ecdsa} key as openssl writes it");
        try
        {
            // PKCS#8 starts with a version and the identifier of the algorithm.
            var info = new AsnReader(bytes, AsnEncodingRules.BER).ReadSequence();
            info.ReadInteger();
            return AlgorithmName(info.ReadSequence().ReadObjectIdentifier());
        }
        catch (AsnContentException)
        {
            throw key.Refuse(block, "is damaged: it is not a complete PKCS#8 key");
        }
    }

    private static string AlgorithmName(string oid) => oid switch
    {
        "1.2.840.113549.1.1.1" => Rsa,
        "1.2.840.10045.2.1" => Ecdsa,
        "1.2.840.113549.1.1.10" => "RSA-PSS",
        "1.2.840.10040.4.1" => "DSA",
        "1.3.101.110" => "X25519",
        "1.3.101.112" => "Ed25519",
        "1.3.101.113" => "Ed448",
        _ => $"OID {oid}",
    };
}
