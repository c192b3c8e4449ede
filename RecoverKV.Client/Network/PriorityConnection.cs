using System.Net.Sockets;
using RecoverKV.Client.Threading;

namespace RecoverKV.Client.Network;

/// <summary>
/// A second connection beside a <see cref="FrameLink"/> between nodes, opened on demand. While the link has a backlog,
/// small frames such as heartbeats and acknowledgements use this connection, and may overtake earlier frames. It is
/// optional: the link carries whatever it cannot take. Thread-safe.
/// </summary>
/// <param name="connect">Opens the connection and identifies it to the other side.</param>
/// <param name="strand">The executor on which frames are sent.</param>
internal sealed class PriorityConnection(Func<Task<Stream>> connect, Strand strand) : IThreadPoolWorkItem
{
    /// <summary>The maximum length of a frame on this connection, in bytes.</summary>
    internal const int Small = 4 * 1024;

    // After this many idle milliseconds the connection is reopened, because a firewall may have dropped its state.
    private const long Idle = 10_000;
    private const int Waiting = 256 * 1024;

    private readonly Lock _gate = new();
    private readonly FrameWriter _outgoing = new(Waiting);
    private Stream? _stream;
    private long _usedAt;
    private bool _connects;
    private bool _sends;
    private bool _closed;

    /// <summary>
    /// Queues a frame, or returns false if the connection is not open or its queue is full. Starts connecting in the
    /// background if necessary.
    /// </summary>
    internal bool TryWrite(ReadOnlySpan<byte> head, ReadOnlyMemory<byte> body)
    {
        Stream? old = null;
        bool added = false, begins = false, connects = false;
        lock (_gate)
        {
            if (_closed || _connects) return false;
            var now = Environment.TickCount64;
            if (_stream is not null && now - _usedAt > Idle && !_sends) (old, _stream) = (_stream, null);
            _usedAt = now;
            if (_stream is null)
            {
                _connects = connects = true;
            }
            else
            {
                added = _outgoing.TryAdd(head, body);
                begins = added && !_sends;
                _sends |= begins;
            }
        }

        old?.Dispose();
        if (connects) _ = ConnectAsync();
        if (begins) strand.Execute(this);
        return added;
    }

    /// <summary>Closes the connection permanently.</summary>
    internal void Close()
    {
        lock (_gate)
        {
            _closed = true;
            _stream?.Dispose();
        }
    }

    /// <summary>Called by the strand.</summary>
    public void Execute() => _ = ClientCall.Start(SendAsync);

    private async Task ConnectAsync()
    {
        Stream? made = null;
        try
        {
            made = await connect().ConfigureAwait(false);
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException or IOException)
        {
            // The main connection carries all frames instead.
        }

        lock (_gate)
        {
            _connects = false;
            _stream = made;
            // Do not retry, because the peer may not accept priority connections.
            if (made is null) _closed = true;
            if (_closed) made?.Dispose();
        }
    }

    private async Task SendAsync()
    {
        try
        {
            while (Take(out var stream) is { IsEmpty: false } bytes)
                await stream!.WriteAsync(bytes).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            Close();
        }
    }

    private ReadOnlyMemory<byte> Take(out Stream? stream)
    {
        lock (_gate)
        {
            stream = _stream;
            _sends = _outgoing.TryTake(out var bytes);
            return bytes;
        }
    }
}
