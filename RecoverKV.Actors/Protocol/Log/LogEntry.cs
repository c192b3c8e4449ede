using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol;

/// <summary>An entry of the log.</summary>
/// <param name="Epoch">Its epoch.</param>
/// <param name="Encoded">The wire form of its request.</param>
/// <param name="Decoded">The request itself while it has not been applied; afterwards a peer may still ask for it, but
/// needs its bytes only, and its objects would burden the garbage collector.</param>
internal readonly record struct LogEntry(Epoch Epoch, ReadOnlyMemory<byte> Encoded, WriteRequest? Decoded)
{
    /// <summary>Roughly what it takes in memory beyond the request's bytes.</summary>
    private const int Overhead = 64;

    private readonly uint _time = Decoded?.Time ?? 0;

    /// <summary>That of a request.</summary>
    public LogEntry(Epoch epoch, WriteRequest request) : this(epoch, request.Encoded, request)
    {
    }

    /// <summary>Its request.</summary>
    public WriteRequest Request => Decoded ?? WriteRequestCodec.Decode(Encoded).At(_time);

    /// <summary>Roughly what it takes in memory.</summary>
    public int Size => Encoded.Length + Overhead;

    internal bool IsNone => Encoded.IsEmpty;

    /// <summary>Its size in messages, the journal and the archive, where its time follows its request.</summary>
    internal int Length => Encoded.Length + (_time == 0 ? 0 : WriteRequestCodec.TimeBytes);

    /// <summary>Writes those <see cref="Length"/> bytes.</summary>
    internal void CopyTo(Span<byte> to)
    {
        Encoded.Span.CopyTo(to);
        if (_time != 0) WriteRequestCodec.WriteTime(to[Encoded.Length..], _time);
    }
}
