using System.Text;

namespace RecoverKV.Client;

/// <summary>
/// A key: a non-empty sequence of bytes, usually a string encoded as UTF-8. Keys are immutable and thread-safe, and are
/// compared byte by byte. Do not modify the memory that a key wraps.
/// </summary>
public readonly struct Key : IEquatable<Key>, IComparable<Key>
{
    private readonly int _hash;

    /// <summary>Creates a key that wraps <paramref name="bytes"/> without copying them.</summary>
    public Key(ReadOnlyMemory<byte> bytes) => (Bytes, _hash) = (bytes, HashOf(bytes.Span));

    /// <summary>Creates a key from <paramref name="text"/>, encoded as UTF-8.</summary>
    public Key(string text) : this(Encoding.UTF8.GetBytes(text)) { }

    /// <summary>The bytes of the key.</summary>
    public ReadOnlyMemory<byte> Bytes { get; }

    /// <summary>The length of the key in bytes.</summary>
    public int Length => Bytes.Length;

    /// <summary>Converts a string to a key by encoding it as UTF-8.</summary>
    public static implicit operator Key(string text) => new(text);

    /// <summary>Converts an array to a key without copying it.</summary>
    public static implicit operator Key(byte[] bytes) => new(bytes);

    /// <summary>Returns whether two keys have the same bytes.</summary>
    public static bool operator ==(Key left, Key right) => left.Equals(right);

    /// <summary>Returns whether two keys have different bytes.</summary>
    public static bool operator !=(Key left, Key right) => !left.Equals(right);

    /// <summary>Returns whether the left key sorts before the right key in byte order.</summary>
    public static bool operator <(Key left, Key right) => left.CompareTo(right) < 0;

    /// <summary>Returns whether the left key sorts before the right key in byte order, or equals it.</summary>
    public static bool operator <=(Key left, Key right) => left.CompareTo(right) <= 0;

    /// <summary>Returns whether the left key sorts after the right key in byte order.</summary>
    public static bool operator >(Key left, Key right) => left.CompareTo(right) > 0;

    /// <summary>Returns whether the left key sorts after the right key in byte order, or equals it.</summary>
    public static bool operator >=(Key left, Key right) => left.CompareTo(right) >= 0;

    /// <inheritdoc/>
    public bool Equals(Key other) => _hash == other._hash && Bytes.Span.SequenceEqual(other.Bytes.Span);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => obj is Key other && Equals(other);

    /// <inheritdoc/>
    public override int GetHashCode() => _hash;

    /// <summary>What <see cref="GetHashCode"/> is of a key with these bytes.</summary>
    internal static int HashOf(ReadOnlySpan<byte> bytes)
    {
        var hash = new HashCode();
        hash.AddBytes(bytes);
        return hash.ToHashCode();
    }

    /// <summary>Compares this key with another lexicographically, treating bytes as unsigned.</summary>
    public int CompareTo(Key other) => Bytes.Span.SequenceCompareTo(other.Bytes.Span);

    /// <summary>Returns a copy with its own memory, which can outlive the buffer that this key was read from.</summary>
    public Key Detach() => new(Bytes.ToArray());

    /// <summary>Decodes the key as UTF-8. Invalid bytes become replacement characters.</summary>
    public override string ToString() => Encoding.UTF8.GetString(Bytes.Span);
}
