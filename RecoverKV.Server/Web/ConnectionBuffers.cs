using System.Buffers;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using RecoverKV.Client.Network;

namespace RecoverKV.Server.Web;

/// <summary>The buffers of one connection's HTTP/2 streams and TLS: what has arrived and is unread, and what is written
/// and unsent. Flow control bounds them only for each stream, so they count in the node's memory.
/// Thread-safe.</summary>
internal sealed class ConnectionBuffers : MemoryPool<byte>, IMemoryPoolFeature
{
    // The account changes only in these steps. The first is part of every connection.
    private const int Step = 32 * 1024;

    // Clients that were admitted may take this much beyond the account, of the heap that it leaves for garbage.
    private const long MaxOverdraft = 16 * 1024 * 1024;

    private readonly Lock _gate = new();
    private readonly Action? _abort;
    private readonly ByteBudget _memory;
    private long _rented, _counted;
    private bool _isClosed;

    public ConnectionBuffers(ByteBudget memory, Action? abort) => (_memory, _abort) = (memory, abort);

    public override int MaxBufferSize => int.MaxValue;

    public MemoryPool<byte> MemoryPool => this;

    /// <summary>Whether a connection or a call whose buffers grow further must be closed.</summary>
    public static bool IsOverdrawn(ByteBudget? memory) => memory?.Free < -MaxOverdraft;

    /// <summary>Serves a connection with counted buffers, unless the port has no account. That of another node
    /// carries the calls of many clients, and is never closed.</summary>
    public static async Task RunAsync(
        ConnectionContext connection, ConnectionDelegate next, ByteBudget? memory, bool isOfNode = false)
    {
        using var buffers = memory is null ? null : new ConnectionBuffers(memory, isOfNode ? null : connection.Abort);
        if (buffers is not null) connection.Features.Set<IMemoryPoolFeature>(buffers);
        await next(connection);
    }

    public override IMemoryOwner<byte> Rent(int minBufferSize = -1)
    {
        var array = ArrayPool<byte>.Shared.Rent(Math.Max(minBufferSize, 4096));
        // Kestrel may hold a lock here.
        if (Count(array.Length) && _abort is not null && _counted > Step && IsOverdrawn(_memory)) _ = Task.Run(_abort);
        return new Block(this, array);
    }

    protected override void Dispose(bool disposing)
    {
        _isClosed = true;
        Settle();
    }

    // Returns whether the account has changed.
    private bool Count(int bytes)
    {
        var rented = Interlocked.Add(ref _rented, bytes);
        if (rented / Step == (rented - bytes) / Step) return false;
        Settle();
        return true;
    }

    private void Settle()
    {
        lock (_gate)
        {
            var held = _isClosed ? 0 : Interlocked.Read(ref _rented) / Step * Step;
            if (held > _counted) _memory.Add(held - _counted);
            else _memory.Return(_counted - held);
            _counted = held;
        }
    }

    private sealed class Block(ConnectionBuffers pool, byte[] array) : IMemoryOwner<byte>
    {
        private byte[]? _array = array;

        public Memory<byte> Memory => _array;

        public void Dispose()
        {
            if (Interlocked.Exchange(ref _array, null) is not { } rented) return;
            pool.Count(-rented.Length);
            ArrayPool<byte>.Shared.Return(rented);
        }
    }
}
