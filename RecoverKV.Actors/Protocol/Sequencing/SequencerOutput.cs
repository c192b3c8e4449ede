using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol;

/// <summary>A message from a <see cref="Sequencer"/> to the replica of its own node, with the same delivery guarantees
/// as a <see cref="SequencerInput"/>.</summary>
/// <param name="Epoch">The epoch of the sequencer's latest view. The replica uses it to fence a stale
/// sequencer.</param>
internal abstract record SequencerOutput(Epoch Epoch)
{
    /// <summary>The <see cref="Append"/>, <see cref="Commit"/> or <see cref="Heartbeat"/> for this node's
    /// replica.</summary>
    public sealed record Replicate(PeerMessage Message) : SequencerOutput(Message.Epoch);

    /// <summary>Asks the state machine which of these requests it has executed, and how much space the others
    /// need.</summary>
    public sealed record LookUp(Epoch Epoch, IReadOnlyList<WriteRequest> Requests) : SequencerOutput(Epoch);

    /// <summary>What the replica needs to know about the view. Sent first in each view, and after a change.</summary>
    /// <param name="Epoch">The epoch of the view.</param>
    /// <param name="ActiveAt">When it became active.</param>
    /// <param name="StalledDisks">Which disks keep writes from being committed, if any.</param>
    /// <param name="Versions">R12: the peer protocol versions that nodes have reported in this view.</param>
    /// <param name="Shortages">The in-sync members that are out of space.</param>
    public sealed record Status(
        Epoch Epoch, TimeSpan ActiveAt, string? StalledDisks, (NodeId Node, int Version)[] Versions,
        MemberShortage[] Shortages) : SequencerOutput(Epoch)
    {
        /// <inheritdoc cref="LedView.Excluded"/>
        public NodeId[] Excluded { get; init; } = [];
    }

    /// <summary>The reply to <see cref="SequencerInput.Suspend"/>.</summary>
    /// <param name="Epoch">The epoch of the view that has ended.</param>
    /// <param name="QuorumAt">When a majority last acknowledged a heartbeat round.</param>
    /// <param name="Progress">The contiguous uid that each replica acknowledged in that view.</param>
    public sealed record Suspended(Epoch Epoch, TimeSpan QuorumAt, IReadOnlyDictionary<MemberId, Uid> Progress)
        : SequencerOutput(Epoch);

    /// <summary>R8: asks for a view with another in-sync set. Repeated on each tick while that is needed.</summary>
    /// <param name="Epoch">The epoch of the current view.</param>
    /// <param name="Wanted">The nodes that should be in-sync.</param>
    /// <param name="JoinDelay">How many extra resend intervals to wait for a node that was too late before.</param>
    /// <param name="Membership">R15: the promotion or removal that the view should make, if any.</param>
    public sealed record ChangeView(Epoch Epoch, NodeId[] Wanted, double JoinDelay, MembershipChange? Membership = null)
        : SequencerOutput(Epoch)
    {
        /// <inheritdoc cref="ElectionPurpose.Stalled"/>
        public NodeId[] Stalled { get; init; } = [];
    }

    /// <summary>R13: the proposed request with this number will not be logged.</summary>
    public sealed record ProposalDropped(Epoch Epoch, long Number) : SequencerOutput(Epoch);

    /// <summary>A write was refused because this node's disk has too little space for it.</summary>
    public sealed record DiskTooTight(Epoch Epoch) : SequencerOutput(Epoch);

    /// <summary>A write waits because the key history takes its space.</summary>
    public sealed record HistoryTooLarge(Epoch Epoch) : SequencerOutput(Epoch);

    /// <summary>Another replica lacks the memory for the present key history.</summary>
    public sealed record ExcessHistory(Epoch Epoch) : SequencerOutput(Epoch);

    /// <summary>R11: some replica's data differs, and this is what a majority has.</summary>
    public sealed record DigestAgreed(Epoch Epoch, DataMark Mark) : SequencerOutput(Epoch);

    /// <summary>R11: the data differs between replicas, and no majority agrees.</summary>
    public sealed record DigestsDiffer(Epoch Epoch, string Text) : SequencerOutput(Epoch);

    /// <summary>R8: writes wait for this node's link, which carries so many bytes per second.</summary>
    public sealed record LinkIsSlow(Epoch Epoch, long Rate) : SequencerOutput(Epoch);

    /// <summary>The sequencer has ended its tenure by itself.</summary>
    public sealed record Resigned(Epoch Epoch) : SequencerOutput(Epoch);
}
