using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace RecoverKV.Client.Network;

/// <summary>The trusted CAs, each of which may be a root or an intermediate CA. Immutable.</summary>
/// <remarks>.NET trusts only chains that end in a trusted self-signed certificate. For any other chain it still checks
/// the signatures, constraints and key usages, and reports the missing root as one more error. A chain is therefore
/// also accepted if that is its only error and one of its issuers is a trusted CA. This trusts neither the root above
/// an intermediate CA nor the other intermediate CAs of that root.</remarks>
internal sealed class TrustAnchors(X509Certificate2Collection authorities)
{
    internal const string UnknownCa = "it is not signed by a trusted CA";

    internal const X509ChainStatusFlags NoTrustedRoot =
        X509ChainStatusFlags.UntrustedRoot | X509ChainStatusFlags.PartialChain;

    /// <summary>Returns a policy that trusts only these CAs and downloads nothing.</summary>
    internal X509ChainPolicy NewPolicy()
    {
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        policy.CustomTrustStore.AddRange(authorities);
        return policy;
    }

    /// <summary>Returns why a certificate is not trusted, or null if it is.</summary>
    /// <param name="certificate">The certificate to check.</param>
    /// <param name="intermediates">The certificates that were presented with it.</param>
    /// <param name="use">The extended key usage that it needs.</param>
    /// <param name="policy">Replaces .NET's check of <paramref name="use"/>. It gets a chain that is otherwise valid,
    /// up to but without the trusted CA, and returns its objection.</param>
    internal string? WhyNot(
        X509Certificate2 certificate, X509Certificate2Collection? intermediates, KeyPurpose use,
        Func<IEnumerable<X509Certificate2>, string?>? policy = null)
    {
        using var chain = new X509Chain { ChainPolicy = NewPolicy() };
        if (policy is null) chain.ChainPolicy.ApplicationPolicy.Add(use.Oid);
        chain.ChainPolicy.ExtraStore.AddRange(authorities);
        // Use a CA's configured certificate, with its constraints, instead of a presented one for the same key.
        foreach (var presented in intermediates ?? [])
        {
            if (!authorities.Any(a => IsSameCa(a, presented))) chain.ChainPolicy.ExtraStore.Add(presented);
        }

        try
        {
            return (chain.Build(certificate) ? null : WhyNotAnchored(chain, use))
                ?? policy?.Invoke(chain.ChainElements.Select(e => e.Certificate).TakeWhile(c => !IsTrusted(c)));
        }
        finally
        {
            foreach (var element in chain.ChainElements) element.Certificate.Dispose();
        }
    }

    private string? WhyNotAnchored(X509Chain chain, KeyPurpose use)
    {
        if (chain.ChainStatus.Any(s => s.Status.HasFlag(X509ChainStatusFlags.NotValidForUsage)))
            return $"it is not valid for {use.Name} authentication";
        var anchor = chain.ChainElements.Skip(1).Select(e => e.Certificate).FirstOrDefault(IsTrusted);
        if (anchor is null) return UnknownCa;
        // Not every platform checks the validity period of the last certificate of an incomplete chain.
        if (Credentials.WhyNotCurrent(anchor) is { } why) return $"its CA ({Credentials.Name(anchor)}): {why}";
        foreach (var error in chain.ChainStatus)
        {
            if ((error.Status & ~NoTrustedRoot) != 0) return error.StatusInformation.Trim();
        }

        return chain.ChainStatus.Any(s => (s.Status & NoTrustedRoot) != 0) ? null : UnknownCa;
    }

    private bool IsTrusted(X509Certificate2 issuer) =>
        authorities.Any(a => a.RawDataMemory.Span.SequenceEqual(issuer.RawDataMemory.Span));

    private static bool IsSameCa(X509Certificate2 one, X509Certificate2 other) =>
        one.SubjectName.RawData.AsSpan().SequenceEqual(other.SubjectName.RawData)
        && one.GetPublicKey().AsSpan().SequenceEqual(other.GetPublicKey());
}

/// <summary>An extended key usage, and its name in messages.</summary>
internal sealed record KeyPurpose(string Name, Oid Oid)
{
    internal static KeyPurpose Server { get; } = new("server", new Oid("1.3.6.1.5.5.7.3.1"));

    internal static KeyPurpose Client { get; } = new("client", new Oid("1.3.6.1.5.5.7.3.2"));
}
