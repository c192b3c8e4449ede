using System.Security.Cryptography;
using System.Text;

namespace RecoverKV.Client.Contracts;

/// <summary>The credentials of a client that is part of a node, such as a front. Other nodes trust it to say for whom
/// it acts.</summary>
/// <param name="Principal">For whom it acts.</param>
/// <param name="Secret">The cluster's secret; empty where certificates alone authenticate nodes.</param>
internal sealed record Delegation(Principal Principal, Lazy<byte[]> Secret)
{
    /// <summary>The login for the connection to this "host:port", on which a node has sent this nonce.</summary>
    internal LoginRequest Request(string address, ReadOnlySpan<byte> nonce) =>
        new() { ActsAs = Principal, Proof = Proof(Secret.Value, address, nonce, Principal) };

    /// <summary>Proof of the secret that is valid for one principal on one connection. It covers the address, so that
    /// a program that has taken the port of a stopped node cannot pass it on to another node.</summary>
    internal static byte[] Proof(byte[] secret, string address, ReadOnlySpan<byte> nonce, Principal principal) =>
        HMACSHA256.HashData(
            secret,
            (byte[])[.. Encoding.UTF8.GetBytes($"recoverkv delegates {address}\n"), .. nonce,
                .. PrincipalCodec.Encode(principal)]);
}
