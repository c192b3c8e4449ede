using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Network;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Pool;

/// <summary>
/// Asks a running cluster to add this node, until it has done so once or the replica has a view. The node first
/// authenticates as a peer and compares the frame size, so a node that could never catch up does not become a learner.
/// A spare makes the same checks, and then waits.
/// </summary>
/// <param name="settings">The node's settings.</param>
/// <param name="context">Receives the problem for the node's status.</param>
/// <param name="view">The replica's view; null until it has started.</param>
/// <param name="former">The cluster that the data directory belonged to before it was quarantined; empty if
/// none.</param>
/// <param name="contacts">Finds the node's contacts.</param>
/// <param name="log">The node's log.</param>
internal sealed class Joiner(
    NodeSettings settings, ListenerContext context, Func<ClusterView?> view, Guid former, Contacts contacts,
    Action<LoggedEvent> log)
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(20), MaxPause = TimeSpan.FromSeconds(2);

    // The sequencer normally connects within a heartbeat.
    private static readonly TimeSpan ContactTimeout = TimeSpan.FromSeconds(5), Poll = TimeSpan.FromMilliseconds(250);

    // Nodes that are started together do not find each other at once.
    private readonly long _quietUntil = Environment.TickCount64 + 1_000;
    private readonly RepeatedProblem _problems = new(LogEvents.JoinDelayed, log);

    private bool HasView => view() is { Epoch: > 0 };

    public async Task RunAsync(CancellationToken stop)
    {
        while (view() is null) await Task.Delay(FirstPause, stop).ConfigureAwait(false);
        if (!settings.Pool.HasContacts) return;
        for (var pause = FirstPause; !HasView; pause = pause * 2 < MaxPause ? pause * 2 : MaxPause)
        {
            if (await TryJoinAsync(stop).ConfigureAwait(false) is not { } problem) break;
            Report(problem);
            await Task.Delay(pause, stop).ConfigureAwait(false);
        }

        context.JoinProblem = null;
        if (settings.Pool.IsSpare) return;
        for (var waited = TimeSpan.Zero; waited < ContactTimeout && !HasView; waited += Poll)
            await Task.Delay(Poll, stop).ConfigureAwait(false);
        Report($"this node has been added, but the sequencer has not connected to {settings.Self.Endpoint}; check "
            + "that the other nodes can reach this address (recoverkv.address)");
    }

    /// <summary>Returns what prevented it, or null on success.</summary>
    private async Task<string?> TryJoinAsync(CancellationToken stop)
    {
        var found = await contacts.FindAsync([], stop).ConfigureAwait(false);
        // The nodes of a new cluster learn its id a moment after their first view.
        var nodes = found.Nodes.Where(node => node.IsInCluster).ToList();
        if (nodes.Exists(node => node.Cluster != Guid.Empty)) nodes.RemoveAll(node => node.Cluster == Guid.Empty);
        if (nodes.Count == 0)
            return found.Failures.Count > 0 ? string.Join("; ", found.Failures.Take(3))
                : "none of its contacts is a node of a running cluster";
        // Adding itself to the wrong cluster could not be undone without the operator.
        if (!settings.Pool.IsSpare && nodes.Find(node => node.Cluster != nodes[0].Cluster) is { } other)
            return $"its contacts {nodes[0].Member} and {other.Member} belong to different clusters";
        var endpoints = nodes.Where(node => node.Cluster == nodes[0].Cluster).Select(node => node.Member.Endpoint);
        try
        {
            var client = await RecoverKvClient.ConnectAsync(endpoints, Options(), stop).ConfigureAwait(false);
            await using (client.ConfigureAwait(false)) return await AddAsync(client, stop).ConfigureAwait(false);
        }
        catch (Exception e) when (e is RecoverKvException or ArgumentException)
        {
            return e.Message.TrimEnd('.');
        }
    }

    private async Task<string?> AddAsync(RecoverKvClient client, CancellationToken stop)
    {
        var list = await client.SendMembershipAsync(new MembershipRequest(0, MembershipAction.List), stop)
            .ConfigureAwait(false);
        if (list is not { Status: MembershipStatus.Done, View: { } cluster }) return Refusal(list);
        if (cluster.FrameBytes != settings.FrameSize)
            return $"recoverkv.frame-size is {ByteSize.Exact(settings.FrameSize)} on this node, but "
                + $"{ByteSize.Exact(cluster.FrameBytes)} in the cluster";
        if (settings.Pool.IsSpare || HasView) return null;
        if (former != Guid.Empty && cluster.Cluster != former)
            return "its data directory belongs to another cluster than its contacts";
        var isListed = cluster.AllNodes.Any(node => node.Node == settings.Self.Node.Name);
        if (former != Guid.Empty && !isListed)
            return "this node was removed from the cluster; `recoverkv member add` takes it back";
        // A listed node keeps its role, so an observer that was promoted can rejoin with its old settings.
        var action = settings.Pool.IsObserver && !isListed ? MembershipAction.AddObserver : MembershipAction.Add;
        var add = new MembershipRequest(0, action)
        {
            Node = settings.Self.Node.Name,
            Address = settings.Self.Endpoint,
            Version = cluster.MembershipVersion,
            Cluster = cluster.Cluster,
        };
        var reply = await client.SendMembershipAsync(add, stop).ConfigureAwait(false);
        if (reply.Status != MembershipStatus.Done) return Refusal(reply);
        log(new LoggedEvent(LogEvents.JoinAccepted, $"The cluster has added this node as {settings.Self}"));
        return null;
    }

    private static string Refusal(MembershipReply reply) =>
        $"the cluster refused: {reply.Reason?.TrimEnd('.') ?? $"{reply.Status}"}";

    private RecoverKvClientOptions Options() => new()
    {
        ConnectTimeout = TimeSpan.FromSeconds(3),
        Deadline = TimeSpan.FromSeconds(5),
        Tls = settings.Tls.ForClient(),
        Delegation = new Delegation(Principal.Node, ClusterSecret.ForDelegation(settings)),
    };

    private void Report(string problem)
    {
        if (HasView) return;
        context.JoinProblem = $"cannot join: {Printable.Excerpt(problem, 900)}";
        if (Environment.TickCount64 >= _quietUntil) _problems.Report($"Cannot join the cluster yet: {problem}");
    }
}
