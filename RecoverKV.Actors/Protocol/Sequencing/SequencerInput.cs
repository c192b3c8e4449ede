using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol;

/// <summary>
/// A message from a replica to the <see cref="Sequencer"/> of its own node. These messages never leave the process.
/// They may be delayed for any time, but they arrive once and in order, unless the sequencer fails. The sender does not
/// change a collection after sending it.
/// </summary>
internal abstract record SequencerInput
{
    /// <summary>R2: a view that this node leads has become active.</summary>
    public sealed record Lead : SequencerInput
    {
        /// <summary>The view.</summary>
        public required View View { get; init; }

        /// <summary>Whether a tenure begins, for which the host creates a new sequencer. Otherwise the current
        /// sequencer continues after <see cref="Suspend"/>.</summary>
        public required bool IsFirst { get; init; }

        /// <summary>R12: the header of this node's messages, apart from receiver and version.</summary>
        public required Header Header { get; init; }

        /// <summary>R5: the lease time of the view.</summary>
        public required TimeSpan LeaseTime { get; init; }

        /// <summary>The committed uid that the replica knows.</summary>
        public required Uid Committed { get; init; }

        /// <summary>The requests below the first uid of the view that the replica has not applied yet.</summary>
        public required WriteRequest[] Inherited { get; init; }

        /// <summary>How much space each inherited request needs.</summary>
        public required long[] InheritedSpace { get; init; }

        /// <summary>The nodes that were meant to be in-sync.</summary>
        public required NodeId[] Wanted { get; init; }

        /// <summary>R8: the node that handed over because it was slow, if any.</summary>
        public required NodeId? SlowPredecessor { get; init; }

        /// <summary>R11: the slice to compare in the first heartbeat round.</summary>
        public required StateSlice? Slice { get; init; }

        /// <summary>The replica's status.</summary>
        public required ReplicaStatus Status { get; init; }
    }

    /// <summary>R8: the replica has promised a higher epoch in order to lead the next view too. Writes are queued until
    /// the next <see cref="Lead"/>.</summary>
    public sealed record Suspend : SequencerInput;

    /// <summary>The tenure is over. This is the last message; the host then discards the sequencer.</summary>
    public sealed record Resign : SequencerInput;

    /// <summary>An <see cref="Appended"/>, <see cref="HeartbeatAck"/> or <see cref="Leaving"/> of any replica, this
    /// node's included. It has passed the checks of R12.</summary>
    public sealed record FromMember(MemberId From, PeerMessage Message) : SequencerInput;

    /// <summary>R11: the slice to compare in the next heartbeat round.</summary>
    public sealed record NextSlice(StateSlice Slice) : SequencerInput;

    /// <summary>R4: the responses to the requests that the replica has just applied, and its status after
    /// them.</summary>
    public sealed record Applied(List<AppliedWrite> Writes, ReplicaStatus Status) : SequencerInput;

    /// <summary>The reply to the oldest open <see cref="SequencerOutput.LookUp"/>, one result for each
    /// request.</summary>
    public sealed record LookedUp(WriteLookup[] Results, ReplicaStatus Status) : SequencerInput;

    /// <summary>The replica's status has changed.</summary>
    public sealed record StatusChanged(ReplicaStatus Status) : SequencerInput;

    /// <summary>R13: requests that no client sent, such as the expiry of leases.</summary>
    public sealed record Propose(IReadOnlyList<WriteRequest> Requests) : SequencerInput;

    /// <summary>R8: the last connection to a node has ended, as it does when the process dies.</summary>
    public sealed record Disconnected(NodeId Node) : SequencerInput;

    /// <summary>R18: a node needs heartbeats.</summary>
    public sealed record Wake : SequencerInput;

    /// <summary>R8: ask another member to lead: the given one, or any if this node is shutting down. An optional
    /// handover passes over a member with a slow link.</summary>
    public sealed record HandOver(NodeId? To = null, bool IsOptional = false) : SequencerInput;
}

/// <summary>What a sequencer knows about the replica of its own node.</summary>
/// <param name="Space">How much more data the replica can store.</param>
/// <param name="Truncated">R10: its journal no longer has the entries up to this uid.</param>
/// <param name="DiskTrouble">Why its journal is not accepting writes; null if it is.</param>
/// <param name="LacksHistory">R13: whether the log has yet to say where the key history begins.</param>
/// <param name="IsLeaving">R8: whether the node is shutting down.</param>
/// <param name="Access">R16: the users and roles that it has applied.</param>
/// <param name="Timing">Its time limits.</param>
internal readonly record struct ReplicaStatus(
    SpaceReport Space, Uid Truncated, string? DiskTrouble, bool LacksHistory, bool IsLeaving, AccessState Access,
    TimeLimits Timing);

/// <summary>What the state machine knows about a request.</summary>
/// <param name="Answer">Its response if it has been executed or is not permitted; otherwise null.</param>
/// <param name="Space">By how many bytes it can grow the state at most.</param>
internal readonly record struct WriteLookup(WriteAnswer? Answer, long Space);
