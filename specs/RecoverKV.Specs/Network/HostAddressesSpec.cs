using System.Net;
using System.Net.Sockets;
using RecoverKV.Actors.Network;
using RecoverKV.Client.Network;
using RecoverKV.Specs.Storage;

namespace RecoverKV.Specs.Network;

/// <summary>Resolving a host, choosing the addresses to listen on, and connecting to one of several.</summary>
public sealed class HostAddressesSpec : IDisposable
{
    private static readonly IPAddress V4 = IPAddress.Loopback, V6 = IPAddress.IPv6Loopback;
    private readonly CancellationTokenSource _limit = new(BarePeer.Limit);
    private readonly int _port = Ports.Next();

    public void Dispose() => _limit.Dispose();

    [Theory]
    [InlineData("0.0.0.0", "0.0.0.0")]
    [InlineData("[::]", "::")]
    [InlineData("[::1]", "::1")]
    public async Task An_address_is_not_looked_up(string host, string address) =>
        Assert.Equal([IPAddress.Parse(address)], await ListenAddresses.OfAsync(host, Resolving()));

    [Fact]
    public async Task A_listener_takes_each_address_of_this_machine_once()
    {
        var elsewhere = IPAddress.Parse("203.0.113.1");
        Assert.Equal([V6, V4], await ListenAddresses.OfAsync("a.invalid", Resolving(elsewhere, V6, V4, V6)));
        var failure = await Assert.ThrowsAsync<SocketException>(
            () => ListenAddresses.OfAsync("a.invalid", Resolving(elsewhere)));
        Assert.Equal("a.invalid resolves to 203.0.113.1, but this machine has no such address", failure.Message);
    }

    [Fact]
    public async Task A_name_without_an_address_is_named()
    {
        var failure = await Assert.ThrowsAsync<UnresolvedHostException>(() => Resolving().ResolveAsync("a.invalid"));
        Assert.Equal("cannot resolve a.invalid (it has no address)", failure.Message);
    }

    [Fact]
    public async Task A_slow_lookup_serves_the_next_attempt_but_is_not_cached()
    {
        var (slow, lookups) = (new TaskCompletionSource<IPAddress[]>(), 0);
        var resolver = new NameResolver(_ => ++lookups == 1 ? slow.Task : Task.FromResult<IPAddress[]>([V6]));
        var failure = await Assert.ThrowsAsync<UnresolvedHostException>(
            () => resolver.ResolveAsync("a.invalid", new CancellationToken(canceled: true)));
        Assert.Equal("cannot resolve a.invalid (the lookup timed out)", failure.Message);
        Assert.Equal(failure.Message, resolver.Delay("a.invalid"));

        var next = resolver.ResolveAsync("a.invalid");
        slow.SetResult([V4]);

        Assert.Equal([V4], await next);
        Assert.Null(resolver.Delay("a.invalid"));
        Assert.Equal([V6], await resolver.ResolveAsync("a.invalid"));
    }

    [Theory]
    [InlineData("127.0.0.1")]
    [InlineData("::1")]
    public async Task The_address_that_accepts_is_found_in_any_position(string address)
    {
        using var listener = Listen(IPAddress.Parse(address));
        using var socket = await ConnectAsync(V6, V4);
        using var accepted = await listener.AcceptAsync(_limit.Token);
        Assert.Equal(((IPEndPoint)socket.LocalEndPoint!).Port, ((IPEndPoint)accepted.RemoteEndPoint!).Port);
    }

    [LinuxFact]
    public async Task An_address_that_drops_packets_does_not_use_up_the_time_limit()
    {
        // Linux ignores connection requests while a listener's backlog is full.
        using var full = Listen(V6, backlog: 0);
        using var waiting = await ConnectAsync(V6);
        using var listener = Listen(V4);

        using var socket = await ConnectAsync(V6, V4);

        Assert.Equal(V4.MapToIPv6(), ((IPEndPoint)socket.RemoteEndPoint!).Address);
        Assert.False(_limit.IsCancellationRequested);
    }

    [Fact]
    public async Task A_failure_names_every_address()
    {
        var failure = await Assert.ThrowsAsync<SocketException>(() => ConnectAsync(V6, V4));
        Assert.Equal(SocketError.ConnectionRefused, failure.SocketErrorCode);
        Assert.EndsWith(" (::1, 127.0.0.1)", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_time_limit_ends_all_attempts()
    {
        await _limit.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => ConnectAsync(V6, V4));
    }

    private static NameResolver Resolving(params IPAddress[] addresses) => new(_ => Task.FromResult(addresses));

    // Reads the handle of each socket, as a node does to count its file descriptors.
    private Task<Socket> ConnectAsync(params IPAddress[] addresses) =>
        TcpConnector.ConnectAsync(addresses, _port, s => Assert.False(s.SafeHandle.IsInvalid), _limit.Token);

    private Socket Listen(IPAddress address, int backlog = 8)
    {
        var listener = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        listener.Bind(new IPEndPoint(address, _port));
        listener.Listen(backlog);
        return listener;
    }
}
