using System.Buffers.Binary;

namespace RecoverKV.Client.Network;

/// <summary>A frame is a length of four bytes, little-endian, and so many bytes: what Akka's own TCP transport sends.
/// </summary>
internal static class Frame
{
    internal const int Header = 4;
}

/// <summary>Finds the frames in a stream of bytes that come in pieces. Its memory follows what has come, not what a
/// header announces, unless a budget covers the frame. Not thread-safe.</summary>
/// <param name="longest">How many bytes a frame may have.</param>
/// <param name="budget">What large frames that are not there completely may take of it together; null: no bound but the
/// longest frame.</param>
internal sealed class FrameReader(int longest, ByteBudget? budget = null) : IDisposable
{
    private ByteBudget? _budget = budget;

    /// <summary>How many bytes a frame may have; may be changed between two frames.</summary>
    internal int MaxLength { get; set; } = longest;

    /// <summary>Whether a frame has begun to come and is not there completely.</summary>
    internal bool IsMidFrame => MidFrameSince > 0;

    /// <summary>Since when one has, in milliseconds; 0: none has. May be read by any thread.</summary>
    internal long MidFrameSince => Volatile.Read(ref _since);

    private const int MinSize = 4 * 1024;
    private const int MaxKept = 256 * 1024;
    private byte[] _buffer = new byte[MinSize];
    private int _start;
    private int _end;
    private int _taken;
    private int _toSkip;
    private long _since;

    /// <summary>If set, an oversized frame is discarded as it arrives, and this is called with its length.</summary>
    internal Action<int>? Skipping { get; set; }

    /// <summary>The largest buffer that stays with the connection, and does not count toward the budget.</summary>
    internal int Kept => _budget is null ? MaxKept : (int)Math.Clamp(_budget.MaxBytes / 512, MaxKept / 4, MaxKept);

    /// <summary>Whether <see cref="ReserveAsync"/> should precede <see cref="GetMemory"/>: a frame has filled the
    /// buffer,
    /// and the rest of it counts toward the budget.</summary>
    internal bool NeedsMemory => _budget is not null && _end - _start == _buffer.Length && _buffer.Length >= Kept;

    /// <summary>The bytes that have come and are not part of a frame that was read.</summary>
    internal ReadOnlySpan<byte> Unread => _buffer.AsSpan(_start, _end - _start);

    private int Announced => Frame.Header + BinaryPrimitives.ReadInt32LittleEndian(_buffer.AsSpan(_start));

    /// <summary>Waits until the budget has memory for the whole frame, or the time has run out.</summary>
    internal async Task ReserveAsync(TimeSpan timeout)
    {
        var bytes = Announced;
        if (await _budget!.TakeAsync(bytes, timeout, default).ConfigureAwait(false)) _taken += bytes;
    }

    /// <summary>Lets go of its memory, and gives back what it takes of the budget.</summary>
    public void Dispose()
    {
        Settle(0);
        _buffer = new byte[1];
        (_start, _end) = (0, 0);
        Volatile.Write(ref _since, 0);
    }

    /// <summary>Where the next bytes go; never empty.</summary>
    /// <exception cref="InvalidDataException">Too much memory is held by partially received frames.</exception>
    internal Memory<byte> GetMemory()
    {
        var length = _end - _start;
        var old = _buffer;
        var size = old.Length;
        if (NeedsMemory) size = Announced;
        // What has filled the room is probably not all that waits; but no frame needs more than the longest.
        else if (_end == size && size < Kept) size = Math.Min(2 * size, Kept);
        else if (length == size) size = (int)Math.Max(size + 1, Math.Min(2L * size, MaxLength + Kept));
        else if (length == 0 && size > Kept) size = MinSize;
        if (size != old.Length)
        {
            Settle(size > Kept ? size : 0);
            _buffer = new byte[size];
        }

        old.AsSpan(_start, length).CopyTo(_buffer);
        (_start, _end) = (0, length);
        return _buffer.AsMemory(_end);
    }

    /// <summary>From now on it reads what another node sends, which is nobody's to bound but by the frame.</summary>
    internal void Trust(int frame)
    {
        Settle(0);
        (_budget, MaxLength) = (null, frame);
    }

    private void Settle(int bytes)
    {
        if (_budget is null) return;
        if (bytes > _taken && !_budget.TryTake(bytes - _taken))
            throw new InvalidDataException("Too much memory is held by partially received frames.");
        if (bytes < _taken) _budget.Return(_taken - bytes);
        _taken = bytes;
    }

    /// <summary>So many bytes came there.</summary>
    internal void Received(int bytes)
    {
        _end += bytes;
        if (_since == 0) Volatile.Write(ref _since, Environment.TickCount64);
    }

    /// <summary>The next frame that is there completely, as an array of its own.</summary>
    /// <exception cref="InvalidDataException">No frame is as long as its header says.</exception>
    internal bool TryRead(out byte[] frame)
    {
        frame = [];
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
        // What follows is the next one.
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

/// <summary>Gathers frames until they are sent, all at once. Not thread-safe.</summary>
/// <param name="limit">More bytes than that do not wait.</param>
/// <param name="kept">The largest buffer that is used again.</param>
internal sealed class FrameWriter(int limit, int kept = FrameWriter.Kept)
{
    internal const int Kept = 1024 * 1024;
    private const int Large = 64 * 1024;
    private byte[] _waiting = [];
    private byte[] _leaving = [];
    private int _length;

    // What goes before the rest: large frames are not copied.
    private readonly Queue<ReadOnlyMemory<byte>> _parts = new();
    private long _partBytes;

    /// <summary>How many bytes wait.</summary>
    internal long Length => _partBytes + _length;

    /// <summary>Adds a frame, which is both parts, unless too much waits already. The body belongs to the writer from
    /// now on: a large one is not copied.</summary>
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

    /// <summary>Lets go of what waits, and of its memory.</summary>
    internal void Clear()
    {
        _parts.Clear();
        _partBytes = 0;
        (_waiting, _leaving) = ([], []);
        _length = 0;
    }

    /// <summary>Takes what is to be sent next; it stays as it is until the next call.</summary>
    internal bool TryTake(out ReadOnlyMemory<byte> bytes)
    {
        if (_parts.TryDequeue(out bytes))
        {
            _partBytes -= bytes.Length;
            return true;
        }

        (_waiting, _leaving) = (_leaving, _waiting);
        bytes = _leaving.AsMemory(0, _length);
        _length = 0;
        if (_waiting.Length > kept) _waiting = [];
        return bytes.Length > 0;
    }
}
