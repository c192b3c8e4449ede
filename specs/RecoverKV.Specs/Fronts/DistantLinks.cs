using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Threading.Channels;

namespace RecoverKV.Specs.Fronts;

/// <summary>TCP relays in front of nodes without TLS. They delay or cut the connections between one node and its peers,
/// which they recognize by that node's name in the handshake. Clients pass without delay.</summary>
/// <param name="node">The distant node.</param>
internal sealed class DistantLinks(string node) : IAsyncDisposable
{
    private readonly CancellationTokenSource _end = new();
    private readonly List<Task> _relays = [];
    private volatile bool _isCut;
    private volatile int _delay;

    /// <summary>The delay in each direction.</summary>
    public int DelayMilliseconds { get => _delay; set => _delay = value; }

    /// <summary>Whether the bytes between the node and its peers are held back.</summary>
    public bool IsCut { get => _isCut; set => _isCut = value; }

    /// <summary>Relays one loopback port to another.</summary>
    public void Relay(int port, int target) => _relays.Add(AcceptAsync(port, target));

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        await Task.WhenAll(_relays).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _end.Dispose();
    }

    private async Task AcceptAsync(int port, int target)
    {
        using var listener = new TcpListener(IPAddress.Loopback, port);
        listener.Start();
        while (true) _ = ConnectAsync(await listener.AcceptTcpClientAsync(_end.Token), target, _end.Token);
    }

    private async Task ConnectAsync(TcpClient client, int target, CancellationToken end)
    {
        using var outer = client;
        using var inner = new TcpClient { NoDelay = true };
        outer.NoDelay = true;
        try
        {
            await inner.ConnectAsync(IPAddress.Loopback, target, end);
            var (calling, called) = (outer.GetStream(), inner.GetStream());
            var first = new byte[4096];
            var length = await calling.ReadAsync(first, end);
            var isDistant = first.AsSpan(0, length).IndexOf(Encoding.UTF8.GetBytes(node)) >= 0;
            await called.WriteAsync(first.AsMemory(0, length), end);
            await await Task.WhenAny(
                CopyAsync(calling, called, isDistant, end), CopyAsync(called, calling, isDistant, end));
        }
        catch (Exception e) when (e is SocketException or IOException or OperationCanceledException)
        {
            // The node is down, one side has closed its connection, or the spec is over.
        }
    }

    private async Task CopyAsync(Stream from, Stream to, bool isDistant, CancellationToken end)
    {
        var chunks = Channel.CreateUnbounded<(long ReadAt, byte[] Bytes)>();
        _ = ReadAsync(from, chunks.Writer, end);
        await foreach (var (readAt, bytes) in chunks.Reader.ReadAllAsync(end))
        {
            while (isDistant && (_isCut || Stopwatch.GetElapsedTime(readAt).TotalMilliseconds < _delay))
                await Task.Delay(10, end);
            await to.WriteAsync(bytes, end);
        }
    }

    private static async Task ReadAsync(Stream from, ChannelWriter<(long, byte[])> chunks, CancellationToken end)
    {
        var buffer = new byte[64 * 1024];
        try
        {
            while (await from.ReadAsync(buffer, end) is > 0 and var count)
                chunks.TryWrite((Stopwatch.GetTimestamp(), buffer[..count]));
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException or OperationCanceledException)
        {
            // The connection has ended.
        }

        chunks.Complete();
    }
}
