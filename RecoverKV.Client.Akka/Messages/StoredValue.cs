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

    internal StoredValue(OwnedBytes bytes, long uid) => (_bytes, Uid) = (bytes, uid);

    /// <summary>The bytes of the value.</summary>
    public ReadOnlyMemory<byte> Bytes => _bytes.Memory;

    /// <summary>The value decoded as UTF-8.</summary>
    public string Text => Encoding.UTF8.GetString(Bytes.Span);

    /// <summary>The uid of the write that stored the value. <see cref="CompareAndSet"/> compares it.</summary>
    public long Uid { get; }
}
