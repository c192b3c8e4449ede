using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace RecoverKV.Client.Contracts;

/// <summary>
/// The stored form of a password: a format byte, the iteration count, a random salt, and the result of
/// PBKDF2-HMAC-SHA256. Creating or verifying one takes about 0.2 s of CPU time. Stateless.
/// </summary>
internal static class PasswordHash
{
    /// <summary>OWASP's recommendation for this function.</summary>
    internal const int Iterations = 600_000;

    /// <summary>The fewest iterations that a node accepts.</summary>
    internal const int MinIterations = 1_000;

    /// <summary>The longest password, in UTF-8 bytes.</summary>
    internal const int MaxPasswordBytes = 1024;

    // Bounds the time of one login, and leaves space to raise the default.
    private const int MaxIterations = 5_000_000;
    private const byte Format = 1;
    private const int SaltAt = 5, ResultAt = SaltAt + 16, Length = ResultAt + 32;

    /// <summary>A hash that no password matches, and that takes as long to verify as any other.</summary>
    internal static ReadOnlyMemory<byte> Decoy { get; } = WithSalt(Iterations);

    /// <summary>Hashes a password with a new salt.</summary>
    internal static byte[] Create(string password, int iterations = Iterations)
    {
        var hash = WithSalt(iterations);
        Derive(password, hash).CopyTo(hash, ResultAt);
        return hash;
    }

    /// <summary>Whether these bytes are a hash that a node accepts.</summary>
    internal static bool IsValid(ReadOnlySpan<byte> hash) =>
        hash is { Length: Length } and [Format, ..] && IterationsOf(hash) is >= MinIterations and <= MaxIterations;

    /// <summary>Whether a valid hash was made of this password.</summary>
    internal static bool Matches(ReadOnlySpan<byte> hash, string password) =>
        CryptographicOperations.FixedTimeEquals(Derive(password, hash), hash[ResultAt..]);

    private static byte[] WithSalt(int iterations)
    {
        var hash = new byte[Length];
        hash[0] = Format;
        BinaryPrimitives.WriteInt32LittleEndian(hash.AsSpan(1), iterations);
        RandomNumberGenerator.Fill(hash.AsSpan(SaltAt..ResultAt));
        return hash;
    }

    private static int IterationsOf(ReadOnlySpan<byte> hash) => BinaryPrimitives.ReadInt32LittleEndian(hash[1..]);

    private static byte[] Derive(string password, ReadOnlySpan<byte> hash) => Rfc2898DeriveBytes.Pbkdf2(
        Encoding.UTF8.GetBytes(password), hash[SaltAt..ResultAt], IterationsOf(hash), HashAlgorithmName.SHA256,
        Length - ResultAt);
}
