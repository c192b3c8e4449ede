using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Network;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Pool;

/// <summary>A node that was away while addresses changed, or has lost its disk since, refuses the sequencer, which
/// alone could tell it of the change. This accepts the sequencer's new address. Used by one task.</summary>
internal sealed class MovedSequencer(ListenerContext context)
{
    private readonly PeerConnector _connector = new(context, TimeSpan.FromSeconds(2), static _ => { });

    /// <param name="view">The replica's view, with the sequencer that it knows now.</param>
    public async Task StepAsync(ClusterView view)
    {
        if (view.Sequencer is not null) return;
        foreach (var peer in context.Peers.Disputed)
        {
            // If the node still runs at its recorded address, the other one is a clone.
            if (await ProbeAsync(peer).ConfigureAwait(false) is { IsSequencer: true } found
                && found.Member == peer && (view.Cluster == Guid.Empty || found.Cluster == view.Cluster)
                && context.Find(peer.Node.Name) is { } recorded
                && (await ProbeAsync(recorded).ConfigureAwait(false))?.Member != recorded)
                context.Peers.Correct(peer);
        }
    }

    private Task<NodeIdentity?> ProbeAsync(Member at) => _connector.TryProbeAsync(new ContactPoint(at.Host, at.Port));
}
