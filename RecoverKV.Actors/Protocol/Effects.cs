using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Protocol.Forwards;
using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol;

/// <summary>
/// What the host of a <see cref="ReplicaCore"/> must carry out, in the order given. The core itself holds back what
/// must wait for the disk until <see cref="ReplicaCore.Persisted"/> reports it.
/// </summary>
internal abstract record Effect
{
    /// <summary>Append the event to the journal and report it with <see cref="ReplicaCore.Persisted"/>.</summary>
    public sealed record Journal(long Number, Fact Fact) : Effect;

    /// <summary>Send a message to a node; never to this one.</summary>
    public sealed record Send(NodeId To, PeerMessage Message) : Effect;

    /// <summary>Pass a message to this node's <see cref="Sequencer"/>.</summary>
    internal sealed record ToSequencer(SequencerInput Message) : Effect;

    /// <summary>An effect of a <see cref="Sequencer"/>: pass a message to this node's replica.</summary>
    internal sealed record ToReplica(SequencerOutput Message) : Effect;

    /// <summary>R11, R15: reach the nodes at the addresses of a roster that this replica may not accept.</summary>
    internal sealed record UseAddresses(Roster Roster) : Effect;

    /// <summary>R16: a write that needs the role root has been applied. Audit it, and use the users and roles as they
    /// are now.</summary>
    internal sealed record Administered(WriteRequest Request) : Effect;

    /// <summary>Answer a write.</summary>
    public sealed record AnswerWrite(ICaller Caller, WriteAnswer Answer) : Effect
    {
        /// <summary>R16: the write, for the audit log, if it lacks a permission.</summary>
        internal WriteRequest? Denied { get; private init; }

        internal static AnswerWrite To(ICaller caller, WriteRequest request, WriteAnswer answer) =>
            new(caller, answer) { Denied = answer.Error == AccessError.PermissionDenied ? request : null };
    }

    /// <summary>R17: a call of a front has ended, with a response or a failure.</summary>
    internal sealed record CallEnded(IFrontCall Call) : Effect
    {
        public WriteAnswer? Answer { get; init; }

        public LeaseReply? Leases { get; init; }

        /// <summary>Why there is no response.</summary>
        public string? Failure { get; init; }

        /// <summary>Whether a write without a response may have been applied, or still may be.</summary>
        public bool MayBeApplied { get; init; }
    }

    /// <summary>R17: admit and serve what a node, maybe this one, has forwarded. The replies go to
    /// <see cref="ReplicaCore.Reply"/>.</summary>
    internal sealed record ServeForwarded(NodeId From, IClientMessage Request) : Effect;

    /// <summary>Answer a read.</summary>
    public sealed record AnswerRead(ICaller Caller, ReadAnswer Answer) : Effect;

    /// <summary>Answer a scan. R13: it has the request if that reads the key history, which the host may
    /// extend.</summary>
    public sealed record AnswerScan(ICaller Caller, ScanReply Reply, ScanRequest? HistoryRequest = null) : Effect;

    /// <summary>Answer a question about leases.</summary>
    public sealed record AnswerLeases(ICaller Caller, LeaseReply Reply) : Effect;

    /// <summary>Send the events or the status of a watch.</summary>
    public sealed record AnswerWatch(ICaller Caller, WatchAnswer Answer) : Effect;

    /// <summary>R6: read facts from the journal, and hand them to <see cref="ReplicaCore.JournalRead"/>.</summary>
    /// <param name="To">The node that asked.</param>
    /// <param name="Request">What it asked, cut to the uids whose entries are in these facts.</param>
    /// <param name="FirstFact">The first fact to read.</param>
    /// <param name="LastFact">The last fact to read.</param>
    public sealed record ServeFromJournal(NodeId To, Fetch Request, long FirstFact, long LastFact) : Effect;

    /// <summary>R10: the journal may truncate all events below a number. From now on a start needs a checkpoint that
    /// has all entries up to <paramref name="To"/>.</summary>
    public sealed record Forget(long Before, Uid To) : Effect;

    /// <summary>R10: read the next parts of the checkpoint on the disk, which must be of the uid asked for, and hand
    /// them to <see cref="ReplicaCore.StateRead"/>.</summary>
    internal sealed record ServeState(NodeId To, FetchState Request) : Effect
    {
        /// <summary>Set by the host if no clients would be delayed by a transfer at full speed.</summary>
        public bool Hurries { get; init; }
    }

    /// <summary>R10: write a part of the state that a peer sends beside the checkpoint, and report it with
    /// <see cref="ReplicaCore.StateTaken"/>; of the last one, that all of them together are what was
    /// promised.</summary>
    /// <param name="At">The uid of that state.</param>
    /// <param name="IsFirst">Whether what was written of another one goes.</param>
    /// <param name="Chunk">The part.</param>
    /// <param name="IsUrgent">See <see cref="StatePage.IsUrgent"/>.</param>
    internal sealed record TakeState(Uid At, bool IsFirst, StateChunk Chunk, bool IsUrgent = false) : Effect;

    /// <summary>R13: a peer's message about the history files, which only the host knows.</summary>
    internal sealed record CopyHistory(NodeId From, PeerMessage Message) : Effect;

    /// <summary>R10: what was taken of a peer's state is of no use any more.</summary>
    internal sealed record DropState : Effect;

    /// <summary>R10: what was taken takes the place of the checkpoint; then this replica starts anew from it. Of the
    /// journal it needs what the base says.</summary>
    internal sealed record InstallState(LogBase Base, StateTotals Totals) : Effect;

    /// <summary>R4: call <see cref="ReplicaCore.ApplyMore"/> after the inputs that are waiting.</summary>
    internal sealed record ApplyMore : Effect;

    /// <summary>R11: this replica's disk lost events that it had acknowledged. It must stop for good; the node starts
    /// over with an empty data directory and a new incarnation.</summary>
    public sealed record StartOver(string Reason) : Effect;

    /// <summary>R12: a peer of another cluster lists this node, which has founded its own. The replica has stopped for
    /// good. The node joins that cluster if its own is empty, and otherwise stays out of service.</summary>
    internal sealed record GiveWay(NodeId Peer, Guid Cluster, bool IsEmpty) : Effect;

    /// <summary>R8: the replica has left gracefully; its process may end.</summary>
    public sealed record Left : Effect;

    /// <summary>Log a problem that only an operator can solve.</summary>
    public sealed record Warning(LogEventType Event, string Text) : Effect;

    /// <summary>Log a normal event.</summary>
    public sealed record Notice(LogEventType Event, string Text) : Effect;
}
