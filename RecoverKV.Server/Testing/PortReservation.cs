using System.Net;
using System.Net.Sockets;

namespace RecoverKV.Server.Testing;

/// <summary>
/// Consecutive loopback ports that were free, and that no other reservation of any process gets until this one is
/// disposed. It holds the UDP port of each number, which leaves the TCP port to a server.
/// </summary>
/// <remarks>The ports are below the ephemeral range. There, any outgoing connection could take a port before its server
/// has started, or while the server is down.</remarks>
internal sealed class PortReservation : IDisposable
{
    private const int Lowest = 10_000, Range = 4000;

    private readonly List<Socket> _claims = [];

    /// <exception cref="IOException">There are not so many consecutive free ports.</exception>
    public PortReservation(int count)
    {
        // From a random place, so that a client left over from one test is unlikely to meet the cluster of the next.
        var offset = Random.Shared.Next(Range);
        for (var i = 0; i < Range + count && _claims.Count < count; i++)
        {
            var port = Lowest + (offset + i) % Range;
            if (port == Lowest) Dispose();
            if (_claims.Count == 0) First = port;
            if (!TryClaim(port)) Dispose();
        }

        if (_claims.Count == count) return;
        Dispose();
        throw new IOException($"There are no {count} consecutive free ports from {Lowest} to {Lowest + Range - 1}.");
    }

    /// <summary>The lowest of the ports.</summary>
    public int First { get; }

    /// <inheritdoc/>
    public void Dispose()
    {
        _claims.ForEach(claim => claim.Dispose());
        _claims.Clear();
    }

    // The claim comes first, so that the probe never disturbs a server of another reservation.
    private bool TryClaim(int port)
    {
        if (TryBind(port, SocketType.Dgram, ProtocolType.Udp) is not { } claim) return false;
        _claims.Add(claim);
        using var probe = TryBind(port, SocketType.Stream, ProtocolType.Tcp);
        return probe is not null;
    }

    private static Socket? TryBind(int port, SocketType type, ProtocolType protocol)
    {
        var socket = new Socket(AddressFamily.InterNetwork, type, protocol);
        try
        {
            socket.Bind(new IPEndPoint(IPAddress.Loopback, port));
            return socket;
        }
        catch (SocketException)
        {
            socket.Dispose();
            return null;
        }
    }
}
