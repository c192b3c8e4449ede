using System.Net.Security;
using System.Net.Sockets;
using RecoverKV.Client.Threading;

namespace RecoverKV.Client.Network;

/// <summary>
/// Receives the events of a <see cref="FrameLink"/>. Frames and progress are reported on the link's strand;
/// <see cref="Refused"/> and <see cref="Ended"/> may be called outside it.
/// </summary>
internal interface ILinkListener
{
    /// <summary>
    /// Called for each frame, in order, except that frames of a priority connection may overtake others.
    /// </summary>
    void Received(byte[] frame);

    /// <summary>
    /// Called periodically while the bytes of an incomplete frame keep arriving, so that a large frame on a slow
    /// network is not mistaken for a silent peer.
    /// </summary>
    void StillComing();

    /// <summary>
    /// Is read after each frame. If not null, reading pauses until this task completes. This applies backpressure to a
    /// client that does not read its responses, or sends faster than its requests are handled.
    /// </summary>
    Task? Pause => null;

    /// <summary>A frame cannot be received, so the connection ends.</summary>
    void Refused(string reason)
    {
    }

    /// <summary>Receiving a frame has thrown an unexpected exception, so the connection ends.</summary>
    void Failed(Exception exception)
    {
    }

    /// <summary>Called once, after the main connection has failed or either side has closed it.</summary>
    void Ended();
}

/// <summary>
/// A connection that carries frames. Incoming frames are delivered on the <see cref="Strand"/>. Outgoing frames are
/// sent from it, and those written in the same turn are batched. Between nodes, small frames use a
/// <see cref="PriorityConnection"/> (the lane) while the socket's send buffer is full. Writing and closing are
/// thread-safe and never block.
/// </summary>
internal sealed class FrameLink
{
    /// <summary>
    /// The default limit of the send queue, in bytes. Exceeding it closes the connection: the protocols tolerate lost
    /// messages, whereas queuing for a peer that does not read would take unbounded memory.
    /// </summary>
    internal const int Waiting = 64 * 1024 * 1024;

    private const long ProgressInterval = 500;

    // The objects of a connection, and the buffers of TLS.
    private const int Overhead = 4 * 1024, TlsOverhead = 32 * 1024;

    // The buffer of a shorter write stays with the connection, and is counted, unless memory is short.
    private const int LongWrite = 32 * 1024;

    private static readonly TimeSpan MemoryTimeout = TimeSpan.FromSeconds(20);

    private readonly Lock _gate = new();
    private readonly Socket _socket;
    private readonly Stream _stream;
    private readonly Strand _strand;
    private readonly FrameReader _incoming;
    private readonly FrameWriter _outgoing;
    private readonly Flush _flush;
    private readonly PriorityConnection? _lane;
    private readonly ByteBudget? _budget;
    private long _taken, _metered;
    private bool _isClosed;
    private volatile bool _isPaused;
    private ILinkListener? _listener;
    private (Stream Stream, FrameReader Incoming)? _incomingLane;
    private Sending _sending;
    private bool _closing;

    private enum Sending
    {
        /// <summary>The send queue is empty.</summary>
        Nothing,

        /// <summary>A flush is scheduled or running.</summary>
        Soon,

        /// <summary>A write is waiting because the socket's send buffer is full.</summary>
        Stuck,
    }

    /// <param name="socket">A connected socket.</param>
    /// <param name="stream">The stream that owns the socket. The link disposes it.</param>
    /// <param name="strand">The executor on which frames are delivered and sent.</param>
    /// <param name="incoming">The frame reader, which may already hold received bytes.</param>
    /// <param name="lane">The connection for small frames while the send buffer is full.</param>
    /// <param name="budget">The budget for unsent bytes. If a frame does not fit in it, the connection is
    /// closed.</param>
    /// <param name="waiting">The limit of the send queue, in bytes. It is raised to fit two maximum-size
    /// frames.</param>
    internal FrameLink(
        Socket socket, Stream stream, Strand strand, FrameReader incoming, PriorityConnection? lane = null,
        ByteBudget? budget = null, long waiting = Waiting)
    {
        (_socket, _stream, _strand, _incoming, _lane, _budget) = (socket, stream, strand, incoming, lane, budget);
        _outgoing = new FrameWriter(
            (int)Math.Min(Array.MaxLength, Math.Max(waiting, 2L * (incoming.MaxLength + Frame.Header))),
            budget is null ? FrameWriter.Kept : incoming.Kept);
        _flush = new Flush(this);
    }

    /// <summary>Runs the work that sends written frames. If null, it runs on the strand.</summary>
    internal Action<IThreadPoolWorkItem>? RunFlush { get; init; }

    /// <summary>Counts what the connection holds beside its budgets. While it has nothing free, the connection keeps no
    /// buffers.</summary>
    internal ByteBudget? Meter { get; init; }

    private bool IsShort => Meter?.Free <= 0;

    /// <summary>Starts delivering incoming frames. Call it only once.</summary>
    internal void Start(ILinkListener listener)
    {
        (Stream, FrameReader)? lane;
        lock (_gate) (_listener, lane) = (listener, _incomingLane);
        _ = ReceiveAsync(listener);
        if (lane is var (stream, incoming)) _ = ReceiveLaneAsync(stream, incoming, listener);
    }

    /// <summary>
    /// Queues the head and the body as one frame, and takes ownership of the body. Returns false if the connection is
    /// closing, or if the frame exceeds the queue's limit or the budget, which closes the connection.
    /// </summary>
    internal bool Write(ReadOnlySpan<byte> head, ReadOnlyMemory<byte> body = default)
    {
        bool added, begins;
        lock (_gate)
        {
            if (_closing) return false;
            if (_sending == Sending.Stuck && head.Length + body.Length <= PriorityConnection.Small
                && _lane?.TryWrite(head, body) is true)
                return true;
            added = MayAdd(head.Length + body.Length) && _outgoing.TryAdd(head, body);
            begins = added && _sending == Sending.Nothing;
            if (begins) _sending = Sending.Soon;
            Measure();
        }

        if (!added) Close();
        if (!begins) return added;
        if (RunFlush is null) _strand.Execute(_flush);
        else RunFlush(_flush);
        return true;
    }

    // Called under the lock.
    private void Measure()
    {
        if (Meter is null) return;
        var held = _isClosed ? 0
            : (_stream is SslStream ? TlsOverhead : Overhead) + _incoming.UnreservedBytes + _outgoing.Capacity
                + (_budget is null ? _outgoing.PartBytes : 0);
        if (held > _metered) Meter.Add(held - _metered);
        else if (held < _metered) Meter.Return(_metered - held);
        _metered = held;
    }

    private bool MayAdd(int length)
    {
        if (_budget is null) return true;
        var bytes = Frame.Header + length;
        if (!_budget.TryAdd(bytes)) return false;
        _taken += bytes;
        return true;
    }

    private void Return(long bytes)
    {
        lock (_gate)
        {
            bytes = Math.Min(bytes, _taken);
            _taken -= bytes;
        }

        _budget?.Return(bytes);
    }

    /// <summary>Sends as much as the socket accepts without waiting, and then closes the connection.</summary>
    internal void End()
    {
        lock (_gate)
        {
            if (_closing) return;
            _closing = true;
            if (_sending == Sending.Soon) return;
        }

        Close();
    }

    /// <summary>Whether the socket's send buffer is full. Used by specs.</summary>
    internal bool IsStuck
    {
        get
        {
            lock (_gate) return _sending == Sending.Stuck;
        }
    }

    /// <summary>
    /// Takes ownership of the peer's priority connection and delivers its frames too. Any previous one is closed.
    /// </summary>
    internal void Take(Stream lane, FrameReader incoming)
    {
        Stream? old;
        ILinkListener? listener;
        bool closing;
        lock (_gate)
        {
            old = _incomingLane?.Stream;
            _incomingLane = (lane, incoming);
            (listener, closing) = (_listener, _closing);
        }

        old?.Dispose();
        if (closing) lane.Dispose();
        else if (listener is not null) _ = ReceiveLaneAsync(lane, incoming, listener);
    }

    /// <summary>Closes the connection at once.</summary>
    internal void Close()
    {
        bool stuck;
        Stream? incomingLane;
        lock (_gate)
        {
            _closing = true;
            stuck = _sending == Sending.Stuck;
            incomingLane = _incomingLane?.Stream;
        }

        _lane?.Close();
        incomingLane?.Dispose();

        try
        {
            // Without a shutdown, the operating system discards data that the peer has not yet received.
            if (!stuck) _socket.Shutdown(SocketShutdown.Send);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // It is closed already.
        }

        _stream.Dispose();
        // Release the buffers now, because the closed link may stay referenced for a while.
        lock (_gate)
        {
            _outgoing.Clear();
            _isClosed = true;
            Measure();
        }

        Return(long.MaxValue);
    }

    /// <inheritdoc cref="FrameReader.MidFrameSince"/>
    internal long MidFrameSince => _isPaused ? 0 : _incoming.MidFrameSince;

    internal bool IsClosed => Volatile.Read(ref _isClosed);

    /// <summary>The number of bytes waiting to be sent.</summary>
    internal long Pending
    {
        get
        {
            lock (_gate) return _budget is null ? _outgoing.Length : _taken;
        }
    }

    private async Task ReceiveAsync(ILinkListener listener)
    {
        var strand = new Strand.Entry(_strand);
        // Switch to the strand, so that a caller that is running on it finishes before any frame is delivered.
        await strand;
        try
        {
            await ReceiveAsync(_stream, _incoming, listener, strand).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or SocketException or ObjectDisposedException
            or InvalidDataException)
        {
            // The connection failed or was closed locally, or a frame was invalid or did not fit in the budget.
            if (e is InvalidDataException) listener.Refused(e.Message);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            listener.Failed(e);
            throw;
        }
        finally
        {
            Close();
            _incoming.Dispose();
            listener.Ended();
        }
    }

    private async Task ReceiveLaneAsync(Stream lane, FrameReader incoming, ILinkListener listener)
    {
        try
        {
            var strand = new Strand.Entry(_strand);
            await strand;
            await ReceiveAsync(lane, incoming, listener, strand).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or SocketException or ObjectDisposedException
            or InvalidDataException)
        {
            // Only the priority connection has ended. The main connection is not affected.
        }
        finally
        {
            await lane.DisposeAsync().ConfigureAwait(false);
            incoming.Dispose();
        }
    }

    /// <summary>Delivers frames until the connection ends. Must be called on the strand.</summary>
    private async Task ReceiveAsync(
        Stream stream, FrameReader incoming, ILinkListener listener, Strand.Entry strand)
    {
        var reportedAt = 0L;
        while (true)
        {
            var any = false;
            while (incoming.TryRead(out var frame))
            {
                listener.Received(frame);
                any = true;
                if (listener.Pause is not { } pause) continue;
                (frame, _isPaused) = (null, true);
                await pause.ConfigureAwait(false);
                await strand;
                _isPaused = false;
                if (_isClosed) return;
            }

            reportedAt = any || !incoming.IsMidFrame ? 0 : ReportProgress(listener, reportedAt);
            incoming.IsShort = IsShort;
            if (incoming.NeedsMemory)
            {
                await incoming.ReserveAsync(MemoryTimeout).ConfigureAwait(false);
                await strand;
            }

            var held = incoming.UnreservedBytes;
            var memory = incoming.GetMemory();
            if (incoming.UnreservedBytes != held || Volatile.Read(ref _metered) == 0 && Meter is not null)
            {
                lock (_gate) Measure();
            }

            if (await stream.ReadAsync(memory).ConfigureAwait(false) is not (> 0 and var bytes)) return;
            await strand;
            incoming.Received(bytes);
        }
    }

    private static long ReportProgress(ILinkListener listener, long last)
    {
        var now = Environment.TickCount64;
        if (last == 0) return now;
        if (now - last < ProgressInterval) return last;
        listener.StillComing();
        return now;
    }

    private async Task SendAsync()
    {
        var ends = true;
        try
        {
            while (TryTake(out var bytes, out ends))
            {
                var sending = _stream.WriteAsync(bytes);
                if (!sending.IsCompleted && !MayWait()) return;
                await sending.ConfigureAwait(false);
                // A socket keeps the buffer of a write alive until the next one. TLS writes from a copy.
                if ((bytes.Length >= LongWrite || IsShort) && _stream is not SslStream)
                    await _stream.WriteAsync(ReadOnlyMemory<byte>.Empty).ConfigureAwait(false);
                if (_budget is not null) Return(bytes.Length);
            }
        }
        catch (Exception e) when (e is IOException or SocketException or ObjectDisposedException)
        {
            // The connection failed or was closed locally.
        }
        finally
        {
            if (ends) Close();
        }
    }

    /// <summary>
    /// Dequeues the next bytes to send. <paramref name="ends"/> says whether the connection must be closed if sending
    /// stops here: either these bytes would be lost, or the link is closing.
    /// </summary>
    private bool TryTake(out ReadOnlyMemory<byte> bytes, out bool ends)
    {
        lock (_gate)
        {
            var any = _outgoing.TryTake(out bytes, IsShort);
            Measure();
            _sending = any ? Sending.Soon : Sending.Nothing;
            ends = any || _closing;
            return any;
        }
    }

    /// <summary>Records that the send buffer is full. Returns false if the link is closing and must not wait.</summary>
    private bool MayWait()
    {
        lock (_gate)
        {
            if (_closing) return false;
            _sending = Sending.Stuck;
            return true;
        }
    }

    private sealed class Flush(FrameLink link) : IThreadPoolWorkItem
    {
        private readonly Func<Task> _send = link.SendAsync;

        public void Execute() => _ = ClientCall.Start(_send);
    }
}
