using System.Text;

namespace RecoverKV.Client.Akka;

/// <summary>The value of a key, with the write that stored it.</summary>
public sealed record StoredValue
{
    private readonly OwnedBytes _bytes;

    /// <summary>Creates a value from a copy of <paramref name="bytes"/>.</summary>
    public StoredValue(ReadOnlySpan<byte> bytes, long uid) : this(new OwnedBytes(bytes.ToArray()), uid) { }

    /// <summary>Creates a value from a string, encoded as UTF-8.</summary>
    public StoredValue(string text, long uid) : this(new OwnedBytes(Encoding.UTF8.GetBytes(text)), uid) { }

    internal StoredValue(OwnedBytes bytes, long uid, long revision = 0) =>
        (_bytes, Uid, Revision) = (bytes, uid, revision);

    /// <summary>The bytes of the value.</summary>
    public ReadOnlyMemory<byte> Bytes => _bytes.Memory;

    /// <summary>The value decoded as UTF-8.</summary>
    public string Text => Encoding.UTF8.GetString(Bytes.Span);

    /// <summary>The uid of the write that stored the value.</summary>
    public long Uid { get; }

    /// <summary>The revision of that write, which <see cref="CompareAndSet.AtRevision(Key, string, long)"/> compares.
    /// It is -1, which no key has, in the retry of a write that a node answers from its checkpoint.</summary>
    public long Revision { get; init => field = value > 0 ? value : -1; }

    /// <summary>Compares the bytes and the uid, which determines the revision.</summary>
    public bool Equals(StoredValue? other) => other is not null && Uid == other.Uid && _bytes == other._bytes;

    /// <inheritdoc/>
    public override int GetHashCode() => Uid.GetHashCode();

    internal static StoredValue? Of(Contracts.Version? version) =>
        version is null ? null : new(new OwnedBytes(version.Value), version.Uid, version.ModRevision);
}
