using System.IO.Pipes;
using System.Net;
using System.Net.Sockets;

namespace RecoverKV.Client.Threading;

/// <summary>
/// Waits until non-blocking sockets are ready. Only <see cref="Interrupt"/> may be called from another thread.
/// </summary>
internal sealed class SocketPoller : IDisposable
{
    private readonly Dictionary<Socket, Action> _readers = [];
    private readonly Dictionary<Socket, Action> _writers = [];
    private readonly List<Socket> _readable = [];
    private readonly List<Socket> _writable = [];
    private readonly List<Socket> _failed = [];

    // A byte that arrives at _interrupts ends the wait. Windows can wait only for sockets, so it has no pipe.
    private readonly AnonymousPipeServerStream? _pipe;
    private readonly Socket _interrupts;

    internal SocketPoller()
    {
        if (OperatingSystem.IsWindows())
        {
            _interrupts = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
            _interrupts.Bind(new IPEndPoint(IPAddress.Loopback, 0));
            _interrupts.Connect(_interrupts.LocalEndPoint!);
        }
        else
        {
            _pipe = new AnonymousPipeServerStream(PipeDirection.Out);
            var readEnd = _pipe.ClientSafePipeHandle.DangerousGetHandle();
            _interrupts = new Socket(new SafeSocketHandle(readEnd, ownsHandle: false));
        }
    }

    /// <summary>Whether nothing waits for a socket.</summary>
    internal bool IsEmpty => _readers.Count + _writers.Count == 0;

    /// <summary>Registers work to run once, when the socket is ready or has failed.</summary>
    internal void Add(Socket socket, SelectMode mode, Action work) =>
        (mode == SelectMode.SelectRead ? _readers : _writers).Add(socket, work);

    /// <summary>Stops waiting for a socket, and hands the work that was registered to <paramref name="run"/>.</summary>
    internal void Remove(Socket socket, Action<Action> run)
    {
        if (_readers.Remove(socket, out var reader)) run(reader);
        if (_writers.Remove(socket, out var writer)) run(writer);
    }

    /// <summary>Ends the current or the next <see cref="Wait"/>.</summary>
    internal void Interrupt()
    {
        if (_pipe is null) _interrupts.Send([0]);
        else _pipe.WriteByte(0);
    }

    /// <summary>Blocks until a socket is ready, the timeout expires or the wait is interrupted.</summary>
    internal void Wait(TimeSpan timeout)
    {
        _readable.Add(_interrupts);
        _readable.AddRange(_readers.Keys);
        _writable.AddRange(_writers.Keys);
        // Windows reports a failed connection attempt only in this list.
        _failed.AddRange(_writers.Keys);
        try
        {
            Socket.Select(_readable, _writable, _failed, timeout);
        }
        catch (Exception e) when (e is ObjectDisposedException or SocketException)
        {
            // Another thread has closed a socket, which its work finds out.
            Clear();
            _readable.AddRange(_readers.Keys.Where(socket => socket.SafeHandle.IsClosed));
            _writable.AddRange(_writers.Keys.Where(socket => socket.SafeHandle.IsClosed));
        }
    }

    /// <summary>Runs the work of the sockets that the last <see cref="Wait"/> found ready.</summary>
    internal void RunReady()
    {
        if (_readable.Remove(_interrupts)) _interrupts.Receive(stackalloc byte[64]);
        Run(_readable, _readers);
        Run(_writable, _writers);
        Run(_failed, _writers);
        Clear();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _interrupts.Dispose();
        _pipe?.DisposeLocalCopyOfClientHandle();
        _pipe?.Dispose();
    }

    private static void Run(List<Socket> ready, Dictionary<Socket, Action> waiting)
    {
        foreach (var socket in ready)
        {
            if (waiting.Remove(socket, out var work)) work();
        }
    }

    private void Clear()
    {
        _readable.Clear();
        _writable.Clear();
        _failed.Clear();
    }
}
