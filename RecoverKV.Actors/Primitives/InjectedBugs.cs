namespace RecoverKV.Actors.Protocol;

/// <summary>
/// Bugs that specs inject to prove that the simulator would find them. Only specs can set them, one at a time.
/// </summary>
internal enum InjectedBugs
{
    None = 0,

    /// <summary>R5: reads are answered without a lease.</summary>
    NoLeaseCheck,

    /// <summary>R5: a read lease counts from when its grants arrive.</summary>
    LeaseFromArrival,

    /// <summary>R1, R3: messages of older epochs are taken.</summary>
    NoEpochGate,

    /// <summary>R1: promises are not journalled.</summary>
    VotesForgotten,

    /// <summary>R3: acknowledgements do not wait for the disk.</summary>
    AcknowledgeBeforeDurable,

    /// <summary>R5: reads do not wait for uncommitted writes to their keys.</summary>
    PendingReadsServed,

    /// <summary>R7: orphans stay in the log.</summary>
    OrphansKept,

    /// <summary>R3: an orphan whose drop is not on disk counts in acknowledgements.</summary>
    OrphanAcknowledged,

    /// <summary>R2: a synchronisation of an epoch that is already accepted is carried out.</summary>
    LateSynchronization,

    /// <summary>R8: the in-sync set shrinks without the promises of a majority.</summary>
    ShrinkWithoutMajority,

    /// <summary>R2: a view is created while a read lease runs.</summary>
    NoWaitForLease,

    /// <summary>R9: a new sequencer does not know which requests were executed.</summary>
    SessionsNotReplicated,

    /// <summary>R11: a member whose disk lost its tail is trusted.</summary>
    AmnesiaTrusted,

    /// <summary>R6: gaps beyond the committed uid are filled, from anybody and with whatever epoch.</summary>
    HealBeyondCommitted,

    /// <summary>R1: a candidate of 0.5.0 gets a promise while a noted read lease runs.</summary>
    PromiseUnderLease,

    /// <summary>R12: messages of another store are taken.</summary>
    AnyClusterTrusted,

    /// <summary>R5: each node goes by its own setting of the lease.</summary>
    LeaseOfEachNode,

    /// <summary>R7: the history of views is cut at what is committed, whoever lacks it.</summary>
    HistoryTrimmedTooFar,

    /// <summary>R8: a member that is slow but not silent stays in-sync.</summary>
    SlowMemberKept,

    /// <summary>R11: what counts the facts beside the journal is not looked at.</summary>
    LossIgnored,

    /// <summary>R10: a key that changes while a checkpoint is made is in it as it is then, not as it was at the
    /// checkpoint's uid.
    /// </summary>
    CaptureMovesOn,

    /// <summary>R10: a checkpoint does not tell in which order sessions were used.</summary>
    SessionOrderLost,

    /// <summary>R10: a checkpoint counts before the journal has the facts that it has seen.</summary>
    CheckpointBeforeJournal,

    /// <summary>R10: what a checkpoint knows to be committed is applied while its log is still being
    /// replayed.</summary>
    CheckpointCommitsEarly,

    /// <summary>R10: the journal forgets all that a checkpoint has seen, also what is not in it.</summary>
    CompactedTooFar,

    /// <summary>R10: a replica that took a peer's state gives up what its log had beyond it.</summary>
    TransferWithoutTail,

    /// <summary>R10: the parts of a state are written in the order of their arrival.</summary>
    PartsInAnyOrder,

    /// <summary>R10: the sequencer ignores the write rate that the sender of a state asks for.</summary>
    WritersNotSlowed,

    /// <summary>R3: a replica outside the in-sync set is sent every batch, however few of them arrive.</summary>
    SlowLinkFlooded,

    /// <summary>R10: writers are slowed for a receiver that makes no progress.</summary>
    StalledReceiverSlows,

    /// <summary>R10: a checkpoint is kept for a receiver that has reported the end of its transfer.</summary>
    EndedTransferHeld,

    /// <summary>What adds data is taken without a look at the room that there is.</summary>
    QuotaIgnored,

    /// <summary>R13: a new sequencer does not give leases their whole time again.</summary>
    LeaseTimesKept,

    /// <summary>R13: a keep-alive rests on the read lease, and no majority confirms it.</summary>
    KeepAliveUnderLease,

    /// <summary>R13: a lease is kept alive although its end is on its way through the log.</summary>
    EndingKeptAlive,

    /// <summary>R13: the end of a lease ends also the next one that has its id.</summary>
    EndOfAnotherLease,

    /// <summary>R13: the keys of a lease that ends stay.</summary>
    KeysOutliveLease,

    /// <summary>R10: a checkpoint does not tell which leases have ended since the one before.</summary>
    EndedLeasesKept,

    /// <summary>R13: the sequencer gives up history by itself, before the log says so.</summary>
    CompactedOutOfOrder,

    /// <summary>R13: of a scan as of a revision only the first page is of that revision.</summary>
    PagesMoveOn,

    /// <summary>R9: a transaction that is sent again is told what there is now.</summary>
    RetryReadsAnew,

    /// <summary>R14: who begins to watch does not wait for what may be committed elsewhere.</summary>
    WatchWithoutWait,

    /// <summary>R14: who goes on with a watch misses the first revision that it asks for.</summary>
    WatchBeginsLate,

    /// <summary>R14: a watch that was ended while it waited begins all the same.</summary>
    EndedWatchBegins,

    /// <summary>R14: whether a client takes changes is looked up at each change that is read from history.</summary>
    TakesSomeChanges,

    /// <summary>R14: a message that has a part of a revision says that it has all of it.</summary>
    TornRevision,

    /// <summary>R14: who is late is told to have all that there is, as if it was not.</summary>
    ProgressOfLate,

    /// <summary>R14: a replica that has had no lease for long keeps its watches.</summary>
    WatchesLeftBehind,

    /// <summary>R5: a replica that starts assumes that its previous process granted no read lease.</summary>
    LeaseForgottenInRestart,

    /// <summary>R4: reads see the keys that a partly applied request has changed so far.</summary>
    PartialDeleteVisible,

    /// <summary>R13: a new sequencer gives every lease its full time to live, whatever the lease clock says.</summary>
    LeaseAgesIgnored,

    /// <summary>R13: a keep-alive is answered although the log goes on counting the age of its lease.</summary>
    RenewalNotLogged,

    /// <summary>R1, R3: a replica takes batches from its own node's sequencer after it has promised a higher
    /// epoch.</summary>
    OwnSequencerNotFenced,

    /// <summary>R13: a request about leases does not wait for writes that the sequencer may have committed without the
    /// replica knowing yet.</summary>
    LeaseAnswerBeforeCommit,

    /// <summary>R15: a change of the members, and an election in a joint view, need only a majority of the new
    /// members.</summary>
    OneMajorityOnly,

    /// <summary>R15: the promises and heartbeat acknowledgements of learners count towards a majority.</summary>
    LearnerVotes,

    /// <summary>R15: the read lease of a member that has been removed is not waited out.</summary>
    RemovedLeaseIgnored,

    /// <summary>R15: a replica that replays its journal keeps the members of the oldest view in it.</summary>
    OldViewReplayed,

    /// <summary>R16: a watch goes on after its permission has been revoked.</summary>
    WatchOutlivesPermission,

    /// <summary>R16: any user may use any session.</summary>
    SessionOwnerIgnored,

    /// <summary>R16: the retry of a transaction reads the key history without a check of its permissions.</summary>
    RetryNotChecked,

    /// <summary>R16: a linearizable read does not wait for a revocation that may be committed elsewhere.</summary>
    RevocationNotAwaited,

    /// <summary>R2: only a member that is in-sync in its own view is a candidate.</summary>
    InSyncCandidatesOnly,

    /// <summary>R5: a replica outside the in-sync set answers a read before it has applied the read index.</summary>
    ReadIndexNotAwaited,

    /// <summary>R5: a read uses a read index that was requested before the read arrived.</summary>
    EarlierReadIndexUsed,

    /// <summary>R8: a slow sequencer does not hand over.</summary>
    SlowSequencerKept,

    /// <summary>R17: a forwarded write gets a new number when it is sent again after a view change.</summary>
    ForwardedTwice,

    /// <summary>R17: a forwarded write is answered before this replica has applied it.</summary>
    ForwardedNotAwaited,

    /// <summary>R17: all writes are forwarded for the principal of the first.</summary>
    ForwardedAsOther,

    /// <summary>R5: a replica goes on reading by itself when its read lease has expired.</summary>
    LeaseNeverEnds,

    /// <summary>R5: the read leases that nodes of 0.5.0 take from heartbeats are not noted.</summary>
    LongLeaseNotAwaited,

    /// <summary>R8: a silent member is waited for until the silence limit.</summary>
    HoldUpIgnored,

    /// <summary>R8: a sequencer whose followers fall silent in turn stays.</summary>
    TurnsIgnored,

    /// <summary>R8: a sequencer counts its own pause as the silence of others.</summary>
    OwnPauseIsSilence,

    /// <summary>R1: the time limit of a campaign ignores the measured delays.</summary>
    CampaignTimeFixed,

    /// <summary>R1: the time limits of an active view ignore the measured delays.</summary>
    PatienceFixed,

    /// <summary>R18: a resting replica counts as holding a read lease.</summary>
    RestCountsAsLease,

    /// <summary>R18: a resting replica never doubts its sequencer.</summary>
    RestNeverEnds,

    /// <summary>R5: a read relies on a confirmation that began before it arrived.</summary>
    EarlierConfirmationUsed,

    /// <summary>R5: a member that has promised a higher epoch counts as confirming.</summary>
    HigherPromiseConfirms,

    /// <summary>R5: a replica that is not a member of the view counts as confirming.</summary>
    AnyIncarnationConfirms,

    /// <summary>R5: a reply to an earlier process run counts as confirming.</summary>
    EarlierRunConfirms,

    /// <summary>R5: an echo confirms the requests that were sent after its reading.</summary>
    AnyEchoConfirms,

    /// <summary>R5: the sequencer's node gives a read index without a lease or a confirmation.</summary>
    ReadIndexNotConfirmed,

    /// <summary>R5: a replica that should ask a majority takes read leases.</summary>
    ReadModeIgnored,

    /// <summary>R5: a replica keeps its read lease when it hears of a higher epoch.</summary>
    HigherEpochIgnored,

    /// <summary>R5: a lease that was in flight during a pause of the clock is taken.</summary>
    DoubtedLeaseRevived,

    /// <summary>R5: a view records a lease time that has grown with the delays.</summary>
    LeaseTimeStretched,

    /// <summary>R11: a view that is not joint admits an incarnation that began during its campaign.</summary>
    LateIncarnationAdmitted,

    /// <summary>R5: a read lease needs no majority.</summary>
    MinorityGrantsLease,

    /// <summary>R5: a member that has promised a higher epoch grants a read lease.</summary>
    LeaseGrantedAfterPromise,

    /// <summary>R5: a read lease may be longer than a restarted member assumes.</summary>
    LeaseExceedsView,

    /// <summary>R5: a read lease needs no grant from the sequencer's node.</summary>
    LeaseWithoutSequencer,

    /// <summary>R2: after a handover, a promise of 0.5.0 counts as listing no read lease.</summary>
    UnlistedLeasesIgnored,

    /// <summary>R1: candidates for the same epoch wait for their timeouts.</summary>
    RivalIgnored,

    /// <summary>R1: the end of the sequencer's connections starts no election.</summary>
    DisconnectionIgnored,

    /// <summary>R1: a member that hears its sequencer supports a canvass.</summary>
    HeardSequencerDeposed,

    /// <summary>R1: the end of a connection counts however often its node has turned out to be alive.</summary>
    ResetsTrusted,

    /// <summary>R18: the time limits do not grow when the nodes are short of CPU time.</summary>
    LatenessIgnored,

    /// <summary>R18: a late heartbeat ends a rest although its node is alive.</summary>
    LiveNodeSuspected,

    /// <summary>R18: a replica keeps resting when most nodes are silent.</summary>
    RestsWhenCutOff,

    /// <summary>R18: a keep-alive that gets no response does not end a rest.</summary>
    KeepAliveNeverWakes,

    /// <summary>R18: the time between the ticks of a rest counts as a pause for client leases.</summary>
    RestNotCounted,

    /// <summary>R18: the first election after a start does not wait for the replicas of live nodes.</summary>
    StartNotAwaited,
}
