using System.Buffers;
using System.Buffers.Binary;
using System.IO.Compression;
using System.IO.Hashing;
using System.Security.Cryptography;
using System.Text;

namespace RecoverKV.Server.Archive.Format;

/// <summary>
/// The envelope of every object: Brotli, then AES-256-GCM. Numbers are little-endian.
/// <code>
/// "RKVA" | format (1) | cipher (1) | key id (8) | salt (32) | plain size (4) | body size (4) | name size (2) | name
///        | CRC-32 of all that (4) | body | tag (16)
/// </code>
/// Each object has a key of its own, derived from the salt with HKDF-SHA256, so the nonce is zero. The header is
/// authenticated, and binds the object to its name. Its CRC only tells a damaged header from a wrong key or name.
/// Without a cipher, the tag is the start of a SHA-256.
/// </summary>
internal static class ObjectSeal
{
    /// <summary>No object is larger, sealed or not.</summary>
    public const int MaxBytes = 512 * 1024 * 1024;

    private const byte Format = 1, Plain = 0, Aes = 1;
    private const int FormatAt = 4, CipherAt = 5, KeyIdAt = 6, SaltAt = 14, PlainSizeAt = 46, BodySizeAt = 50;
    private const int NameSizeAt = 54, NameAt = 56, TagBytes = 16;

    // The fastest level, because the sequencer's node compresses every write.
    private const int Quality = 0, Window = 20;

    private static readonly byte[] Nonce = new byte[12];

    private static ReadOnlySpan<byte> Magic => "RKVA"u8;

    public static ArraySegment<byte> Seal(string name, ReadOnlySpan<byte> content, KeyRing keys)
    {
        var (nameBytes, key) = (Encoding.UTF8.GetBytes(name), keys.Find(keys.CurrentId));
        var headerSize = NameAt + nameBytes.Length + sizeof(uint);
        var bytes = GC.AllocateUninitializedArray<byte>(
            headerSize + BrotliEncoder.GetMaxCompressedLength(content.Length) + TagBytes);
        if (!BrotliEncoder.TryCompress(content, bytes.AsSpan(headerSize..^TagBytes), out var size, Quality, Window))
            throw new ArchiveException($"cannot compress {name}");
        var header = bytes.AsSpan(0, headerSize);
        header.Clear();
        Magic.CopyTo(header);
        (header[FormatAt], header[CipherAt]) = (Format, key is null ? Plain : Aes);
        Convert.FromHexString(keys.CurrentId).CopyTo(header[KeyIdAt..]);
        RandomNumberGenerator.Fill(header[SaltAt..PlainSizeAt]);
        BinaryPrimitives.WriteInt32LittleEndian(header[PlainSizeAt..], content.Length);
        BinaryPrimitives.WriteInt32LittleEndian(header[BodySizeAt..], size);
        BinaryPrimitives.WriteUInt16LittleEndian(header[NameSizeAt..], (ushort)nameBytes.Length);
        nameBytes.CopyTo(header[NameAt..]);
        Crc32.Hash(header[..^sizeof(uint)], header[^sizeof(uint)..]);

        var body = bytes.AsSpan(headerSize, size);
        var tag = bytes.AsSpan(headerSize + size, TagBytes);
        using var cipher = key is null ? null : CipherOf(key, header);
        if (cipher is null) Checksum(bytes.AsSpan(0, headerSize + size)).CopyTo(tag);
        else cipher.Encrypt(Nonce, body, body, tag, header);
        return new ArraySegment<byte>(bytes, 0, headerSize + size + TagBytes);
    }

    /// <summary>Returns the content. It decrypts in place.</summary>
    /// <exception cref="BadObjectException">The object is not what was sealed under this name with these
    /// keys.</exception>
    public static byte[] Open(string name, Span<byte> bytes, KeyRing keys)
    {
        var header = HeaderOf(name, bytes);
        var body = bytes[header.Length..^TagBytes];
        if (KeyOf(name, header, keys) is { } key)
        {
            using var cipher = CipherOf(key, header);
            try
            {
                cipher.Decrypt(Nonce, body, bytes[^TagBytes..], body, header);
            }
            catch (AuthenticationTagMismatchException)
            {
                throw new BadObjectException(name, "has been altered: it fails authentication");
            }
        }
        else if (!Checksum(bytes[..^TagBytes]).SequenceEqual(bytes[^TagBytes..]))
        {
            throw new BadObjectException(name, "has been altered: checksum mismatch");
        }

        var size = BinaryPrimitives.ReadUInt32LittleEndian(header[PlainSizeAt..]);
        return (size <= MaxBytes ? Decompress(body, (int)size) : null)
            ?? throw new BadObjectException(name, "has been altered: it cannot be decompressed");
    }

    // Returns null unless the content has this size. The buffer grows, so that a false size takes no memory.
    private static byte[]? Decompress(ReadOnlySpan<byte> body, int size)
    {
        for (var capacity = 4096 + 32L * body.Length; capacity < size; capacity *= 8)
        {
            using var decoder = new BrotliDecoder();
            var status = decoder.Decompress(body, GC.AllocateUninitializedArray<byte>((int)capacity), out _, out _);
            if (status != OperationStatus.DestinationTooSmall) return null;
        }

        var content = GC.AllocateUninitializedArray<byte>(size);
        return BrotliDecoder.TryDecompress(body, content, out var written) && written == size ? content : null;
    }

    private static ReadOnlySpan<byte> HeaderOf(string name, ReadOnlySpan<byte> bytes)
    {
        if (!Magic.StartsWith(bytes[..Math.Min(bytes.Length, Magic.Length)]))
            throw new BadObjectException(name, "has been altered: it is not an object of a RecoverKV archive");
        var size = NameAt + sizeof(uint)
            + (bytes.Length < NameAt ? 0 : BinaryPrimitives.ReadUInt16LittleEndian(bytes[NameSizeAt..]));
        if (bytes.Length < size) throw new BadObjectException(name, $"is truncated: it has {bytes.Length} bytes");
        var header = bytes[..size];
        if (!header[^sizeof(uint)..].SequenceEqual(Crc32.Hash(header[..^sizeof(uint)])))
            throw new BadObjectException(name, "has been altered: its header is damaged");
        if (header[FormatAt] != Format || header[CipherAt] > Aes)
            throw new BadObjectException(
                name, $"has format {header[FormatAt]}, which needs a later version of RecoverKV");
        if (Encoding.UTF8.GetString(header[NameAt..^sizeof(uint)]) is var original && original != name)
            throw new BadObjectException(name, $"has been swapped: it was written as {original}");
        var total = (long)size + BinaryPrimitives.ReadUInt32LittleEndian(header[BodySizeAt..]) + TagBytes;
        return bytes.Length == total ? header : throw new BadObjectException(
            name,
            $"{(bytes.Length < total ? "is truncated" : "has been altered")}: it has {bytes.Length} bytes, not {total}");
    }

    // Anybody can write an object without a cipher, so a reader that has a key accepts none.
    private static byte[]? KeyOf(string name, ReadOnlySpan<byte> header, KeyRing keys)
    {
        var id = Convert.ToHexStringLower(header[KeyIdAt..SaltAt]);
        return (header[CipherAt], keys.CurrentId) switch
        {
            (Plain, "") => null,
            (Plain, _) => throw new BadObjectException(
                name, "is not encrypted, so the key cannot authenticate it; if that is intended, give no key file"),
            (_, "") => throw new BadObjectException(name, $"is encrypted with the key {id}, but no key file is given"),
            _ => keys.Find(id) ?? throw new BadObjectException(
                name, $"is encrypted with the key {id}; wrong key: the key file has {string.Join(", ", keys.Ids)}"),
        };
    }

    private static ReadOnlySpan<byte> Checksum(ReadOnlySpan<byte> bytes) => SHA256.HashData(bytes).AsSpan(0, TagBytes);

    private static AesGcm CipherOf(byte[] key, ReadOnlySpan<byte> header)
    {
        Span<byte> derived = stackalloc byte[KeyRing.KeyBytes];
        HKDF.DeriveKey(
            HashAlgorithmName.SHA256, key, derived, header[SaltAt..PlainSizeAt], "recoverkv archive object"u8);
        return new AesGcm(derived, TagBytes);
    }
}
