using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;

namespace RecoverKV.Specs.Manual;

/// <summary>
/// A TCP relay on loopback whose delay depends on the process that has connected. It needs no privileges. It uses
/// threads, because the timers of tasks are several milliseconds late.
/// </summary>
internal sealed class DelayRelay : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, Ports.Next());
    private readonly int _target;
    private readonly Func<IEnumerable<int>> _processes;
    private readonly Func<int, TimeSpan> _delayOf;

    /// <param name="target">The port behind the relay.</param>
    /// <param name="processes">The ids of the processes whose connections are delayed.</param>
    /// <param name="delayOf">The present delay of such a process, in each direction.</param>
    public DelayRelay(int target, Func<IEnumerable<int>> processes, Func<int, TimeSpan> delayOf)
    {
        (_target, _processes, _delayOf) = (target, processes, delayOf);
        _listener.Start();
        Port = ((IPEndPoint)_listener.LocalEndpoint).Port;
        Run(() =>
        {
            while (true)
            {
                var client = _listener.AcceptSocket();
                Run(() => Serve(client));
            }
        });
    }

    public int Port { get; }

    public void Dispose() => _listener.Dispose();

    private static Thread Run(Action action, Action? atEnd = null)
    {
        var thread = new Thread(() =>
        {
            try
            {
                action();
            }
            catch (Exception e)
                when (e is SocketException or IOException or InvalidOperationException or UnauthorizedAccessException)
            {
                // A node is down, or the spec is over.
            }

            atEnd?.Invoke();
        });
        thread.IsBackground = true;
        thread.Start();
        return thread;
    }

    private static void Copy(Socket from, Socket to, Func<TimeSpan> delay)
    {
        var clock = Stopwatch.StartNew();
        var queue = new BlockingCollection<(byte[] Bytes, TimeSpan Due)>();
        Run(
            () =>
            {
                var buffer = new byte[64 * 1024];
                while (from.Receive(buffer) is > 0 and var count) queue.Add((buffer[..count], clock.Elapsed + delay()));
            },
            queue.CompleteAdding);
        foreach (var (bytes, due) in queue.GetConsumingEnumerable())
        {
            Thread.Sleep(Math.Max(0, (int)Math.Ceiling((due - clock.Elapsed).TotalMilliseconds)));
            to.Send(bytes);
        }
    }

    private void Serve(Socket client)
    {
        using var outer = client;
        using var inner = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        outer.NoDelay = inner.NoDelay = true;
        var process = OwnerOf(((IPEndPoint)outer.RemoteEndPoint!).Port);
        TimeSpan Delay() => process == 0 ? TimeSpan.Zero : _delayOf(process);
        inner.Connect(IPAddress.Loopback, _target);
        var back = Run(() => Copy(inner, outer, Delay), outer.Dispose);
        Run(() => Copy(outer, inner, Delay), inner.Dispose);
        back.Join();
    }

    // The kernel's tables give the inode of the client's socket. They can skip a line while they change.
    private int OwnerOf(int port)
    {
        var socket = Enumerable.Repeat<string[]>(["/proc/net/tcp", "/proc/net/tcp6"], 3).SelectMany(tables => tables)
            .Where(File.Exists).SelectMany(File.ReadLines)
            .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .Where(fields => fields[1].EndsWith($":{port:X4}", StringComparison.Ordinal)
                && fields[2].EndsWith($":{Port:X4}", StringComparison.Ordinal))
            .Select(fields => $"socket:[{fields[9]}]").FirstOrDefault("none");
        return _processes().FirstOrDefault(
            id => new DirectoryInfo($"/proc/{id}/fd").EnumerateFileSystemInfos().Any(fd => fd.LinkTarget == socket));
    }
}
