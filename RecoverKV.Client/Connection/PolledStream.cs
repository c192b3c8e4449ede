using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Threading.Tasks.Sources;
using RecoverKV.Client.Network;
using RecoverKV.Client.Threading;

namespace RecoverKV.Client.Connection;

/// <summary>
/// A TCP connection whose operations complete on an <see cref="EventLoop"/>; those of <see cref="NetworkStream"/> need
/// the thread pool. One read and one write may be pending at a time. Cancelling either closes the connection.
/// </summary>
internal sealed class PolledStream : SequentialStream
{
    private readonly EventLoop _loop;
    private readonly Readiness _readable;
    private volatile bool _isClosed;

    // False if the last read emptied the socket's buffer, so that the next one would fail without a wait.
    private bool _mayHaveData;

    /// <param name="socket">The socket, which the stream owns.</param>
    /// <param name="loop">The loop that waits for it.</param>
    internal PolledStream(Socket socket, EventLoop loop)
    {
        (Socket, _loop) = (socket, loop);
        _readable = new Readiness(this, SelectMode.SelectRead);
        socket.Blocking = false;
    }

    internal Socket Socket { get; }

    public override bool CanWrite => true;

    /// <exception cref="SocketException">The connection could not be established.</exception>
    internal async Task ConnectAsync(IPEndPoint endpoint, CancellationToken cancellation)
    {
        var error = SocketError.Success;
        try
        {
            Socket.Connect(endpoint);
        }
        catch (SocketException e)
        {
            error = e.SocketErrorCode;
        }

        if (error is SocketError.WouldBlock or SocketError.InProgress)
        {
            await WaitUntilWritableAsync(cancellation).ConfigureAwait(false);
            error = (SocketError)(int)Socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.Error)!;
        }

        if (error != SocketError.Success) throw new SocketException((int)error);
    }

    /// <summary>Waits for a connection to a socket that listens.</summary>
    internal async Task<Socket> AcceptAsync()
    {
        while (true)
        {
            await _readable.WaitAsync(CancellationToken.None).ConfigureAwait(false);
            try
            {
                return Socket.Accept();
            }
            catch (SocketException e) when (e.SocketErrorCode == SocketError.WouldBlock || _isClosed)
            {
                // The other side has given up, or the next wait reports the close.
            }
        }
    }

    // Nearly every read waits, so its state machine is reused.
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        while (true)
        {
            if (!_mayHaveData) await _readable.WaitAsync(cancellationToken).ConfigureAwait(false);
            _mayHaveData = true;
            // SslStream waits for data with an empty buffer.
            if (buffer.IsEmpty) return 0;
            var count = Socket.Receive(buffer.Span, SocketFlags.None, out var error);
            _mayHaveData = count == buffer.Length;
            if (error == SocketError.Success) return count;
            if (error != SocketError.WouldBlock) throw Broken(error);
        }
    }

    public override async ValueTask WriteAsync(
        ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        while (!buffer.IsEmpty)
        {
            var count = Socket.Send(buffer.Span, SocketFlags.None, out var error);
            if (error is not (SocketError.Success or SocketError.WouldBlock)) throw Broken(error);
            buffer = buffer[count..];
            if (!buffer.IsEmpty) await WaitUntilWritableAsync(cancellationToken).ConfigureAwait(false);
        }
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    // The base class would flush on the thread pool.
    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    protected override void Dispose(bool disposing)
    {
        if (disposing && !_isClosed)
        {
            _isClosed = true;
            OnLoop(() =>
            {
                _loop.EndWaits(Socket);
                Socket.Dispose();
            });
        }

        base.Dispose(disposing);
    }

    private ValueTask WaitUntilWritableAsync(CancellationToken cancellation) =>
        new Readiness(this, SelectMode.SelectWrite).WaitAsync(cancellation);

    private void OnLoop(Action work)
    {
        if (EventLoop.Current == _loop) work();
        else _loop.Post(work);
    }

    private static IOException Broken(SocketError error)
    {
        var cause = new SocketException((int)error);
        return new IOException(cause.Message, cause);
    }

    /// <summary>Waits until the socket is ready, without allocating. It serves one wait at a time.</summary>
    private sealed class Readiness : IValueTaskSource
    {
        private readonly PolledStream _stream;
        private readonly Action _begin;
        private ManualResetValueTaskSourceCore<bool> _source;
        private CancellationToken _cancellation;
        private CancellationTokenRegistration _registration;

        public Readiness(PolledStream stream, SelectMode mode)
        {
            Action complete = () => _source.SetResult(true);
            var register = () =>
            {
                if (stream._isClosed) complete();
                else stream._loop.WhenReady(stream.Socket, mode, complete);
            };
            (_stream, _begin) = (stream, () => stream.OnLoop(register));
        }

        public ValueTask WaitAsync(CancellationToken cancellation)
        {
            ClientCall.Defer(_begin);
            _cancellation = cancellation;
            _registration = cancellation.UnsafeRegister(static stream => ((Stream)stream!).Dispose(), _stream);
            return new ValueTask(this, _source.Version);
        }

        public ValueTaskSourceStatus GetStatus(short token) => _source.GetStatus(token);

        public void OnCompleted(
            Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
            _source.OnCompleted(continuation, state, token, flags);

        public void GetResult(short token)
        {
            _source.GetResult(token);
            _source.Reset();
            _registration.Dispose();
            _cancellation.ThrowIfCancellationRequested();
            ObjectDisposedException.ThrowIf(_stream._isClosed, _stream);
        }
    }
}
