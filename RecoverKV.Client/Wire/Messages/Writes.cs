namespace RecoverKV.Client.Contracts;

/// <summary>
/// A write as it is numbered, journalled and applied. <see cref="Encoded"/> is its wire form, to which the
/// sequencer may append the principal. Other nodes pass it on unchanged.
/// </summary>
/// <remarks>
/// <see cref="Session"/> is the uid of the entry that opened the session; 0 opens a new one, and
/// <see cref="Number"/> is then a random value that lets the answer find its request.
/// </remarks>
internal sealed class WriteRequest
{
    private uint _time;

    /// <summary>The session, or 0 to open one.</summary>
    public required long Session { get; init; }

    /// <summary>The number of the request within its session, from 1.</summary>
    public required long Number { get; init; }

    /// <summary>The client needs no answer to requests with numbers below this.</summary>
    public required long LowWater { get; init; }

    /// <summary>The operations, applied together or not at all; empty when a session is opened, and with a
    /// <see cref="Command"/>.</summary>
    public required WriteOperation[] Operations { get; init; }

    /// <summary>What it does instead of operations on keys; null if it has such.</summary>
    public Command? Command { get; init; }

    /// <summary>R9: whether it only drops the stored responses of its session. It is below its own low-water mark, so
    /// replicas of every release respond with <see cref="WriteStatus.Expired"/>, and store nothing for it.</summary>
    internal bool IsRelease => Session > 0 && LowWater > Number && Operations.Length == 0 && Command is null;

    /// <summary>Whether it has what builds before there were commands and counters do not know.</summary>
    internal bool NeedsNewBuild { get; init; }

    /// <summary>R16: its sender. The sequencer adds this once the cluster has users.</summary>
    internal Principal? Principal { get; init; }

    /// <summary>Of how many operations, conditions and the like it consists.</summary>
    internal int Elements { get; init; }

    /// <summary>Whether the answer shall have the versions before the write.</summary>
    public bool ReturnPrevious { get; init; }

    /// <summary>The wire form of all of the above (message <c>WriteRequest</c> of recoverkv.proto).</summary>
    public required ReadOnlyMemory<byte> Encoded { get; init; }

    /// <summary>R13: when the sequencer logged it, in Unix seconds; 0 if that is unknown. It is kept apart from
    /// <see cref="Encoded"/>, so that the sequencer need not copy the bytes.</summary>
    internal uint Time { get => _time; init => _time = value; }

    /// <summary>The same request with another <see cref="Time"/>.</summary>
    internal WriteRequest At(uint time)
    {
        var copy = (WriteRequest)MemberwiseClone();
        copy._time = time;
        return copy;
    }
}

/// <summary>Requests that a client gathered into one message, in the order of their calls.</summary>
/// <param name="Requests">At least one; together below the frame size.</param>
/// <param name="Cluster">The id of the target cluster; empty while the client does not know it.</param>
internal sealed record WriteBatch(IReadOnlyList<WriteRequest> Requests, Guid Cluster = default) : IClientMessage;

/// <summary>How a write ended.</summary>
internal enum WriteStatus
{
    /// <summary>Committed: on the disk of every in-sync replica.</summary>
    Done = 0,

    /// <summary>Committed as a write that changed nothing, because a condition did not hold.</summary>
    ConditionFailed = 1,

    /// <summary>The session was evicted or never existed; the request has not been and will not be executed now.
    /// Whether an earlier copy of it was executed is unknown.</summary>
    SessionUnknown = 2,

    /// <summary>The request is not executed now, and whether an earlier copy was is unknown: its number is below the
    /// session's low-water mark, or the replica had no memory for its response.</summary>
    Expired = 3,

    /// <summary>Not taken: too many requests wait, or what <see cref="WriteAnswer.Text"/> says. Try again after a
    /// while. A node says this at most once for each copy that it receives, so that a client can tell when no copy is
    /// left.</summary>
    Busy = 4,

    /// <summary>Not taken, or taken and lost sight of: this node does not lead. Ask the sequencer that the
    /// accompanying view names, under the same session and number.</summary>
    NotSequencer = 5,

    /// <summary>Not taken: the request breaks a limit, as <see cref="WriteAnswer.Text"/> says.</summary>
    Invalid = 6,

    /// <summary>Refused: the batch is for a different cluster than the one that the accompanying view
    /// names.</summary>
    OtherStore = 7,

    /// <summary>Not taken: it would add data, and a replica that must have it has no room, as
    /// <see cref="WriteAnswer.Text"/> says. Deletions are taken. Said at most once for each copy, as
    /// <see cref="Busy"/>.</summary>
    Full = 8,

    // Committed as writes that changed nothing:

    /// <summary>There is no such lease.</summary>
    LeaseUnknown = 9,

    /// <summary>There is a lease of this id already.</summary>
    LeaseExists = 10,

    /// <summary>The revision is below what history still has.</summary>
    Compacted = 11,

    /// <summary>There is no such revision yet.</summary>
    RevisionUnknown = 12,

    /// <summary>A value or lease of an absent key was to be kept.</summary>
    KeyUnknown = 13,
}

/// <summary>The answer to one request.</summary>
/// <param name="Session">The session of the request (0 if it opened one).</param>
/// <param name="Number">The number of the request.</param>
/// <param name="Status">How it ended.</param>
/// <param name="Uid">The uid of the write if it was committed (of an opened session: its id), else 0.</param>
/// <param name="Previous">
/// For each operation the version that the key had before the write (null: absent), if that was asked for and the write
/// committed; else empty.
/// </param>
/// <param name="Text">What is wrong with the request, if <see cref="WriteStatus.Invalid"/>; what keeps the store from
/// taking it, if <see cref="WriteStatus.Full"/>, or <see cref="WriteStatus.Busy"/> for another reason than too many
/// requests.</param>
/// <param name="PreviousOmitted">
/// The versions before the write were asked for and are not here: they do not fit one message, or were too large to be
/// kept for an answer that had to be given again.
/// </param>
/// <param name="Revision">The revision that the write made, or that it found if it changed nothing; 0 if it did not
/// commit, and from builds that did not tell.</param>
/// <param name="Transaction">How the transaction went, if it was one.</param>
/// <param name="Error">Why it was refused, if users and roles are the reason.</param>
internal sealed record WriteAnswer(
    long Session, long Number, WriteStatus Status, long Uid, Version?[] Previous, string? Text = null,
    bool PreviousOmitted = false, long Revision = 0, TransactionOutcome? Transaction = null,
    AccessError Error = AccessError.None)
{
    /// <summary>The same without the keys and values that it has read.</summary>
    internal WriteAnswer WithoutResults() => Transaction is null
        ? this with { Previous = [], PreviousOmitted = true }
        : this with { Transaction = Transaction with { Outcomes = [], IsOmitted = true } };
}

/// <summary>Answers to requests of one client, of one or several of its batches.</summary>
/// <param name="Answers">At least one.</param>
/// <param name="View">Where to go instead, when an answer says <see cref="WriteStatus.NotSequencer"/>, and whose store
/// it is, when one says <see cref="WriteStatus.OtherStore"/>.</param>
internal sealed record WriteReplies(IReadOnlyList<WriteAnswer> Answers, ClusterView? View = null) : IClientMessage;
