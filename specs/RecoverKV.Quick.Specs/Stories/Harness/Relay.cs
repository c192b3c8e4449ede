using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace RecoverKV.MultiNode.Specs.Harness;

/// <summary>A TCP relay on loopback that can cut some clients off from a node while others stay connected.</summary>
internal sealed class Relay : IAsyncDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, Ports.Next());
    private readonly CancellationTokenSource _end = new();
    private readonly ConcurrentDictionary<TcpClient, string> _handshakes = [];
    private readonly int _target;
    private volatile Route _route = new();
    private int _connections;

    public Relay(int target)
    {
        _target = target;
        _listener.Start();
        _ = AcceptAsync();
    }

    public string Endpoint => $"{_listener.LocalEndpoint}";

    /// <summary>How many connections are open.</summary>
    public int Connections => Volatile.Read(ref _connections);

    /// <summary>Returns the route of all connections that are made from now on.</summary>
    public Route NewRoute() => _route = new Route();

    /// <summary>Resets the connections whose handshake contains this text, and returns whether there were
    /// any.</summary>
    public bool Reset(string text = "")
    {
        var found = _handshakes.Where(entry => entry.Value.Contains(text, StringComparison.Ordinal)).ToList();
        foreach (var (client, _) in found) client.Client?.Close(timeout: 0);
        return found.Count > 0;
    }

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        _listener.Dispose();
    }

    private async Task AcceptAsync()
    {
        try
        {
            while (true) _ = ConnectAsync(await _listener.AcceptTcpClientAsync(_end.Token), _route);
        }
        catch (Exception) when (_end.IsCancellationRequested)
        {
            // The spec is over.
        }
    }

    private async Task ConnectAsync(TcpClient client, Route route)
    {
        using var outer = client;
        using var inner = new TcpClient { NoDelay = true };
        outer.NoDelay = true;
        Interlocked.Increment(ref _connections);
        try
        {
            await inner.ConnectAsync(IPAddress.Loopback, _target, _end.Token);
            await Task.WhenAny(CopyAsync(outer, inner, route), CopyAsync(inner, outer, route));
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            // The node is down, or the spec is over.
        }

        _handshakes.TryRemove(outer, out _);
        _handshakes.TryRemove(inner, out _);
        Interlocked.Decrement(ref _connections);
    }

    private async Task CopyAsync(TcpClient from, TcpClient to, Route route)
    {
        var buffer = new byte[64 * 1024];
        try
        {
            while (await from.GetStream().ReadAsync(buffer, _end.Token) is > 0 and var count)
            {
                if (!_handshakes.ContainsKey(from)) _handshakes[from] = Encoding.Latin1.GetString(buffer, 0, count);
                await route.PassAsync(buffer.AsMemory(0, count)).WaitAsync(_end.Token);
                await to.GetStream().WriteAsync(buffer.AsMemory(0, count), _end.Token);
            }
        }
        catch (Exception e) when (e is IOException or InvalidOperationException or OperationCanceledException)
        {
            // One side has closed its connection, or the spec is over.
        }
    }

    /// <summary>A group of connections. While it is cut, their bytes wait, as they do when TCP loses packets.</summary>
    internal sealed class Route
    {
        private volatile TaskCompletionSource? _cut;
        private byte[]? _last;

        public void Cut() => _cut ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>Delivers the next message that contains these bytes, and nothing after it.</summary>
        public void CutAfter(ReadOnlySpan<byte> bytes) => _last = bytes.ToArray();

        public void Heal() => Interlocked.Exchange(ref _cut, null)?.SetResult();

        public Task PassAsync(ReadOnlyMemory<byte> bytes)
        {
            if (_cut is { } cut) return cut.Task;
            if (_last is { } last && bytes.Span.IndexOf(last) >= 0)
            {
                _last = null;
                Cut();
            }

            return Task.CompletedTask;
        }
    }
}
