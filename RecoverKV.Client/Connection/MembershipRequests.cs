using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Connection;

/// <summary>Sends membership requests to the sequencer and repeats them until the reply is final.</summary>
internal sealed class MembershipRequests(
    ClusterMap map, PendingRequests requests, Func<long> clock, TimeSpan deadline)
{
    /// <summary>Returns a reply that is neither <see cref="MembershipStatus.Pending"/> nor
    /// <see cref="MembershipStatus.NotSequencer"/>. The request's id is chosen here, and so is its cluster if it has
    /// none.</summary>
    /// <exception cref="NotDoneException">The deadline passed, and no sequencer can have begun the change.</exception>
    /// <exception cref="OutcomeUnknownException">The deadline passed, and the change may still take effect.</exception>
    internal async Task<MembershipReply> SendAsync(MembershipRequest request, CancellationToken cancellation)
    {
        var end = clock() + (long)deadline.TotalMilliseconds;
        var attempts = new Attempts(map, requests, clock, Timing.WriteRetry);
        var (reason, mayHaveBegun) = ("the cluster has no sequencer (leader)", false);
        while (clock() < end)
        {
            requests.ThrowIfClosed();
            if (map.Replaced is { } why) throw new NotDoneException($"The request failed: {why}");
            if (map.Table is not { Sequencer: { IsThere: true } node } table)
            {
                await attempts.PauseAsync(cancellation).ConfigureAwait(false);
                continue;
            }

            if (request.Cluster == Guid.Empty) request = request with { Cluster = table.View.Cluster };
            var reply = await AskAsync(attempts, node, request, end, cancellation).ConfigureAwait(false);
            if (reply is { Status: not (MembershipStatus.Pending or MembershipStatus.NotSequencer) }) return reply;
            mayHaveBegun |= reply is not { Status: MembershipStatus.NotSequencer };
            reason = reply switch
            {
                null => $"the sequencer {node.Node} did not respond",
                { Reason: { } given } => given.TrimEnd('.'),
                { Status: MembershipStatus.Pending } => "a view change is still in progress",
                _ => "the cluster has no sequencer (leader)",
            };
            await attempts.PauseAsync(cancellation).ConfigureAwait(false);
        }

        throw mayHaveBegun && request.Action != MembershipAction.List
            ? new OutcomeUnknownException(map.Explain($"The change timed out and may still take effect: {reason}."))
            : new NotDoneException(map.Explain($"The request timed out: {reason}."));
    }

    private static async Task<MembershipReply?> AskAsync(
        Attempts attempts, NodeRoute node, MembershipRequest request, long end, CancellationToken cancellation)
    {
        try
        {
            return await attempts.AskAsync<MembershipReply>(node, id => request with { Id = id }, end, cancellation)
                .ConfigureAwait(false);
        }
        catch (NotDoneException e) when (e.IsUnsupported)
        {
            return new MembershipReply(
                0, MembershipStatus.NeedsUpgrade,
                $"node {node.Node} runs a release that cannot change the membership; upgrade all nodes first");
        }
    }
}
