using System.Globalization;
using System.Net.NetworkInformation;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Network;

namespace RecoverKV.Host.Commands;

/// <summary>Suggests <c>recoverkv up</c> when no node runs at the local addresses that a command connects to. The
/// command keeps waiting, because the cluster may be starting.</summary>
internal static class StartupHint
{
    /// <summary>Most connections are made sooner, and so do not pay for the check.</summary>
    public static readonly TimeSpan Delay = TimeSpan.FromMilliseconds(200);

    /// <summary>Prints the hint if all addresses are local and nothing listens on their ports.</summary>
    public static void Show(Terminal terminal, IReadOnlyList<string> contact, TimeSpan timeout)
    {
        var points = ContactPoint.ParseAll(contact);
        if (!points.All(p => Hosts.IsLoopback(p.Host)) || MayListen(points)) return;
        var port = points.Min(p => p.Port);
        var up = port == Contacts.DefaultPort ? "recoverkv up" : $"recoverkv up --port {port}";
        terminal.Error.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"{Failures.Prefix}no node is running at {string.Join(", ", contact)}; to start a local cluster, run "
            + $"`{up}` in another terminal (waiting up to {timeout.TotalSeconds:0.###} s)"));
    }

    // Reads the system's list, because a node would count a trial connection as a failed handshake.
    private static bool MayListen(ContactPoint[] points)
    {
        try
        {
            return IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners()
                .Any(listener => points.Any(p => p.Port == listener.Port));
        }
        catch (Exception e) when (e is NetworkInformationException or IOException or UnauthorizedAccessException)
        {
            return true;
        }
    }
}
