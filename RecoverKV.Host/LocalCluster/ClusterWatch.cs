using System.Net.NetworkInformation;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Host.LocalCluster;

/// <summary>Asks the nodes of the local cluster for their state, again and again, through one client.</summary>
/// <param name="cluster">The nodes.</param>
/// <param name="notice">Told of what should not happen.</param>
/// <param name="heard">Called after each time that they were asked.</param>
/// <param name="follow">Receives the view of each new epoch, once the membership has changed.</param>
internal sealed class ClusterWatch(LocalNodes cluster, Action<string> notice, Action heard, Action<ClusterView> follow)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(400);
    private static readonly IReadOnlyDictionary<string, NodeStatus> NothingSaid = new Dictionary<string, NodeStatus>();

    private volatile IReadOnlyDictionary<string, NodeStatus> _latest = NothingSaid;

    /// <summary>What each node said of itself when it was asked last, by node id; those that said nothing are missing.
    /// </summary>
    public IReadOnlyDictionary<string, NodeStatus> Latest => _latest;

    /// <summary>Asks until cancelled. Never fails: whatever goes wrong here must not take the nodes down.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        var options = new RecoverKvClientOptions { Tls = cluster.Options.ClientTls };
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await WaitForListenerAsync(stop);
                await using var client = await RecoverKvClient.ConnectAsync(
                    cluster.Nodes.Select(n => n.Address), options, stop);
                await AskAsync(client, stop);
            }
            catch (OperationCanceledException) when (stop.IsCancellationRequested)
            {
                return;
            }
            catch (NotDoneException)
            {
                // Nobody answers: no node is up yet, or none any more. The table says so.
            }
            catch (Exception e)
            {
                notice(Failures.Describe(e));
                await Task.Delay(Interval, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            _latest = NothingSaid;
            heard();
        }
    }

    /// <summary>Looks at the system's list: a connection, or a try to listen, would disturb a node that starts.
    /// </summary>
    private async Task WaitForListenerAsync(CancellationToken stop)
    {
        while (!IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners()
            .Any(l => cluster.Nodes.Any(n => n.Port == l.Port)))
            await Task.Delay(Interval / 4, stop);
    }

    private async Task AskAsync(RecoverKvClient client, CancellationToken stop)
    {
        var (listed, listing) = (0L, (Task<ClusterView?>?)null);
        while (true)
        {
            var status = await client.GetStatusAsync(stop);
            _latest = status.Nodes.ToDictionary(n => n.Node);
            heard();
            if (listing is null && status.Nodes.Any(n => n.Mode == NodeMode.Alive && n.Epoch > listed))
                listing = ListAsync(client, stop);
            if (listing is { IsCompleted: true })
            {
                var view = await listing;
                if (view is { MembershipVersion: > 0 }) follow(view);
                (listed, listing) = (view?.Epoch ?? listed, null);
            }

            // Somebody waits for a node that is coming back.
            var isSettled = listing is null && status.Nodes.All(n => n.IsSettled);
            await Task.Delay(isSettled ? Interval : Interval / 4, stop);
        }
    }

    /// <summary>The active view, or null if no sequencer responds. The views that nodes send by themselves would not
    /// do: a change that is still in progress may need the node that it removes.</summary>
    private static async Task<ClusterView?> ListAsync(RecoverKvClient client, CancellationToken stop)
    {
        try
        {
            var reply = await client.SendMembershipAsync(new MembershipRequest(0, MembershipAction.List), stop);
            return reply.Status == MembershipStatus.Done ? reply.View : null;
        }
        catch (Exception e) when (e is NotDoneException or ObjectDisposedException)
        {
            return null;
        }
    }
}
