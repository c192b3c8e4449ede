using System.Net;
using System.Net.Sockets;

namespace RecoverKV.Client.Network;

/// <summary>Handles the host part of an address: a name, an IPv4 address, or an IPv6 address in brackets.</summary>
internal static class Hosts
{
    /// <summary>
    /// Validates a host, and returns null if it is invalid. An IPv6 address is returned in canonical notation, because
    /// Akka accepts a message only if its address matches the node's exactly. Other hosts are returned unchanged.
    /// </summary>
    /// <param name="text">The host as the user entered it.</param>
    /// <param name="bare">Whether to accept an IPv6 address without brackets. Use it where no port follows.</param>
    public static string? Normalize(string text, bool bare = false)
    {
        ArgumentNullException.ThrowIfNull(text);
        if (text.Length is 0 or > 253) return null;
        if (text.Contains(':', StringComparison.Ordinal))
        {
            var bracketed = text[0] == '[' && text[^1] == ']';
            // A zone id (fe80::1%eth0) is local to one machine, so no other machine could use the address.
            return (bracketed || bare) && !text.Contains('%', StringComparison.Ordinal)
                && IPAddress.TryParse(Bare(text), out var address)
                && address.AddressFamily == AddressFamily.InterNetworkV6
                ? $"[{address}]"
                : null;
        }

        // Labels must not be empty, but a name may have a trailing dot.
        if (text[0] == '.' || text.Contains("..", StringComparison.Ordinal)) return null;
        return text.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.') ? text : null;
    }

    /// <summary>Whether the host is <c>localhost</c> or a loopback address. Names are not resolved.</summary>
    public static bool IsLoopback(string host) =>
        string.Equals(host, "localhost", StringComparison.OrdinalIgnoreCase)
        || IPAddress.TryParse(Bare(host), out var address) && IPAddress.IsLoopback(address);

    /// <summary>Removes the brackets of an IPv6 address, for use with sockets and name resolution.</summary>
    public static string Bare(string host)
    {
        ArgumentNullException.ThrowIfNull(host);
        return host.Length > 2 && host[0] == '[' && host[^1] == ']' ? host[1..^1] : host;
    }
}
