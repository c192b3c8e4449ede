using System.Net.Sockets;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Network;
using RecoverKV.Client.Threading;

namespace RecoverKV.Actors.Listener;

/// <summary>
/// An incoming connection of a node that uses the thread pool. .NET hands whatever a socket receives from one thread to
/// another, and tries each read once in vain. Replication is therefore read by an event loop, which also runs the
/// strand. A socket cannot leave .NET's mechanism, so every connection begins on the loop.
/// </summary>
/// <param name="socket">The socket, which the stream owns.</param>
/// <param name="loop">The loop of the node's peers.</param>
internal sealed class AcceptedStream(Socket socket, EventLoop loop) : SequentialStream
{
    private Stream _stream = new PolledStream(socket, loop);
    private bool _hasRole;

    public override bool CanWrite => true;

    /// <summary>Ends the handshake. No read or write may be pending.</summary>
    public void Take(Role role)
    {
        _hasRole = true;
        if (role == Role.Node) return;
        socket.Blocking = true;
        _stream = new NetworkStream(socket, ownsSocket: true);
    }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        _hasRole ? _stream.ReadAsync(buffer, cancellationToken) : ReadHandshakeAsync(buffer, cancellationToken);

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        _stream.WriteAsync(buffer, cancellationToken);

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    protected override void Dispose(bool disposing)
    {
        if (disposing) _stream.Dispose();
        base.Dispose(disposing);
    }

    // The peers must not wait for the cryptography of a handshake.
    private async ValueTask<int> ReadHandshakeAsync(Memory<byte> buffer, CancellationToken cancellation)
    {
        var count = await _stream.ReadAsync(buffer, cancellation).ConfigureAwait(false);
        if (EventLoop.Current is not null) await Task.Yield();
        return count;
    }
}
