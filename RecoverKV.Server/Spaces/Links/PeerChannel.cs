using System.Buffers.Binary;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Network;
using RecoverKV.Actors.Threading;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;

namespace RecoverKV.Server.Spaces.Links;

/// <summary>The first byte of a frame on a connection with <see cref="Role.Spaces"/>.</summary>
internal enum FrameKind : byte
{
    /// <summary>A sign of life, in either direction. An answer may add the lateness in ms (2 bytes).</summary>
    Ping = 0,

    /// <summary>The id of a space (16 bytes), the length of a manifest (1), the manifest, and a peer message.</summary>
    Message = 1,

    /// <summary>A number (8 bytes) and JSON. The response has the same number.</summary>
    Call = 2,
}

/// <summary>An outgoing connection to another node. It connects when it has something to send, and loses frames when it
/// breaks, as the protocol expects. Thread-safe.</summary>
/// <param name="peer">The node.</param>
/// <param name="connect">Opens a connection.</param>
/// <param name="maxBytes">The most bytes that wait to be sent.</param>
/// <param name="ended">Called when an established connection has ended.</param>
internal sealed class PeerChannel(Member peer, Func<Member, Task<PeerConnection>> connect, long maxBytes, Action ended)
    : ILinkListener, IThreadPoolWorkItem
{
    public const int CallHeader = 1 + sizeof(long);

    // In milliseconds. A partition leaves TCP waiting for minutes, so a silent connection is given up.
    private const long RetryPause = 100, Silence = 4000, Unused = 30_000;

    private readonly Lock _gate = new();
    private readonly Dictionary<long, TaskCompletionSource<byte[]>> _calls = [];
    private List<(byte[] Head, ReadOnlyMemory<byte> Body)>? _waiting;
    private FrameLink? _link;
    private long _waitingBytes, _retryAt, _heardAt, _lastCall, _usedAt = Environment.TickCount64;
    private string _failure = "";
    private bool _isClosed;

    public static byte[] Ping { get; } = [(byte)FrameKind.Ping];

    /// <inheritdoc cref="FrameLink.Meter"/>
    public ByteBudget? Meter { get; init; }

    /// <summary>Takes each answer to a ping.</summary>
    public Action<byte[]>? Answered { get; init; }

    public bool IsConnected => _link is not null;

    /// <summary>Connects without anything to send, which counts as a use.</summary>
    /// <param name="isPeerUp">Whether the peer is known to run, which ends the pause between attempts.</param>
    public void Open(bool isPeerUp)
    {
        lock (_gate)
        {
            _usedAt = Environment.TickCount64;
            if (isPeerUp) _retryAt = 0;
            if (_link is null && _waiting is null) TryQueue(Ping, default);
        }
    }

    public void Send(byte[] head, ReadOnlyMemory<byte> body) => TrySend(head, body);

    /// <exception cref="IOException">The connection failed.</exception>
    public async Task<ReadOnlyMemory<byte>> CallAsync(byte[] body, CancellationToken cancellation)
    {
        var (number, head) = (Interlocked.Increment(ref _lastCall), new byte[CallHeader]);
        head[0] = (byte)FrameKind.Call;
        BinaryPrimitives.WriteInt64LittleEndian(head.AsSpan(1), number);
        var reply = new TaskCompletionSource<byte[]>(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate) _calls[number] = reply;
        try
        {
            if (!TrySend(head, body)) throw new IOException(_failure);
            return (await reply.Task.WaitAsync(cancellation)).AsMemory(CallHeader);
        }
        finally
        {
            lock (_gate) _calls.Remove(number);
        }
    }

    /// <summary>Call it once a second. Returns false if the channel is no longer in use.</summary>
    public bool Sweep(long now, long extra)
    {
        var (link, silence) = (_link, now - Volatile.Read(ref _heardAt));
        if (silence > Silence + extra) link?.Close();
        else link?.Write(Ping);
        lock (_gate) return _calls.Count > 0 || now - _usedAt < Unused;
    }

    public void Close()
    {
        lock (_gate) (_isClosed, _failure) = (true, "the connection was closed");
        _link?.End();
    }

    void ILinkListener.Received(byte[] frame)
    {
        Volatile.Write(ref _heardAt, Environment.TickCount64);
        if (frame is [(byte)FrameKind.Ping, ..]) Answered?.Invoke(frame);
        if (frame is not ({ Length: >= CallHeader } and [(byte)FrameKind.Call, ..])) return;
        var number = BinaryPrimitives.ReadInt64LittleEndian(frame.AsSpan(1));
        lock (_gate) _calls.GetValueOrDefault(number)?.TrySetResult(frame);
    }

    void ILinkListener.StillComing() => Volatile.Write(ref _heardAt, Environment.TickCount64);

    void ILinkListener.Ended()
    {
        Fail("the connection was closed");
        ended();
    }

    void IThreadPoolWorkItem.Execute() => _ = ConnectAsync();

    private bool TrySend(byte[] head, ReadOnlyMemory<byte> body)
    {
        FrameLink link;
        lock (_gate)
        {
            _usedAt = Environment.TickCount64;
            if (_link is null) return TryQueue(head, body);
            link = _link;
        }

        return link.Write(head, body);
    }

    private bool TryQueue(byte[] head, ReadOnlyMemory<byte> body)
    {
        if (_isClosed || _waitingBytes > maxBytes / 2) return false;
        if (_waiting is null)
        {
            if (_usedAt < _retryAt) return false;
            (_waiting, _retryAt) = ([], _usedAt + RetryPause);
            NodeThreads.Run(this);
        }

        _waiting.Add((head, body));
        _waitingBytes += head.Length + body.Length;
        return true;
    }

    private async Task ConnectAsync()
    {
        try
        {
            var (socket, stream, incoming) = await connect(peer);
            var link = new FrameLink(socket, stream, NodeThreads.NewStrand(), incoming, waiting: maxBytes)
            {
                Meter = Meter,
            };
            incoming.Trust(ClientLimits.FrameBytesMost);
            lock (_gate)
            {
                foreach (var (head, body) in _waiting!) link.Write(head, body);
                (_heardAt, _link, _waiting, _waitingBytes) = (Environment.TickCount64, link, null, 0);
                if (_isClosed) link.End();
            }

            link.Start(this);
        }
        catch (Exception e) when (PeerConnector.IsFailure(e))
        {
            Fail(e is OperationCanceledException ? "the connection timed out" : e.Message);
        }
    }

    private void Fail(string reason)
    {
        lock (_gate)
        {
            (_link, _waiting, _waitingBytes, _failure) = (null, null, 0, reason);
            foreach (var call in _calls.Values) call.TrySetException(new IOException(reason));
        }
    }
}
