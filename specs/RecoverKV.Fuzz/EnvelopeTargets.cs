using System.Buffers.Binary;
using System.IO.Hashing;
using System.Security.Cryptography;
using RecoverKV.Server.Archive.Format;
using RecoverKV.Simulation;

namespace RecoverKV.Fuzz;

/// <summary>The envelope of an archive's objects.</summary>
internal static class EnvelopeTargets
{
    private const int SaltAt = 14, SaltBytes = 32, BodySizeAt = 50, ChecksumAt = 57, BodyAt = 61, TagBytes = 16;

    public static IEnumerable<Target> All =>
    [
        Encrypted(),
        new("archive envelope, valid checksums", Unencrypted, Open, e => e is BadObjectException),
    ];

    private static Target Encrypted()
    {
        const string name = "default/b5971fc2-fc08-4aea-a4e3-7fd0fed234e8/log/0000000000000019-6-1798431900176-17";
        var keys = KeyRing.Load(Path.Combine(AppContext.BaseDirectory, "sealed", "keys"));
        var original = File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, "sealed", "object"));
        return new Target(
            "archive envelope, encrypted",
            _ => original,
            bytes =>
            {
                ObjectSeal.Open(name, bytes.ToArray(), keys);
                if (!bytes.SequenceEqual(original)) throw new InvalidDataException("An altered object was accepted.");
            },
            e => e is BadObjectException);
    }

    // Without its tag, and without the bytes that depend on the random salt.
    private static byte[] Unencrypted(Prng random)
    {
        var content = Enumerable.Range(0, random.Below(400)).Select(i => (byte)(i % 7)).ToArray();
        var bytes = ObjectSeal.Seal("n", content, KeyRing.Load(null))[..^TagBytes].ToArray();
        bytes.AsSpan(SaltAt, SaltBytes).Clear();
        bytes.AsSpan(ChecksumAt..BodyAt).Clear();
        return bytes;
    }

    private static void Open(byte[] input)
    {
        byte[] bytes = [.. input, .. new byte[TagBytes]];
        if (input.Length >= BodyAt)
        {
            BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(BodySizeAt), input.Length - BodyAt);
            Crc32.Hash(bytes.AsSpan(..ChecksumAt), bytes.AsSpan(ChecksumAt));
            SHA256.HashData(bytes.AsSpan(..^TagBytes)).AsSpan(..TagBytes).CopyTo(bytes.AsSpan(^TagBytes..));
        }

        ObjectSeal.Open("n", bytes, KeyRing.Load(null));
    }
}
