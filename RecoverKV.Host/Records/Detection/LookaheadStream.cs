using System.Text;
using RecoverKV.Client.Network;

namespace RecoverKV.Host.Records.Detection;

/// <summary>Holds the first MiB of a stream for detection, and then reads the stream from its start.</summary>
internal sealed class LookaheadStream(Stream inner) : SequentialStream
{
    /// <summary>Enough for the signature of gzip and for a UTF-8 byte order mark.</summary>
    private const int MinBytes = 3;

    private readonly byte[] _buffer = new byte[Sample.MaxBytes];
    private int _start;
    private int _end;
    private long _position;
    private Task<int>? _pending;

    /// <summary>The bytes that were read ahead.</summary>
    public ReadOnlyMemory<byte> Buffered => _buffer.AsMemory(0, _end);

    /// <summary>Whether the stream ends with them.</summary>
    public bool IsComplete { get; private set; }

    /// <summary>Whether <see cref="FillAsync"/> can add more.</summary>
    public bool CanFill => !IsComplete && _end < _buffer.Length;

    /// <summary>The number of bytes consumed. Other threads may read it.</summary>
    public override long Position => Interlocked.Read(ref _position);

    /// <summary>Reads ahead until the buffer is full, the stream ends, or <paramref name="timeout"/> has passed since
    /// the first new bytes arrived.</summary>
    public async Task FillAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        Task? expired = null;
        while (CanFill)
        {
            _pending ??= ReadInnerAsync(_buffer.AsMemory(_end), cancellation).AsTask();
            if (expired is not null && await Task.WhenAny(_pending, expired) == expired) return;
            await FinishPendingAsync(_pending);
            if (_end >= MinBytes) expired ??= Task.Delay(timeout, CancellationToken.None);
        }
    }

    /// <summary>Consumes bytes that were read ahead.</summary>
    public void Skip(int count)
    {
        _start += count;
        Interlocked.Add(ref _position, count);
    }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_start == _end && _pending is not null) await FinishPendingAsync(_pending);
        var count = Math.Min(buffer.Length, _end - _start);
        _buffer.AsMemory(_start, count).CopyTo(buffer);
        _start += count;
        if (count == 0 && !buffer.IsEmpty && !IsComplete) count = await ReadInnerAsync(buffer, cancellationToken);
        Interlocked.Add(ref _position, count);
        return count;
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    private async Task FinishPendingAsync(Task<int> pending)
    {
        var count = await pending;
        _pending = null;
        _end += count;
        IsComplete = count == 0;
    }

    private async ValueTask<int> ReadInnerAsync(Memory<byte> buffer, CancellationToken cancellation)
    {
        try
        {
            return await inner.ReadAsync(buffer, cancellation);
        }
        catch (InvalidDataException)
        {
            throw new UsageException(
                "the gzip data is damaged or truncated; if the input is not compressed, use --literal");
        }
        catch (DecoderFallbackException)
        {
            throw new UsageException(
                "the input is truncated or not valid in its text encoding; name the encoding with --encoding, or use "
                + "--literal to store the bytes unchanged");
        }
    }
}
