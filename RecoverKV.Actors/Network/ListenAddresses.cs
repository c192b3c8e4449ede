using System.Net;
using System.Net.Sockets;
using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Network;

/// <summary>Finds the addresses of a configured host, and listens on them.</summary>
internal static class ListenAddresses
{
    /// <summary>Returns an IP address as it is, and for a name those of its addresses that this machine has. For
    /// example, <c>localhost</c> often resolves to <c>::1</c> in containers that have no IPv6.</summary>
    /// <exception cref="SocketException">The name does not resolve, or only to addresses of other machines.</exception>
    internal static async Task<IPAddress[]> OfAsync(string host, NameResolver resolver)
    {
        var all = await resolver.ResolveAsync(host).ConfigureAwait(false);
        if (!Socket.OSSupportsIPv6 && all is [var only] && only.Equals(IPAddress.IPv6Any)) return [IPAddress.Any];
        if (IPAddress.TryParse(Hosts.Bare(host), out _)) return all;
        return Array.FindAll(all, IsLocal) is { Length: > 0 } local ? local : throw new SocketException(
            (int)SocketError.AddressNotAvailable,
            $"{host} resolves to {string.Join(", ", all.AsEnumerable())}, but this machine has no such address");
    }

    /// <summary>Listens on the same port at all of these addresses, or at none.</summary>
    internal static List<Socket> Bind(IPAddress[] addresses, int port, int backlog, Action<Socket>? prepare = null)
    {
        List<Socket> servers = [];
        try
        {
            foreach (var address in addresses)
            {
                var server = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
                servers.Add(server);
                prepare?.Invoke(server);
                // "::" takes IPv4 as well.
                if (address.Equals(IPAddress.IPv6Any)) server.DualMode = true;
                server.Bind(new IPEndPoint(address, port));
                server.Listen(backlog);
                port = ((IPEndPoint)server.LocalEndPoint!).Port;
            }

            return servers;
        }
        catch
        {
            servers.ForEach(server => server.Dispose());
            throw;
        }
    }

    private static bool IsLocal(IPAddress address)
    {
        try
        {
            using var probe = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            probe.Bind(new IPEndPoint(address, 0));
            return true;
        }
        catch (SocketException e) when (e.SocketErrorCode is SocketError.AddressNotAvailable
            or SocketError.AddressFamilyNotSupported or SocketError.ProtocolNotSupported or SocketError.InvalidArgument)
        {
            return false;
        }
    }
}
