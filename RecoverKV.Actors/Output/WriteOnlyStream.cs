using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Output;

/// <summary>The base of streams that can only be written in sequence.</summary>
internal abstract class WriteOnlyStream : SequentialStream
{
    /// <inheritdoc/>
    public override bool CanRead => false;

    /// <inheritdoc/>
    public override bool CanWrite => true;

    /// <inheritdoc/>
    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    /// <inheritdoc/>
    public abstract override void Write(ReadOnlySpan<byte> buffer);
}
