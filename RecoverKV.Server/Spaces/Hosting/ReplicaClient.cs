using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Spaces.Hosting;

internal static class ReplicaClient
{
    /// <summary>A client of a space that can act for <see cref="Principal.Node"/>. It is not the store's forwarder,
    /// whose thread and connections an unused space would keep.</summary>
    public static Task<RecoverKvClient> ConnectAsync(this HostedSpace replica, CancellationToken cancellation)
    {
        var settings = replica.Store.Settings;
        var options = new RecoverKvClientOptions
        {
            Space = replica.Name,
            Tls = settings.Tls.ForClient(),
            LocalNode = new Actors.Gateway.LocalLink(settings, () => replica.Node) { TakesResults = false },
            Delegation = new Delegation(Principal.Node, Actors.Network.ClusterSecret.ForDelegation(settings)),
        };
        return RecoverKvClient.ConnectAsync(settings.Self.Endpoint, options, cancellation);
    }
}
