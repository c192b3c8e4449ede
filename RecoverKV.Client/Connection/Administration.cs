using RecoverKV.Client.Contracts;
using RecoverKV.Client.Threading;

namespace RecoverKV.Client.Connection;

/// <summary>Questions and orders to single nodes.</summary>
internal sealed class Administration(
    ClusterMap map, PendingRequests requests, Func<long> clock, TimeSpan deadline, string? secret)
{
    /// <summary>How the reason of a DEAD node ends if the node accepted the connection but did not respond.</summary>
    internal const string Silent = "no response in time";

    /// <summary>How long a node may take to say how it is.</summary>
    private static readonly TimeSpan StatusTimeout = TimeSpan.FromMilliseconds(1500);

    /// <summary>How often an order that was not answered is given again.</summary>
    private static readonly TimeSpan OrderTimeout = TimeSpan.FromMilliseconds(500);

    /// <summary>A node that was told to end at once has ended if it does not answer within this.</summary>
    private static readonly TimeSpan DeathTimeout = TimeSpan.FromMilliseconds(300);

    /// <summary>A checkpoint of a large store takes its time: so many times as much as other calls may take.</summary>
    private const int CheckpointTimeout = 30;

    /// <summary>Meanwhile the node is asked this often how it is: well within <see cref="Timing.ConnectionSilence"/>.
    /// </summary>
    private static readonly TimeSpan CheckpointPoll = TimeSpan.FromSeconds(1);

    /// <summary>A part of a backup is asked for so many times within the deadline.</summary>
    private const int BackupTries = 3;

    /// <summary>The status of the members and learners. If one of them reports other nodes than the client knows, the
    /// client fetches the newer view and asks again.</summary>
    internal async Task<ClusterStatus> StatusAsync(CancellationToken cancellation)
    {
        var table = map.Table!;
        var status = await StatusAsync(table, table.All, cancellation).ConfigureAwait(false);
        if (status.Nodes.MaxBy(node => node.Epoch) is { } newest && HasNewerNodes(newest, table))
        {
            for (var end = clock() + Timing.ReadRetry; map.Table!.View.Epoch < newest.Epoch && clock() < end;)
            {
                map.WantView();
                await requests.Loop.DelayAsync(Timing.Sweep, cancellation).ConfigureAwait(false);
            }
        }

        return map.Table!.All.SequenceEqual(table.All)
            ? status
            : await StatusAsync(map.Table, map.Table.All, cancellation).ConfigureAwait(false);
    }

    /// <summary>The status of the members alone, for callers that a learner which never starts must not hold
    /// up.</summary>
    internal Task<ClusterStatus> StatusOfMembersAsync(CancellationToken cancellation)
    {
        var table = map.Table!;
        return StatusAsync(table, table.Nodes, cancellation);
    }

    private static bool HasNewerNodes(NodeStatus status, RouteTable table) =>
        status.Epoch > table.View.Epoch && status.Figures is { } figures
        && !figures.Members.Concat(figures.Learners).Select(n => n.Node).ToHashSet()
            .SetEquals(table.All.Select(n => n.Node));

    private async Task<ClusterStatus> StatusAsync(
        RouteTable table, IEnumerable<NodeRoute> nodes, CancellationToken cancellation)
    {
        using var needed = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        // Asked at the same time as the nodes, so that the call takes no longer when their responses are needed.
        var atContacts = Task.WhenAll(map.Reachability.OtherAddresses(table).Select(async contact => (
            contact,
            await AskStatusAsync(new NodeRoute("", contact.Host, contact.Port), needed.Token).ConfigureAwait(false))));
        try
        {
            return new ClusterStatus(await Task.WhenAll(nodes.Select(async node =>
                await AskStatusAsync(node, cancellation).ConfigureAwait(false)
                ?? StatusOfSilent(node, await requests.Loop.ResumeAfterAsync(atContacts).ConfigureAwait(false))))
                .ConfigureAwait(false));
        }
        finally
        {
            needed.Cancel();
            await ((Task)requests.Loop.ResumeAfterAsync(atContacts))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>A node that is silent at its configured address is DEAD, unless it responded at a contact
    /// point.</summary>
    private NodeStatus StatusOfSilent(NodeRoute node, (ContactPoint, NodeStatus?)[] atContacts)
    {
        var why = $"unreachable from this client: {map.Reachability.Failure(node) ?? Silent}";
        foreach (var (contact, status) in atContacts)
        {
            if (status is null || (status.Node, status.Host, status.Port) != (node.Node, node.Host, node.Port))
                continue;
            var reason = $"responds at {contact}, but its configured address is {why}";
            return status with { Reason = status.Reason is null ? reason : $"{reason}; {status.Reason}" };
        }

        return new NodeStatus(0, node.Node, node.Host, node.Port, 0, NodeMode.Dead, 0, false, null, 0, 0, 0, 0, why);
    }

    /// <summary>The status of the nodes at the contact points that the view does not list.</summary>
    internal async Task<IEnumerable<NodeStatus>> StatusAtOtherContactsAsync(CancellationToken cancellation)
    {
        var statuses = map.Reachability.OtherAddresses(map.Table!)
            .Select(contact => new NodeRoute("", contact.Host, contact.Port))
            .Where(route => map.Reachability.Failure(route) is null)
            .Select(route =>
                requests.AskAsync<NodeStatus>(route, id => new NodeStatusRequest(id), OrderTimeout, cancellation));
        return (await Task.WhenAll(statuses).ConfigureAwait(false)).OfType<NodeStatus>();
    }

    /// <summary>The status of the node at an address, such as a spare; null if it does not respond.</summary>
    internal async Task<NodeStatus?> StatusAtAsync(string address, CancellationToken cancellation) =>
        ContactPoint.TryParse(address) is { } at
            ? await requests.AskAsync<NodeStatus>(
                new NodeRoute("", at.Host, at.Port), id => new NodeStatusRequest(id), OrderTimeout, cancellation)
                .ConfigureAwait(false)
            : null;

    /// <summary>The status of all nodes, once a node leads; or as it is at the deadline.</summary>
    internal async Task<ClusterStatus> LedStatusAsync(CancellationToken cancellation)
    {
        for (var end = End(); ; await requests.Loop.DelayAsync(Timing.Poll, cancellation).ConfigureAwait(false))
        {
            var status = await StatusAsync(cancellation).ConfigureAwait(false);
            if (status.Nodes.Any(n => n.IsSequencer) || clock() >= end) return status;
        }
    }

    internal async Task StopAsync(string node, bool clean, CancellationToken cancellation)
    {
        var route = map.Named(node);
        if (clean)
        {
            await OrderAsync(route, id => new StopNode(id, true, secret), cancellation).ConfigureAwait(false);
            return;
        }

        var before = await AskStatusAsync(route, StatusTimeout, cancellation).ConfigureAwait(false)
            ?? throw NoResponse(route);
        // Sent once: a second copy would end the process that comes after this one.
        var refusal = await requests.AskAsync<AdminReply>(
            route, id => new StopNode(id, false, secret), DeathTimeout, cancellation).ConfigureAwait(false);
        if (refusal is { Done: false }) throw Refused(node, refusal);
        var end = End();
        while (await AskStatusAsync(route, DeathTimeout, cancellation).ConfigureAwait(false) is { } after
            && after.ProcessId == before.ProcessId)
        {
            if (clock() >= end) throw new NotDoneException($"Node {node} is still running.");
            await requests.Loop.DelayAsync(Timing.Poll, cancellation).ConfigureAwait(false);
        }
    }

    // Asked for once a connection: who asks again waits for the next one, which under load takes as long.
    internal async Task<string> CheckpointAsync(string node, CheckpointPurpose purpose, CancellationToken cancellation)
    {
        var route = map.Named(node);
        var (end, heardBy) = (clock() + (long)(CheckpointTimeout * deadline).TotalMilliseconds, End());
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        Task<AdminReply?>? answer = null;
        try
        {
            while (clock() < end)
            {
                var status = await AskStatusAsync(route, cancellation).ConfigureAwait(false);
                if (status is not null)
                {
                    // Without an epoch its replica is out of service, and may not have seen the question.
                    if (answer is null or { IsCompletedSuccessfully: true, Result: null }
                        || !answer.IsCompleted && status.Epoch == 0)
                        answer = requests.AskAsync<AdminReply>(
                            route, id => new CheckpointNode(id, purpose), Timeout.InfiniteTimeSpan, waiting.Token);
                    await requests.Loop.WaitAsync(answer, CheckpointPoll, waiting.Token).ConfigureAwait(false);
                    heardBy = End();
                }

                if (answer is { IsCompleted: true } && await answer.ConfigureAwait(false) is { } reply)
                    return reply.Done ? reply.Text ?? "" : throw Refused(node, reply);
                if (clock() >= heardBy) throw NoResponse(route);
            }
        }
        finally
        {
            waiting.Cancel();
        }

        throw new NotDoneException($"Node {node} did not finish the checkpoint in time.");
    }

    /// <summary>A part of a node's checkpoint; null if the node does not answer within the deadline.</summary>
    internal async Task<BackupPart?> BackupPartAsync(
        string node, long at, ReadOnlyMemory<byte> after, int maxBytes, CancellationToken cancellation)
    {
        // The link may have become too slow for a large part.
        for (var end = End(); clock() < end; maxBytes = Math.Min(maxBytes, BackupRequest.SmallPart))
        {
            if (await requests.AskAsync<BackupPart>(
                map.Named(node), id => new BackupRequest(id, at, after, maxBytes),
                deadline / BackupTries, cancellation).ConfigureAwait(false) is { } part)
                return part.Error == AccessError.None
                    ? part
                    : throw map.Refusal(part.Error, "The request failed", part.Text);
        }

        return null;
    }

    internal async Task PartitionAsync(
        string node, IReadOnlyList<string>? reachable, bool healingOnly, CancellationToken cancellation)
    {
        foreach (var other in reachable ?? []) map.Named(other);
        await OrderAsync(
            map.Named(node), id => new PartitionNode(id, reachable is not null, reachable ?? [], healingOnly, secret),
            cancellation).ConfigureAwait(false);
    }

    /// <summary>Orders that may be given again: until the node says that it does it, or refuses.</summary>
    private async Task OrderAsync(NodeRoute node, Func<long, IClientMessage> order, CancellationToken cancellation)
    {
        var end = End();
        while (clock() < end)
        {
            var reply = await requests.AskAsync<AdminReply>(node, order, OrderTimeout, cancellation)
                .ConfigureAwait(false);
            if (reply is { Done: true }) return;
            if (reply is not null) throw Refused(node.Node, reply);
        }

        throw NoResponse(node);
    }

    /// <summary>The status of one node; null if it does not respond.</summary>
    internal Task<NodeStatus?> AskStatusAsync(NodeRoute node, CancellationToken cancellation) =>
        AskStatusAsync(node, deadline < StatusTimeout ? deadline : StatusTimeout, cancellation);

    // A broken connection does not mean that the node is DEAD, so the request is repeated on the next one.
    private async Task<NodeStatus?> AskStatusAsync(NodeRoute node, TimeSpan timeout, CancellationToken cancellation)
    {
        NodeStatus? status = null;
        for (var end = clock() + (long)timeout.TotalMilliseconds; status is null && end - clock() is > 0 and var left;)
        {
            status = await requests.AskAsync<NodeStatus>(
                node, id => new NodeStatusRequest(id), TimeSpan.FromMilliseconds(left), cancellation)
                .ConfigureAwait(false);
        }

        return status;
    }

    private long End() => clock() + (long)deadline.TotalMilliseconds;

    private NotDoneException NoResponse(NodeRoute node) =>
        new(map.Reachability.Explain($"Node {node.Node} did not respond.", [node]));

    private NotDoneException Refused(string node, AdminReply reply) => reply.Error != AccessError.None
        ? map.Refusal(reply.Error, "The request failed", reply.Text)
        : new($"Node {node} refused the request: {reply.Text ?? "no reason given"}") { Refused = true };
}
