using System.Buffers.Binary;

namespace RecoverKV.Client.Network;

/// <summary>
/// A frame is a four-byte little-endian length followed by that many bytes, as in Akka's own TCP transport.
/// </summary>
internal static class Frame
{
    internal const int Header = 4;
}

/// <summary>
/// Splits a byte stream into frames. The buffer grows with the bytes received, not with the length that a header
/// declares, until it has <see cref="Kept"/> bytes of a frame. Not thread-safe.
/// </summary>
/// <param name="longest">The maximum frame length, in bytes.</param>
/// <param name="budget">The shared budget for large, partially received frames. If null, only the maximum frame length
/// limits the buffer.</param>
internal sealed class FrameReader(int longest, ByteBudget? budget = null) : IDisposable
{
    private ByteBudget? _budget = budget;

    /// <summary>The maximum frame length, in bytes. It may be changed between frames.</summary>
    internal int MaxLength { get; set; } = longest;

    /// <summary>Whether a frame has been partially received.</summary>
    internal bool IsMidFrame => MidFrameSince > 0;

    /// <summary>
    /// The <see cref="Environment.TickCount64"/> at which the partially received frame began to arrive; 0 if there is
    /// none. Any thread may read it.
    /// </summary>
    internal long MidFrameSince => Volatile.Read(ref _since);

    private const int MinSize = 4 * 1024;
    private const int MaxKept = 256 * 1024;

    // Enough for a part of a state transfer.
    private const int KeptForPeer = 4 * MaxKept;
    private bool _isOfPeer;
    private byte[] _buffer = new byte[MinSize];
    private int _start;
    private int _end;
    private int _taken;
    private int _toSkip;
    private long _since;

    // Without a budget, a frame that exceeds the buffer is read straight into its own array.
    private byte[]? _large;
    private int _largeEnd;

    /// <summary>If set, an oversized frame is discarded as it arrives, and this is called with its length.</summary>
    internal Action<int>? Skipping { get; set; }

    /// <summary>The largest buffer that stays with the connection, and does not count toward the budget.</summary>
    internal int Kept => _isOfPeer ? KeptForPeer
        : _budget is null ? MaxKept
        : (int)Math.Clamp(_budget.MaxBytes / 512, MaxKept / 4, MaxKept);

    /// <summary>
    /// Whether <see cref="ReserveAsync"/> should precede <see cref="GetMemory"/>: a frame has filled the buffer, and
    /// the larger buffer that it needs counts toward the budget.
    /// </summary>
    internal bool NeedsMemory =>
        _budget is not null && _end - _start == _buffer.Length && (_buffer.Length >= Kept || IsShort);

    /// <summary>Whether memory is short, so that the buffer is no larger than a frame needs, and grows only with a
    /// reservation.</summary>
    internal bool IsShort { get; set; }

    /// <summary>The part of its buffer that does not count toward the budget. Any thread may read it.</summary>
    internal int UnreservedBytes => Math.Max(0, _buffer.Length - _taken) + (_large?.Length ?? 0);

    /// <summary>The bytes that have been received but not yet consumed.</summary>
    internal ReadOnlySpan<byte> Unread => _buffer.AsSpan(_start, _end - _start);

    private int Announced => Frame.Header + BinaryPrimitives.ReadInt32LittleEndian(_buffer.AsSpan(_start));

    /// <summary>
    /// Waits to reserve the whole frame from the budget. After a timeout, <see cref="GetMemory"/> tries once more and
    /// throws if that fails.
    /// </summary>
    internal async Task ReserveAsync(TimeSpan timeout)
    {
        var bytes = Announced;
        if (await _budget!.TakeAsync(bytes, timeout, default).ConfigureAwait(false)) _taken += bytes;
    }

    /// <summary>Releases the buffer and its reservation.</summary>
    public void Dispose()
    {
        Settle(0);
        (_buffer, _large) = (new byte[1], null);
        (_start, _end) = (0, 0);
        Volatile.Write(ref _since, 0);
    }

    /// <summary>Returns the buffer space for the next read, which is never empty.</summary>
    /// <exception cref="InvalidDataException">Too much memory is held by partially received frames.</exception>
    internal Memory<byte> GetMemory()
    {
        var length = _end - _start;
        if (_large is null && _budget is null && length >= Kept && Announced > length) BeginLarge();
        if (_large is { } large) return large.AsMemory(_largeEnd);
        var old = _buffer;
        var (size, isReserved) = (old.Length, NeedsMemory);
        if (isReserved) size = Announced;
        else if (length == 0 && (IsShort || _taken > 0)) size = MinSize;
        else if (IsShort && _budget is not null) size = length < MinSize ? MinSize : size;
        // A full buffer suggests that more data is waiting, so grow it, within a bound set by the maximum frame length.
        else if (_end == size && size < Kept) size = Math.Min(2 * size, Kept);
        else if (length == size) size = (int)Math.Max(size + 1, Math.Min(2L * size, MaxLength + Kept));
        else if (length == 0 && size > Kept) size = MinSize;
        if (size != old.Length)
        {
            Settle(isReserved || size > Kept ? size : 0);
            _buffer = new byte[size];
        }

        old.AsSpan(_start, length).CopyTo(_buffer);
        (_start, _end) = (0, length);
        return _buffer.AsMemory(_end);
    }

    /// <summary>
    /// Marks the sender as another node. The budget no longer applies, only the given maximum frame length.
    /// </summary>
    internal void Trust(int frame)
    {
        Settle(0);
        (_budget, MaxLength, _isOfPeer) = (null, frame, true);
    }

    // TryRead has checked the announced length.
    private void BeginLarge()
    {
        _large = GC.AllocateUninitializedArray<byte>(Announced - Frame.Header);
        Unread[Frame.Header..].CopyTo(_large);
        (_largeEnd, _start, _end) = (Unread.Length - Frame.Header, 0, 0);
    }

    private void Settle(int bytes)
    {
        if (_budget is null) return;
        if (bytes > _taken && !_budget.TryTake(bytes - _taken))
            throw new InvalidDataException("Too much memory is held by partially received frames.");
        if (bytes < _taken) _budget.Return(_taken - bytes);
        _taken = bytes;
    }

    /// <summary>Records that this many bytes were read into the space from <see cref="GetMemory"/>.</summary>
    internal void Received(int bytes)
    {
        if (_large is null) _end += bytes;
        else _largeEnd += bytes;
        if (_since == 0) Volatile.Write(ref _since, Environment.TickCount64);
    }

    /// <summary>Copies the next frame into a new array. Returns false if no complete frame is buffered.</summary>
    /// <exception cref="InvalidDataException">The declared length is negative or exceeds the maximum.</exception>
    internal bool TryRead(out byte[] frame)
    {
        frame = [];
        if (_large is { } large)
        {
            if (_largeEnd < large.Length) return false;
            (frame, _large) = (large, null);
            Volatile.Write(ref _since, 0);
            return true;
        }

        if (_toSkip > 0) Skip();
        var came = _buffer.AsSpan(_start, _end - _start);
        if (came.Length < Frame.Header) return false;
        var length = BinaryPrimitives.ReadInt32LittleEndian(came);
        while (length > MaxLength && Skipping is { } skipping)
        {
            skipping(length);
            (_start, _toSkip) = (_start + Frame.Header, length);
            Skip();
            came = _buffer.AsSpan(_start, _end - _start);
            if (came.Length < Frame.Header) return false;
            length = BinaryPrimitives.ReadInt32LittleEndian(came);
        }

        if (length < 0 || length > MaxLength) throw new InvalidDataException($"Invalid frame length: {length} bytes.");
        if (came.Length - Frame.Header < length) return false;
        frame = came.Slice(Frame.Header, length).ToArray();
        _start += Frame.Header + length;
        // Any remaining bytes begin the next frame.
        Volatile.Write(ref _since, _end > _start ? Environment.TickCount64 : 0);
        return true;
    }

    private void Skip()
    {
        var bytes = Math.Min(_toSkip, _end - _start);
        (_start, _toSkip) = (_start + bytes, _toSkip - bytes);
        if (_toSkip == 0 && _start == _end) Volatile.Write(ref _since, 0);
    }
}

/// <summary>Buffers outgoing frames so that they can be sent in batches. Not thread-safe.</summary>
/// <param name="limit">The maximum number of queued bytes.</param>
/// <param name="kept">The size of the largest buffer that is reused.</param>
internal sealed class FrameWriter(int limit, int kept = FrameWriter.Kept)
{
    internal const int Kept = 1024 * 1024;
    private const int Large = 64 * 1024;
    private byte[] _waiting = [];
    private byte[] _leaving = [];
    private int _length;

    // Large bodies, which are not copied, and the bytes that precede each. They are sent before _waiting.
    private readonly Queue<ReadOnlyMemory<byte>> _parts = new();
    private long _partBytes;

    /// <summary>The number of queued bytes.</summary>
    internal long Length => _partBytes + _length;

    /// <summary>The size of the buffers into which frames are copied.</summary>
    internal long Capacity => (long)_waiting.Length + _leaving.Length;

    /// <summary>The size of the queued bodies that were not copied.</summary>
    internal long PartBytes => _partBytes;

    /// <summary>
    /// Queues the head and the body as one frame, or returns false if that would exceed the limit. The writer takes
    /// ownership of the body, because a large one is not copied.
    /// </summary>
    internal bool TryAdd(ReadOnlySpan<byte> head, ReadOnlyMemory<byte> body = default)
    {
        var length = head.Length + body.Length;
        if (Length + Frame.Header + length > limit) return false;
        if (body.Length < Large)
        {
            Gather(length, head, body.Span);
            return true;
        }

        Gather(length, head, default);
        _parts.Enqueue(_waiting.AsSpan(0, _length).ToArray());
        _parts.Enqueue(body);
        _partBytes += _length + body.Length;
        _length = 0;
        return true;
    }

    private void Gather(int length, ReadOnlySpan<byte> head, ReadOnlySpan<byte> body)
    {
        var needed = (long)_length + Frame.Header + head.Length + body.Length;
        if (needed > _waiting.Length)
            Array.Resize(ref _waiting, (int)Math.Min(limit, Math.Max(needed, 2L * _waiting.Length)));
        BinaryPrimitives.WriteInt32LittleEndian(_waiting.AsSpan(_length), length);
        head.CopyTo(_waiting.AsSpan(_length + Frame.Header));
        body.CopyTo(_waiting.AsSpan(_length + Frame.Header + head.Length));
        _length = (int)needed;
    }

    /// <summary>Discards the queued frames and releases the buffers.</summary>
    internal void Clear()
    {
        _parts.Clear();
        _partBytes = 0;
        (_waiting, _leaving) = ([], []);
        _length = 0;
    }

    /// <summary>Dequeues the next bytes to send. They remain valid until the next call.</summary>
    /// <param name="bytes">The bytes.</param>
    /// <param name="isShort">Whether memory is short, so that no buffer is kept for later frames.</param>
    internal bool TryTake(out ReadOnlyMemory<byte> bytes, bool isShort = false)
    {
        if (_parts.TryDequeue(out bytes))
        {
            _partBytes -= bytes.Length;
            return true;
        }

        (_waiting, _leaving) = (_leaving, _waiting);
        bytes = _leaving.AsMemory(0, _length);
        _length = 0;
        if (_waiting.Length > kept || isShort) _waiting = [];
        if (bytes.IsEmpty && isShort) _leaving = [];
        return bytes.Length > 0;
    }
}
