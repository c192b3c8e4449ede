namespace RecoverKV.Client.Akka;

/// <summary>Bytes that nobody changes. As a field of a record, it makes the record compare them by content.</summary>
internal readonly record struct OwnedBytes(ReadOnlyMemory<byte> Memory)
{
    public bool Equals(OwnedBytes other) => Memory.Span.SequenceEqual(other.Memory.Span);

    public override int GetHashCode() => Key.HashOf(Memory.Span);
}
