namespace RecoverKV.Client.Contracts;

/// <summary>A request that a node makes for a client of its fronts, or the reply to such a request. It never travels
/// on a client's connection.</summary>
/// <param name="Principal">The client's principal.</param>
/// <param name="Message">The request or the reply.</param>
internal sealed record Forwarded(Principal Principal, IClientMessage Message) : IClientMessage;

/// <summary>The writes of several principals, which the sequencer receives together.</summary>
/// <param name="Batches">Each has a <see cref="WriteBatch"/>, and gets replies of its own.</param>
/// <param name="AppliedBy">The forwarder's node, if the forwarder takes results from that node's replica. While that is
/// in-sync, the sequencer omits the answers that <see cref="IsSameEverywhere"/>.</param>
internal sealed record ForwardedWrites(IReadOnlyList<Forwarded> Batches, string? AppliedBy = null) : IClientMessage
{
    /// <summary>Whether an answer is the result of a write by its session's owner, which every replica computes alike.
    /// A refusal may belong to another user's request with the same session and number.</summary>
    public static bool IsSameEverywhere(WriteAnswer answer) =>
        answer is { Session: > 0, Status: WriteStatus.Done or WriteStatus.ConditionFailed };
}
