using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol;

/// <summary>
/// Decides whether a write enters the queue. A write is refused before it has a uid, so the replicas need not agree on
/// the reason; everything that has a uid is stored and applied. Not thread-safe.
/// </summary>
/// <remarks>
/// <para>Most writes are admitted at once. Three kinds are first looked up in the state machine, by a message to the
/// replica: a write that may be a retry, one whose size depends on the stored data, and one that would be refused. A
/// retry of an executed write thus gets its response even while the cluster is full or busy. An unnoticed retry does
/// no harm, because the state machine executes a request only once however often it is logged (R9).</para>
/// <para>A lookup cannot miss a write that is being applied. The replica's messages arrive in order, so a write is
/// either still open here when the result arrives, or it was applied before the lookup.</para>
/// </remarks>
/// <param name="context">The sequencer's context.</param>
/// <param name="queue">Where admitted writes go.</param>
internal sealed class Admission(ProtocolContext context, WriteQueue queue)
{
    private readonly Queue<(ICaller Caller, List<WriteRequest> Requests)> _lookups = new();

    // R16: writes are stamped from the first change of users on, that one included, even before it is applied.
    private bool _expectsUsers;

    /// <summary>What admission depends on.</summary>
    /// <param name="Epoch">The epoch of the latest view.</param>
    /// <param name="View">The active view; null between two views.</param>
    /// <param name="Status">The status of this node's replica.</param>
    /// <param name="Blocked">Why no write can be committed for now; null if writes can be.</param>
    public readonly record struct Conditions(Epoch Epoch, LedView? View, ReplicaStatus Status, string? Blocked)
    {
        /// <summary>The other in-sync members that are out of space.</summary>
        public MemberShortage[] Shortages { get; } = View?.Followers.Shortages ?? [];
    }

    /// <summary>Handles the writes of one client in order. Returns false if some wait for a lookup.</summary>
    public bool Submit(ICaller caller, IReadOnlyList<WriteRequest> requests, Conditions conditions)
    {
        List<WriteRequest>? unknown = null;
        var (access, principal) = (conditions.Status.Access, caller.Share.Principal);
        var rules = new AccessRules(access, principal);
        var (hasUsers, isNamed) = (_expectsUsers || !access.IsEmpty, principal.Kind != PrincipalKind.Anonymous);
        foreach (var sent in requests.Items())
        {
            if (context.Limits.Check(sent) is { } invalid)
            {
                context.Refuse(caller, sent, WriteStatus.Invalid, invalid);
                continue;
            }

            var isStamped = isNamed && (hasUsers || sent.Command is ChangeAccess);
            var request = isStamped ? WriteRequestCodec.Stamp(sent, principal) : sent;
            if (unknown is not null || rules.Check(request) is not null || !TryAdmit(caller, request, conditions))
                (unknown ??= []).Add(request);
        }

        if (unknown is null) return true;
        caller.Share.Lookups++;
        _lookups.Enqueue((caller, unknown));
        context.TellReplica(new SequencerOutput.LookUp(conditions.Epoch, unknown));
        return false;
    }

    /// <summary>A view begins with these requests in its log, which are not applied yet.</summary>
    public void Inherit(WriteRequest[] requests) =>
        _expectsUsers |= Array.Exists(requests, static request => request.Command is ChangeAccess);

    /// <summary>Decides on the writes of the oldest lookup.</summary>
    public void LookedUp(WriteLookup[] results, Conditions conditions)
    {
        var (caller, requests) = _lookups.Dequeue();
        caller.Share.Lookups--;
        for (var i = 0; i < results.Length; i++)
        {
            var (request, (answer, space)) = (requests[i], results[i]);
            if (answer is not null) context.Emit(Effect.AnswerWrite.To(caller, request, answer));
            else if (queue.TryTakeOver(caller, request)) continue;
            else if (Refusal(caller, request, space, conditions) is not var (status, reason))
                Admit(caller, request, space, conditions);
            else
            {
                context.Refuse(caller, request, status, reason);
                if (conditions.Status.Space.IsDiskTooTight(space))
                    context.TellReplica(new SequencerOutput.DiskTooTight(conditions.Epoch));
                if (reason == SpaceReport.WaitsForHistory)
                    context.TellReplica(new SequencerOutput.HistoryTooLarge(conditions.Epoch));
            }
        }
    }

    /// <summary>Redirects the writes that wait for a lookup.</summary>
    public void RedirectAll()
    {
        while (_lookups.TryDequeue(out var lookup))
        {
            lookup.Caller.Share.Lookups--;
            foreach (var request in lookup.Requests) context.Refuse(lookup.Caller, request, WriteStatus.NotSequencer);
        }
    }

    private bool TryAdmit(ICaller caller, WriteRequest request, Conditions conditions)
    {
        var share = caller.Share;
        // A client's writes must not overtake those that wait for a lookup.
        if (share.Lookups > 0) return false;
        if (request.Session != share.LastWrite.Session || request.Number <= share.LastWrite.Number) return false;
        if (queue.TryTakeOver(caller, request)) return true;
        if (WriteSpace.OfRequestAlone(request) is not { } space) return false;
        space += conditions.Status.Access.SpaceFor(request);
        if (Refusal(caller, request, space, conditions) is not null) return false;
        Admit(caller, request, space, conditions);
        return true;
    }

    // Between two views a write only becomes open; the next view queues it.
    private void Admit(ICaller caller, WriteRequest request, long space, Conditions conditions)
    {
        caller.Share.LastWrite = (request.Session, request.Number);
        _expectsUsers |= request.Command is ChangeAccess;
        queue.Open(caller, request, space);
        if (conditions.View is not null) queue.Enqueue(request);
    }

    private (WriteStatus Status, string? Reason)? Refusal(
        ICaller caller, WriteRequest request, long space, Conditions conditions)
    {
        if (AccessRules.WritesReservedKeys(caller.Share.Principal, request))
            return (WriteStatus.Invalid, AccessRules.ReservedKeys);
        if (request.Encoded.Length > context.Options.MaxWriteBytes)
        {
            return (WriteStatus.Full, $"{context.Self.Node} has memory only for writes of up to "
                + $"{ByteSize.Down(context.Options.MaxWriteBytes)} (recoverkv.memory-limit)");
        }

        // The members of the next view are not known yet, or the log has yet to say where key history begins.
        if (request.NeedsNewBuild && (conditions.View is null || conditions.Status.LacksHistory))
            return (WriteStatus.Busy, null);
        if (space > 0
            && conditions.Status.Space.Refusal(space, queue.ReservedSpace, conditions.Shortages) is { } noSpace
            && !AccessRules.ChangesCatalogue(caller.Share.Principal, request))
            return noSpace;
        return conditions.Blocked is not null || queue.IsFull(caller.Share, request)
            ? (WriteStatus.Busy, conditions.Blocked)
            : null;
    }
}
