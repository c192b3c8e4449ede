using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;
using RecoverKV.Client.Threading;

namespace RecoverKV.Client;

/// <summary>What a client presents to a node, and what the node makes of it.</summary>
/// <param name="User">The user that it logs in as; null if it has no password.</param>
/// <param name="Certificate">Its certificate; null if it has none.</param>
/// <param name="Login">See <see cref="LoginProbe.Status"/>.</param>
internal sealed record ClientIdentity(string? User, X509Certificate2? Certificate, LoginStatus Login);

// Who this client is to the cluster.
public sealed partial class RecoverKvClient
{
    /// <summary>Tries this client's credentials on a new connection.</summary>
    /// <exception cref="NotDoneException">No node could check them.</exception>
    internal Task<ClientIdentity> IdentifyAsync(CancellationToken cancellation) => ClientCall.Run(async () =>
    {
        var (tls, nodes) = (_options.Tls, Map.Table!.All.Select(node => node.Where).ToList());
        var certificate = tls is null ? null : Credentials.Load(tls.Authority, tls.Certificate, tls.Key).Certificate;
        var reason = "no node is known";
        // A node on another machine is the one that may refuse passwords.
        foreach (var node in nodes.OrderBy(node => Hosts.IsLoopback(node.Host)))
        {
            var probe = new LoginProbe(_options.MaySendPasswordTo(node.Host) ? _login?.Request : null);
            try
            {
                (await Dialer.ConnectAsync(
                        node, Loop, tls, false, probe, _options.SpaceOnWire, cancellation: cancellation)
                    .ConfigureAwait(false)).Close();
                if (probe.Status != LoginStatus.Unavailable)
                    return new ClientIdentity(_options.User, certificate, probe.Status);
                reason = $"{node} is busy or not in sync";
            }
            catch (Exception e) when (e is IOException or SocketException or InvalidDataException
                || (e is OperationCanceledException && !cancellation.IsCancellationRequested))
            {
                reason = $"{node}: {e.Message.TrimEnd('.')}";
            }
        }

        throw new NotDoneException($"The request failed: no node could check the credentials ({reason}).");
    });
}
