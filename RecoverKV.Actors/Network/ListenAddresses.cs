using System.Net;
using System.Net.Sockets;
using RecoverKV.Actors.Logs;
using RecoverKV.Client.Network;
using RecoverKV.Client.Threading;

namespace RecoverKV.Actors.Network;

/// <summary>Finds the addresses of a configured host, and listens on them.</summary>
internal static class ListenAddresses
{
    /// <summary>Decides where a port listens; every listener asks here. It returns an IP address as it is, and for a
    /// name those of its addresses that this machine has. The machine's own name gives at most one loopback address
    /// and one other.</summary>
    /// <param name="host">The configured host. <c>localhost</c> is both loopback addresses, because clients differ in
    /// which one they try first.</param>
    /// <param name="resolver">Resolves a name.</param>
    /// <param name="log">Receives a warning if any other name gives only loopback addresses.</param>
    /// <param name="prefersIPv6">Whether the machine's own name gives its IPv6 address if it has both kinds.</param>
    /// <exception cref="SocketException">The name does not resolve, or only to addresses of other machines.</exception>
    internal static async Task<IPAddress[]> OfAsync(
        string host, NameResolver resolver, Action<LoggedEvent>? log = null, bool prefersIPv6 = false)
    {
        if (IPAddress.TryParse(Hosts.Bare(host), out var address))
            return [!Socket.OSSupportsIPv6 && address.Equals(IPAddress.IPv6Any) ? IPAddress.Any : address];
        if (Hosts.IsLoopback(host)) return LocalOf(host, [IPAddress.Loopback, IPAddress.IPv6Loopback]);

        var local = host.Equals(Dns.GetHostName(), StringComparison.OrdinalIgnoreCase)
            ? await OfOwnNameAsync(host, prefersIPv6).ConfigureAwait(false)
            : LocalOf(host, await resolver.ResolveAsync(host).ConfigureAwait(false));
        if (Array.TrueForAll(local, IPAddress.IsLoopback))
        {
            log?.Invoke(new LoggedEvent(
                LogEvents.SettingWarning,
                $"{host} resolves to the loopback address {local[0]}, so other machines cannot reach the ports that "
                + "listen on it. Correct the hosts file, or set an IP address in recoverkv.bind.host and as the host "
                + "of each API."));
        }

        return local;
    }

    /// <summary>Listens on the same port at all of these addresses, or at none. Without a backlog it only binds,
    /// so that no client can connect.</summary>
    internal static List<Socket> Bind(IPAddress[] addresses, int port, int? backlog, Action<Socket>? prepare = null)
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
                if (backlog is { } length) server.Listen(length);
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

    // Windows and nss-myhostname answer for the machine's own name with all interfaces, which may be public.
    private static async Task<IPAddress[]> OfOwnNameAsync(string host, bool prefersIPv6)
    {
        var family = prefersIPv6 ? AddressFamily.InterNetworkV6 : AddressFamily.InterNetwork;
        var all = await WorkerThreads.RunAsync(() => OwnName.Resolve(host)).ConfigureAwait(false);
        return
        [
            .. LocalOf(host, all).OrderBy(address => (IPAddress.IsLoopback(address), address.AddressFamily != family))
                .DistinctBy(IPAddress.IsLoopback),
        ];
    }

    private static IPAddress[] LocalOf(string host, IPAddress[] all) =>
        Array.FindAll(all, IsLocal) is { Length: > 0 } local ? local : throw new SocketException(
            (int)SocketError.AddressNotAvailable,
            $"{host} resolves to {string.Join(", ", all.AsEnumerable())}, but this machine has no such address");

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
