using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.State;

/// <summary>
/// All that the protocol knows of the state machine. The protocol orders requests that have a session and a number;
/// what they mean is decided behind this interface. The last four members give access to the services that run on top
/// of the applied state, for which the protocol only decides when they may act.
/// </summary>
internal interface IStateMachine
{
    /// <summary>The uid of the last applied request.</summary>
    Uid Applied { get; }

    /// <summary>Whether the next request is partly applied.</summary>
    bool IsPaused { get; }

    /// <summary>R18: whether it has no watch that is behind, and no history to sweep.</summary>
    bool IsIdle { get; }

    /// <summary>How much space the state takes.</summary>
    StateUsage Usage { get; }

    /// <summary>R16: the users and roles.</summary>
    AccessState Access { get; }

    /// <summary>R16: the last expected uid that changes users or roles; an applied uid if there is none.</summary>
    Uid ExpectedAccessChange { get; }

    /// <summary>R5: the request is on this replica's disk, so it may already be committed elsewhere.</summary>
    void Expect(Uid uid, WriteRequest request);

    /// <summary>R5: clears all expected requests.</summary>
    void ExpectNothing();

    /// <summary>R4: applies requests in order until the limit is reached or the budget is spent.</summary>
    /// <param name="log">The committed requests.</param>
    /// <param name="limit">The last uid to apply.</param>
    /// <param name="budget">About how many keys may be deleted.</param>
    /// <param name="answers">Receives the responses; null if nobody waits for them here.</param>
    void Apply(IAppliedLog log, Uid limit, long budget, List<AppliedWrite>? answers);

    /// <summary>R9: the response to a request that has been executed; null if it has not. What a transaction has
    /// read is read again, unless that is omitted.</summary>
    WriteAnswer? AnswerTo(WriteRequest request, bool omitsResults = false);

    /// <summary>By how many bytes a request can grow the state at most.</summary>
    long SpaceFor(WriteRequest request);

    /// <summary>R10: begins a capture of the current state, for a checkpoint.</summary>
    StateCapture Capture();

    /// <summary>R10: the last capture was not saved.</summary>
    void AbandonCapture();

    /// <summary>R11: the digest of the whole state, and that of a slice of it; 0 without a slice.</summary>
    (ulong Whole, ulong Slice) Digests(StateSlice? slice);

    /// <summary>R11: the slice after this one, or the first.</summary>
    StateSlice SliceAfter(StateSlice? slice);

    /// <summary>R5: reads and scans.</summary>
    Queries Queries { get; }

    /// <summary>R14: watches.</summary>
    WatchTable Watches { get; }

    /// <summary>R13: the timing of client leases.</summary>
    LeaseExpiry Leases { get; }

    /// <summary>R13: the compaction of key history.</summary>
    AutoCompaction Compaction { get; }
}

/// <summary>The log, as the state machine sees it while it applies requests.</summary>
internal interface IAppliedLog
{
    /// <summary>The request at a uid that is not applied yet.</summary>
    WriteRequest RequestAt(Uid uid);

    /// <summary>The request at this uid has been applied completely.</summary>
    void Applied(Uid uid);

    /// <summary>R16: a request that needs the role root has just taken effect.</summary>
    void Administered(WriteRequest request);
}

/// <summary>A request that has been applied, and its response.</summary>
internal readonly record struct AppliedWrite(WriteRequest Request, WriteAnswer Answer);

/// <summary>How much space a state takes, in bytes.</summary>
/// <param name="Memory">Its keys, values and leases in memory.</param>
/// <param name="Checkpoint">A checkpoint of it, at most.</param>
/// <param name="FreedByNextWrite">Key history that can only be compacted once there is another revision.</param>
/// <param name="Applied">All requests that this process has applied.</param>
/// <param name="History">Its key history in memory.</param>
internal readonly record struct StateUsage(
    long Memory, long Checkpoint, long FreedByNextWrite, long Applied, long History = 0);
