using System.Security.Cryptography;

namespace RecoverKV.Client.Contracts;

/// <summary>The credentials of a client that is part of a node, such as a front. Other nodes trust it to say for whom
/// it acts.</summary>
/// <param name="Principal">For whom it acts.</param>
/// <param name="Secret">The cluster's secret; empty where certificates alone authenticate nodes.</param>
internal sealed record Delegation(Principal Principal, Lazy<byte[]> Secret)
{
    /// <summary>The setting that names the user of a front, for the error if it is empty; null for other
    /// clients.</summary>
    internal string? Setting { get; init; }

    /// <summary>The login for the connection on which a node has sent this nonce.</summary>
    internal LoginRequest Request(ReadOnlySpan<byte> nonce) =>
        new() { ActsAs = Principal, Proof = Proof(Secret.Value, nonce, Principal) };

    /// <summary>Proof of the secret that is valid for one principal on one connection.</summary>
    internal static byte[] Proof(byte[] secret, ReadOnlySpan<byte> nonce, Principal principal) =>
        HMACSHA256.HashData(
            secret, (byte[])[.. "recoverkv delegates"u8, .. nonce, .. PrincipalCodec.Encode(principal)]);
}
