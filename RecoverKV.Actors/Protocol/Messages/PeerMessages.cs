using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol;

/// <summary>
/// A message between replicas. It comes with a <see cref="Header"/>, which tells the sender. Messages may be lost,
/// repeated, delayed and reordered; every one but <see cref="Hello"/> bears the epoch that it speaks for.
/// </summary>
internal abstract record PeerMessage(Epoch Epoch);

/// <summary>R12: what this node's settings are. Told to a peer whose messages are refused, so that both sides can name
/// the difference; it bears no epoch. Read by every version from 2 on.</summary>
/// <param name="Settings">Those that must be equal on all nodes.</param>
internal sealed record Hello(Setting[] Settings) : PeerMessage(Epoch.Zero);

/// <summary>R12: stands for a message of a version that this build does not know. Never sent.</summary>
internal sealed record Unreadable() : PeerMessage(Epoch.Zero);

// ---- R1, R8: control messages, serialized by Hyperion

/// <summary>R1: would you promise this epoch? Asked before a campaign; changes nothing.</summary>
/// <param name="Epoch">The epoch of the campaign that may follow.</param>
/// <param name="Handover">See <see cref="RequestPromise"/>.</param>
/// <param name="View">The epoch of the accepted view of the one that asks; zero before the first.</param>
internal sealed record Canvass(Epoch Epoch, Epoch Handover, Epoch View) : PeerMessage(Epoch);

/// <summary>The answer to a <see cref="Canvass"/>, or to a request for an epoch that a rival has.</summary>
/// <param name="Epoch">The epoch asked for.</param>
/// <param name="Would">Whether a promise would be granted now.</param>
/// <param name="Promised">The highest epoch that the answering replica has promised.</param>
internal sealed record CanvassReply(Epoch Epoch, bool Would, Epoch Promised) : PeerMessage(Epoch);

/// <summary>R1: promise me this epoch.</summary>
/// <param name="Epoch">The epoch of the new view.</param>
/// <param name="Handover">The epoch of the view whose sequencer handed over to the candidate, who then stands in for
/// it; zero otherwise.</param>
internal sealed record RequestPromise(Epoch Epoch, Epoch Handover) : PeerMessage(Epoch);

/// <summary>R1: the promise is on disk.</summary>
/// <param name="Epoch">The epoch promised.</param>
/// <param name="View">The accepted view of the promiser.</param>
/// <param name="Contiguous">It has every uid up to this one on disk, as part of that view's log.</param>
/// <param name="Committed">The highest committed uid that it knows of.</param>
internal sealed record Promise(Epoch Epoch, View View, Uid Contiguous, Uid Committed) : PeerMessage(Epoch)
{
    /// <summary>R5: the read leases that may still run.</summary>
    internal NotedLease[] Leases { get; init; } = [];
}

/// <summary>R5: a read lease of this node, or of any if that is <see cref="NodeId.None"/>.</summary>
internal readonly record struct NotedLease(NodeId Holder, TimeSpan Left);

/// <summary>A message of <paramref name="Epoch"/> met a replica that has promised a higher one.</summary>
internal sealed record Refuse(Epoch Epoch, Epoch Promised) : PeerMessage(Epoch);

/// <summary>R8: the sequencer of this epoch is stopping, slow or being moved, and asks a member to lead.</summary>
/// <param name="Epoch">The epoch of the sequencer's view.</param>
/// <param name="Slow">It stays, but is slow: the set should not have it back at once.</param>
internal sealed record Handover(Epoch Epoch, bool Slow = false) : PeerMessage(Epoch);

// ---- R2, R8, R11: control messages, too

/// <summary>R2: bring your log to exactly <paramref name="Target"/> of the donor's log, for the view to come.</summary>
/// <param name="Epoch">The epoch that was promised.</param>
/// <param name="Base">The newest accepted view among the promisers, whose history the log follows.</param>
/// <param name="Target">The last uid of the donor's log.</param>
/// <param name="Donor">Who has the entries.</param>
internal sealed record Synchronize(Epoch Epoch, View Base, Uid Target, NodeId Donor) : PeerMessage(Epoch);

/// <summary>R2: how far the synchronisation has come; it is complete at the target.</summary>
internal sealed record Synchronized(Epoch Epoch, Uid Contiguous) : PeerMessage(Epoch);

/// <summary>R2: accept this view. Also sent to a replica that turns out to have missed it.</summary>
internal sealed record InstallView(View View) : PeerMessage(View.Epoch);

/// <summary>R2: the view of this epoch is accepted, on disk.</summary>
internal sealed record AcceptedView(Epoch Epoch) : PeerMessage(Epoch);

/// <summary>A heartbeat or append of <paramref name="Epoch"/> met a replica that has not accepted that view.</summary>
internal sealed record ViewWanted(Epoch Epoch) : PeerMessage(Epoch);

/// <summary>R11: <paramref name="Member"/> vouched for everything up to <paramref name="Vouched"/>, and no longer has
/// it.</summary>
internal sealed record TailLost(Epoch Epoch, MemberId Member, Uid Vouched) : PeerMessage(Epoch);

/// <summary>R8: a member leaves in good order. This run of it has given its lease back: it answers no more
/// reads.</summary>
internal sealed record Leaving(Epoch Epoch, long Run) : PeerMessage(Epoch);

// ---- R3-R6: the data path, with schema codecs

/// <summary>R3: entries from the sequencer.</summary>
internal sealed record Append(Epoch Epoch, Batch Batch, Uid Committed) : PeerMessage(Epoch);

/// <summary>R3: the replica has every uid up to <paramref name="Contiguous"/> of the accepted view's log on
/// disk.</summary>
/// <param name="Epoch">The epoch of the accepted view.</param>
/// <param name="Contiguous">Up to here without a gap.</param>
/// <param name="Highest">The highest uid on disk; above <paramref name="Contiguous"/> there is a gap between.</param>
internal sealed record Appended(Epoch Epoch, Uid Contiguous, Uid Highest) : PeerMessage(Epoch);

/// <summary>R4: the committed uid, sent when no batch carries it soon.</summary>
internal sealed record Commit(Epoch Epoch, Uid Committed) : PeerMessage(Epoch);

/// <summary>R5: the sequencer's sign of life.</summary>
/// <param name="Epoch">The epoch of the view.</param>
/// <param name="Round">Number of the heartbeat round.</param>
/// <param name="Committed">The committed uid.</param>
/// <param name="LeaseRun">The run of the receiver that sent the clock reading, 0 if none is echoed.</param>
/// <param name="LeaseFrom">The receiver's own clock reading that is echoed.</param>
/// <param name="Agreed">The data that most have, if somebody's differs.</param>
/// <param name="Slice">Of which part of the data the digest is to be told, too; null: of none.</param>
/// <param name="WantsSurvey">R8: whether the members should measure what a write would cost if they led.</param>
/// <param name="Exclusion">R8: why the receiver is kept out of the in-sync set, for its status.</param>
/// <param name="Binds">R5: whether the round gives a read lease. Only a sequencer of 0.7.0 sets it, for a follower of
/// 0.5.0 that this node never hears from.</param>
/// <param name="Rest">R18: the time until the next heartbeat if the view rests; otherwise zero.</param>
/// <param name="Version">R12: the newest protocol version that the sender reads; 0 from 0.7.0.</param>
internal sealed record Heartbeat(
    Epoch Epoch, long Round, Uid Committed, long LeaseRun, TimeSpan LeaseFrom, DataMark Agreed = default,
    StateSlice? Slice = null, bool WantsSurvey = false, Exclusion Exclusion = Exclusion.None, bool Binds = false,
    TimeSpan Rest = default, int Version = Header.NewestVersion) : PeerMessage(Epoch);

/// <summary>R8: why a member that has caught up is kept out of the in-sync set.</summary>
internal enum Exclusion
{
    /// <summary>It is not.</summary>
    None = 0,

    /// <summary>It would delay writes, or has done so within the last seconds.</summary>
    Slow = 1,

    /// <summary>It has left the set too often.</summary>
    Flapping = 2,
}

/// <summary>R5: the acknowledgement of a heartbeat.</summary>
/// <param name="Epoch">The epoch of the view.</param>
/// <param name="Round">The round acknowledged.</param>
/// <param name="Run">A random number of this run of the process: clocks of different runs must not be mixed.</param>
/// <param name="Clock">The sender's own clock.</param>
/// <param name="Contiguous">As in <see cref="Appended"/>.</param>
/// <param name="Highest">As in <see cref="Appended"/>.</param>
/// <param name="CutOff">The sender lacks entries and may ask nobody for them (a test's partition).</param>
/// <param name="Lacks">What the sender has no room in for more data.</param>
/// <param name="Mark">The sender's data at the committed uid of a heartbeat.</param>
/// <param name="Version">R12: the newest form of messages that the sender reads; 0 from builds that did not
/// tell.</param>
/// <param name="LeadCost">R8: how long a write would take if the sender led; zero unless a survey has measured
/// it.</param>
/// <param name="SlowUplink">See <see cref="Pace.SlowUplink.Rate"/>.</param>
/// <param name="IsReceiving">R3: whether a message of the sequencer is still arriving.</param>
/// <param name="HasSlowSyncs">R8: whether its disk is slow enough for batches to queue up.</param>
/// <param name="MayRest">R18: whether the sender has nothing to do.</param>
internal sealed record HeartbeatAck(
    Epoch Epoch, long Round, long Run, TimeSpan Clock, Uid Contiguous, Uid Highest, bool CutOff = false,
    Lack Lacks = Lack.None, DataMark Mark = default, int Version = Header.NewestVersion, TimeSpan LeadCost = default,
    long SlowUplink = 0, bool IsReceiving = false, bool HasSlowSyncs = false, bool MayRest = false)
    : PeerMessage(Epoch);

/// <summary>R5: asks the sequencer's node up to which uid a linearizable read must wait now.</summary>
/// <param name="Epoch">The epoch of the sender's view.</param>
/// <param name="Run">The sender's process run, so that a later one does not take the reply for its own.</param>
/// <param name="Number">Counts the requests of that run.</param>
internal sealed record ReadIndexRequest(Epoch Epoch, long Run, long Number) : PeerMessage(Epoch);

/// <summary>R5: nothing above <paramref name="Index"/> was committed when the request arrived.</summary>
internal sealed record ReadIndexReply(Epoch Epoch, long Run, long Number, Uid Index) : PeerMessage(Epoch);

/// <summary>R5: which epoch have you promised? With the number 0, it only renews a read lease.</summary>
internal sealed record Confirm(long Run, long Number) : PeerMessage(Epoch.Zero)
{
    /// <summary>The sender's clock, from which a lease counts.</summary>
    public TimeSpan Clock { get; init; }

    /// <summary>The read lease that it asks for, in the view of this epoch; zero for none.</summary>
    public TimeSpan Lease { get; init; }
}

/// <summary>R5: the sender had promised nothing above <paramref name="Epoch"/> when the request arrived.</summary>
internal sealed record ConfirmReply(Epoch Epoch, long Run, long Number) : PeerMessage(Epoch)
{
    /// <summary>The clock of the request.</summary>
    public TimeSpan Clock { get; init; }

    /// <summary>The read lease that the sender has noted; zero for none.</summary>
    public TimeSpan Lease { get; init; }
}

/// <summary>R8: stands for a write in a <see cref="LeadSurvey"/>. With the number 0 it is a ping (R1), which is
/// answered at once, and whose epoch is that of the sender's campaign, or zero.</summary>
internal sealed record Probe(Epoch Epoch, long Number) : PeerMessage(Epoch)
{
    /// <summary>The sender's clock; zero for a ping that needs no reply.</summary>
    public TimeSpan Clock { get; init; }

    /// <summary>R8: how many bytes are added to a ping, to measure the link.</summary>
    public int Padding { get; init; }
}

/// <summary>R8: everything that the sender had journaled when the probe arrived is on its disk.</summary>
internal sealed record ProbeReply(Epoch Epoch, long Number) : PeerMessage(Epoch)
{
    /// <summary>The clock of a ping.</summary>
    public TimeSpan Clock { get; init; }

    /// <summary>How long the sender's syncs take.</summary>
    public TimeSpan Sync { get; init; }

    /// <summary>How long its recurring pauses are.</summary>
    public TimeSpan Pause { get; init; }

    /// <summary>For how long it has been running.</summary>
    public TimeSpan Uptime { get; init; }
}

/// <summary>R17: <see cref="ForwardedWrites"/>, or a <see cref="Forwarded"/> request about leases. Refusals are
/// counted, so a transport may lose, delay and reorder this message and its reply, but not repeat them.</summary>
internal sealed record Forward(Epoch Epoch, IClientMessage Request) : PeerMessage(Epoch);

/// <summary>R17: responses to one principal's forwarded requests.</summary>
internal sealed record ForwardReply(Epoch Epoch, Forwarded Reply) : PeerMessage(Epoch);

/// <summary>R6: send me the entries of this range.</summary>
/// <param name="Epoch">The epoch that the asking replica has promised.</param>
/// <param name="Id">Comes back with the entries.</param>
/// <param name="Range">Within what the asked replica holds.</param>
/// <param name="MaxBytes">As in <see cref="FetchState"/>.</param>
internal sealed record Fetch(Epoch Epoch, long Id, UidRange Range, int MaxBytes = 0) : PeerMessage(Epoch);

/// <summary>R6: entries of the range asked for, in order, from its first on; maybe not all, when they are many, and
/// none when the peer does not have them.</summary>
/// <param name="Epoch">The epoch of the request.</param>
/// <param name="Id">The id of the request.</param>
/// <param name="Batches">Consecutive entries, one batch for each run of one epoch.</param>
internal sealed record Entries(Epoch Epoch, long Id, Batch[] Batches) : PeerMessage(Epoch)
{
    internal long CountBytes() => Batches.Sum(batch => batch.Requests.Sum(request => (long)request.Encoded.Length));
}

// ---- R10: the state, for who lacks entries that no log has any more, with schema codecs

/// <summary>R10: instead of <see cref="Entries"/>: the first of them are in the state only. The checkpoint has all of
/// them.</summary>
/// <param name="Epoch">The epoch of the request.</param>
/// <param name="Id">The id of the request.</param>
/// <param name="Checkpoint">The uid that the peer's checkpoint shows.</param>
internal sealed record Compacted(Epoch Epoch, long Id, Uid Checkpoint) : PeerMessage(Epoch);

/// <summary>R10: send me the next part of your checkpoint.</summary>
/// <param name="Epoch">The epoch that the asking replica has promised.</param>
/// <param name="Id">Comes back with the answer.</param>
/// <param name="At">The uid of the checkpoint.</param>
/// <param name="After">Where the part before ended; null for the first.</param>
internal sealed record FetchState(Epoch Epoch, long Id, Uid At, StateCursor? After) : PeerMessage(Epoch)
{
    /// <summary>How many further parts may follow without a request.</summary>
    public int More { get; init; }

    /// <summary>The size of each response, unless a single record is larger; 0 lets the sender choose.</summary>
    public int MaxBytes { get; init; }

    /// <summary>Whether each part may come in several smaller ones.</summary>
    public bool JoinsParts { get; init; }

    /// <summary>With the id 0: the transfer has not ended, and this process has taken so many bytes of parts and
    /// missing entries.</summary>
    public long? Taken { get; init; }
}

/// <summary>R10: a part of a checkpoint.</summary>
/// <param name="Epoch">The epoch of the request.</param>
/// <param name="Id">The id of the request.</param>
/// <param name="Chunk">The part; null if the checkpoint is of another uid by now.</param>
internal sealed record StatePage(Epoch Epoch, long Id, StateChunk? Chunk) : PeerMessage(Epoch)
{
    /// <summary>The id of the next part if it follows without a request, otherwise 0. It is negative, so that it is no
    /// request's. Two responses to one request may be cut differently, and their ids keep them apart.</summary>
    public long NextId { get; init; }

    /// <summary>Whether the receiver should not throttle, because the sender has no clients, or its journal is nearing
    /// its limit.</summary>
    public bool IsUrgent { get; init; }

    /// <summary>With the id 0: always set, because 0.7.0 sends <see cref="FetchState.Taken"/> only then.</summary>
    public bool WantsReport { get; init; }

    /// <summary>With the id 0: the sender has given up, and no other transfer should begin yet.</summary>
    public bool Pauses { get; init; }
}

/// <summary>R13: list the history files up to a revision, or send some bytes of one.</summary>
/// <param name="Id">Identifies the response.</param>
/// <param name="Applied">The files must reflect all compactions up to this uid.</param>
/// <param name="UpTo">The last revision that the sender lacks.</param>
internal sealed record FetchHistory(long Id, Uid Applied, long UpTo) : PeerMessage(Epoch.Zero)
{
    /// <summary>A file of the list; null for the list.</summary>
    public (long After, long Number)? Name { get; init; }

    /// <summary>The first byte of that file to send.</summary>
    public long Offset { get; init; }

    public int MaxBytes { get; init; }
}

/// <summary>The response to a <see cref="FetchHistory"/>.</summary>
/// <param name="Id">That of the request.</param>
/// <param name="Bytes">The list or a part of the file; empty if there is none.</param>
/// <param name="IsEarly">The sender is copying files itself, and has no list yet.</param>
internal sealed record HistoryPart(long Id, ReadOnlyMemory<byte> Bytes, bool IsEarly = false) : PeerMessage(Epoch.Zero);
