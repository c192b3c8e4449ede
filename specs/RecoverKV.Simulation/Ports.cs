using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;

namespace RecoverKV.Testing;

/// <summary>
/// TCP ports for the servers that specs start. No port is given out twice, even to two test processes that run at the
/// same time. All are below the ephemeral range, where any other socket could take a port before its server binds it
/// or while that server is down. Thread-safe.
/// </summary>
public static class Ports
{
    private const int First = 15_000, BlockSize = 100, Blocks = 170;

    private static readonly Lock Gate = new();

    // A process owns a block of ports while it holds the UDP port at the block's start.
    private static readonly List<Socket> Claims = [];
    private static int s_next;
    private static int s_end;

    /// <summary>The first of so many consecutive free ports.</summary>
    public static int Next(int count = 1)
    {
        lock (Gate)
        {
            while (s_next + count > s_end) ClaimBlock();
            s_next += count;
            return s_next - count;
        }
    }

    /// <summary>So many free ports.</summary>
    public static int[] Take(int count) => [.. Enumerable.Range(Next(count), count)];

    private static void ClaimBlock()
    {
        var used = IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners().Select(l => l.Port).ToHashSet();
        var offset = Random.Shared.Next(Blocks);
        for (var i = 0; i < Blocks; i++)
        {
            var start = First + (offset + i) % Blocks * BlockSize;
            if (Enumerable.Range(start, BlockSize).Any(used.Contains) || Claim(start) is not { } claim) continue;
            Claims.Add(claim);
            (s_next, s_end) = (start, start + BlockSize);
            return;
        }

        throw new IOException($"No block of ports from {First} on is free.");
    }

    /// <summary>Claims the block that starts at a port, until the result is disposed; null if it is taken.</summary>
    public static Socket? Claim(int port)
    {
        var claim = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
        try
        {
            claim.Bind(new IPEndPoint(IPAddress.Loopback, port));
            return claim;
        }
        catch (SocketException)
        {
            claim.Dispose();
            return null;
        }
    }
}
