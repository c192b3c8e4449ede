using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Connection;

/// <summary>Sends membership requests to the sequencer and repeats them until the reply is final. An instance serves
/// one call, whose requests share a deadline.</summary>
internal sealed class MembershipRequests(
    ClusterMap map, PendingRequests requests, Func<long> clock, TimeSpan deadline)
{
    private readonly long _end = clock() + (long)deadline.TotalMilliseconds;

    /// <summary>The view of the sequencer.</summary>
    internal async Task<ClusterView> ListAsync(CancellationToken cancellation) =>
        ViewOf(await SendAsync(new(0, MembershipAction.List), cancellation).ConfigureAwait(false));

    /// <summary>Makes a change against a version, by default the current one, and returns the view after it.</summary>
    /// <exception cref="MembershipException">The cluster refused it.</exception>
    internal async Task<ClusterView> ChangeAsync(
        MembershipRequest request, long? expectedVersion, CancellationToken cancellation)
    {
        var version = expectedVersion ?? (await ListAsync(cancellation).ConfigureAwait(false)).MembershipVersion;
        return ViewOf(await SendAsync(request with { Version = version }, cancellation).ConfigureAwait(false));
    }

    /// <summary>Returns a reply that is neither <see cref="MembershipStatus.Pending"/> nor
    /// <see cref="MembershipStatus.NotSequencer"/>. The request's id is chosen here, and so is its cluster if it has
    /// none.</summary>
    /// <exception cref="NotDoneException">The deadline passed, and no sequencer can have begun the change.</exception>
    /// <exception cref="OutcomeUnknownException">The deadline passed, and the change may still take effect.</exception>
    internal async Task<MembershipReply> SendAsync(MembershipRequest request, CancellationToken cancellation)
    {
        var attempts = new Attempts(map, requests, clock, Timing.WriteRetry);
        var (reason, mayHaveBegun) = ("the cluster has no sequencer (leader)", false);
        while (clock() < _end)
        {
            requests.ThrowIfClosed();
            if (map.Replaced is { } why) throw new NotDoneException($"The request failed: {why}");
            if (map.Table is not { Sequencer: { IsThere: true } node } table)
            {
                await attempts.PauseAsync(cancellation).ConfigureAwait(false);
                continue;
            }

            if (request.Cluster == Guid.Empty) request = request with { Cluster = table.View.Cluster };
            var reply = await attempts
                .AskAsync<MembershipReply>(node, id => request with { Id = id }, _end, cancellation)
                .ConfigureAwait(false);
            if (reply is { Error: not AccessError.None })
                throw mayHaveBegun && request.Action != MembershipAction.List
                    ? new OutcomeUnknownException($"The change may take effect; its retry was refused: {reply.Reason}")
                    : map.Refusal(reply.Error, "The request failed", reply.Reason);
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

    private ClusterView ViewOf(MembershipReply reply) =>
        reply.Status == MembershipStatus.Done ? reply.View ?? map.Table!.View : throw MembershipException.Of(reply);
}
