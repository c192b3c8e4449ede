namespace RecoverKV.Simulation.Bugs;

/// <summary>
/// Bugs that prove that the simulator and the scripts would find them. Each is a few edits of the product's source,
/// which <c>specs/injected-bugs.sh</c> applies to a copy.
/// </summary>
/// <remarks>
/// An edit names a file and a text that occurs there once. In inserted code, <c>BUG</c> is true while the bug is on.
/// List a new bug that shows within about 25 runs in <c>MutationSearch.Common</c>; one of 500 seeds must then find it.
/// Give any other a script with <c>[ScriptOf]</c>, which must fail in <c>Script.Forbid</c> or <c>ForbidStaleRead</c>
/// while the bug is on.
/// </remarks>
internal enum InjectedBugs
{
    None = 0,

    /// <summary>R5: reads are answered without a lease.</summary>
    [Replace("ReadLease", "now < _until", "true")]
    [Replace("ReadLease", "now < _echoedUntil + context.Timing.Slack", "true")]
    NoLeaseCheck,

    /// <summary>R5: a read lease counts from when its grants arrive.</summary>
    [Replace("ReadLease", "from + time * UsablePart", "context.Now + time * UsablePart")]
    LeaseFromArrival,

    /// <summary>R1, R3: messages of older epochs are taken.</summary>
    [Replace("MessageDispatcher", "message.Epoch < _log.Promised.Epoch", "false")]
    [Before("MessageDispatcher", "if (message.Epoch > view.Epoch)",
        "if (BUG && message.Epoch <= view.Epoch) return !_leadership.IsLeading;")]
    NoEpochGate,

    /// <summary>R1: promises are not journalled.</summary>
    [Before("ReplicaLog", "_journal.Write(Promised);", "if (!BUG)")]
    VotesForgotten,

    /// <summary>R3: acknowledgements do not wait for the disk.</summary>
    [Replace("Journal", "Durable == Last", "true")]
    [After("ReplicaLog", "Acknowledgeable =>", "BUG ? Entries.Held.Contiguous :")]
    AcknowledgeBeforeDurable,

    /// <summary>R5: reads do not wait for uncommitted writes to their keys.</summary>
    [Replace("ReadService", "waitFor.IsReached(machine.Applied)", "true")]
    PendingReadsServed,

    /// <summary>R7: orphans stay in the log.</summary>
    [Before("DivergentEntries", "var orphans =", "if (BUG) return [];")]
    OrphansKept,

    /// <summary>R3: an orphan whose drop is not on disk counts in acknowledgements.</summary>
    [Replace("Synchronization", "journal.Durable >= _event", "true")]
    [Before("Voter", "journal.WhenDurable(synchronization.", "if (BUG) synchronization.ReportProgress(); else")]
    [Before("ReplicaLog", "private void Drop(", "(Uid Contiguous, long Event) _drop;")]
    [After("ReplicaLog", "if (orphans.Length == 0) return;", "if (BUG) _drop = (Contiguous, _journal.Last + 1);")]
    [After("ReplicaLog", "Acknowledgeable =>", "BUG && _journal.Durable < _drop.Event ? _drop.Contiguous :")]
    OrphanAcknowledged,

    /// <summary>R2: a synchronisation of an epoch that is already accepted is carried out.</summary>
    [Before("Voter", "  if (log.IsViewCurrent) return;", "if (!BUG)")]
    LateSynchronization,

    /// <summary>R8: the in-sync set shrinks without the promises of a majority.</summary>
    [Replace("Campaign", "newest.Majority", "ContinuesTenure ? 1 : newest.Majority")]
    [Before("Campaign", "wanted.Length >= Majority", "BUG && ContinuesTenure && wanted.Length > 0 ||")]
    [Before("Campaign", "ready.Length < Majority", "!(BUG && ContinuesTenure) &&")]
    [Before("Election", "voters.Count(view.HasMember) >=", "BUG && leadership.HasSequencer ||")]
    [Replace("InSyncPolicy", "count >= view.View.Majority", "count > 0")]
    ShrinkWithoutMajority,

    /// <summary>R2: a view is created while a read lease runs.</summary>
    [Replace("LeaseWait", "running.Count == 0", "true")]
    NoWaitForLease,

    /// <summary>R9: a new sequencer does not know which requests were executed.</summary>
    [Before("KeyValueState.Apply", "private WriteAnswer Complete(", "internal bool Forgets;")]
    [Before("KeyValueState.Apply", "Sessions.Keep(answer);", "if (!Forgets)")]
    [Before("StateMachine", "if (_state.ApplyStep(", "_state.Forgets = BUG && answers is null;")]
    SessionsNotReplicated,

    /// <summary>R9: a request is executed again once the replica has forgotten its response.</summary>
    [Replace("Session", "_forgotten?.Contains(number) == true", "false")]
    ForgottenRunsAgain,

    /// <summary>R9: eviction no longer counts the previous versions that a replica has dropped.</summary>
    [Replace("StoredAnswer", "Padding(SessionTable.SizeOfPrevious(answer))", "[]")]
    DroppedVersionsNotCounted,

    /// <summary>R11: a member whose disk lost its tail is trusted.</summary>
    [After("Campaign", "_lostData.Clear();", "if (BUG) return;")]
    [Replace("ReplicaLog", "View.IsContradictedBy(view, _committedInView)", "false")]
    [Replace("DataLossRecovery", "committed > log.Contiguous", "false")]
    [Replace("Sequencer", "ack.Contiguous < follower.Contiguous", "false")]
    AmnesiaTrusted,

    /// <summary>R6: gaps beyond the committed uid are filled, from anybody and with whatever epoch.</summary>
    [Replace("GapRepair", "!log.HasGap && synchronization.Goal is null", "false")]
    [Replace("GapRepair", "goal.View.Holds(uid, batch.Epoch)", "true")]
    [Replace("GapRepair", "(log.Committed, log.View, isolation.Peers)",
        "(Uid.Max(log.Committed, log.Entries.Held.Highest + 3), log.View, context.Nodes)")]
    [Replace("RepairSource", "message.Epoch == log.Promised.Epoch", "true")]
    HealBeyondCommitted,

    /// <summary>R12: messages of another store are taken.</summary>
    [Replace("PeerIdentity", "BelongsToCluster(header, message)", "true")]
    AnyClusterTrusted,

    /// <summary>R5: each node goes by its own setting of the lease.</summary>
    [Replace("ReplicaLog", "View.Lease > TimeSpan.Zero", "false")]
    LeaseOfEachNode,

    /// <summary>R7: the history of views is cut at what is committed, whoever lacks it.</summary>
    [Replace("Campaign", "led.Progress.GetValueOrDefault(member)", "log.Applicable")]
    [Replace("DivergentEntries", "accepted >= view.TrimmedAt", "true")]
    HistoryTrimmedTooFar,

    /// <summary>R8: a member that is slow but not silent stays in-sync.</summary>
    [Replace("PaceMonitor", "DelayMeter.Exceeds(DelayOf(node), _majorityDelay, _options)", "false")]
    SlowMemberKept,

    /// <summary>R11: what counts the facts beside the journal is not looked at.</summary>
    [Before("DataLossRecovery", "service.DataLoss = loss;", "if (!BUG)")]
    LossIgnored,

    /// <summary>R10: a key that changes while a checkpoint is made is in it as it is then, not as it was at the
    /// checkpoint's uid.
    /// </summary>
    [Replace("CapturedKeys", "!_overwritten.Has(slot)", "false")]
    CaptureMovesOn,

    /// <summary>R10: a key that is deleted before its turn is missing from a checkpoint.</summary>
    [Replace("CapturedKeys", "!_pending.Contains(slot)", "true")]
    DeletedKeyLost,

    /// <summary>R10: a key that is deleted before its turn comes after all others in a checkpoint.</summary>
    [Replace("CapturedKeys", "DeletedKey(deleted).SequenceCompareTo(_keys.Key(slot).Span) < 0", "false")]
    DeletedKeyOutOfOrder,

    /// <summary>R10: a capture copies changed keys without a limit.</summary>
    [Replace("CapturedKeys", "CopiedBytes < _maxCopies", "true")]
    CopiesWithoutBound,

    /// <summary>R10: a checkpoint does not tell in which order sessions were used.</summary>
    [Replace("CapturedSessions", "session.Record", "session.Record with { Used = session.Record.Id }")]
    SessionOrderLost,

    /// <summary>R10: a checkpoint counts before the journal has the facts that it has seen.</summary>
    [Replace("Checkpoints", "journal.Durable >= checkpoint.Base.Fact", "true")]
    CheckpointBeforeJournal,

    /// <summary>R10: what a checkpoint knows to be committed is applied while its log is still being
    /// replayed.</summary>
    [Replace("ReplicaCore", "FactCount >= _parts.Log.Base.Fact", "true")]
    CheckpointCommitsEarly,

    /// <summary>R10: the journal forgets all that a checkpoint has seen, also what is not in it.</summary>
    [Replace("Checkpoints", "kept.FirstFact", "kept.Fact")]
    CompactedTooFar,

    /// <summary>R10: a replica that took a peer's state gives up what its log had beyond it.</summary>
    [Replace("ReplicaLog", "Entries.FirstFactAbove(at, _journal.Last + 1)", "_journal.Last + 1")]
    TransferWithoutTail,

    /// <summary>R10: the parts of a state are written in the order of their arrival.</summary>
    [Before("StateTransfer", "if (message.Id != transfer.Id)", "if (!BUG || message.Id >= 0)")]
    PartsInAnyOrder,

    /// <summary>R3: a replica outside the in-sync set is sent every batch, however few of them arrive.</summary>
    [Replace("BatchPipeline", "follower.Window.HasRoom(bytes)", "true")]
    SlowLinkFlooded,

    /// <summary>R10: entries are kept for a receiver that has reported the end of its transfer.</summary>
    [Before("Receivers", "if (taken is null)", "if (BUG && taken is null) return;")]
    EndedTransferHeld,

    /// <summary>What adds data is taken without a look at the room that there is.</summary>
    [Replace("Admission", "space > 0", "false")]
    QuotaIgnored,

    /// <summary>R13: a new sequencer does not give leases their whole time again.</summary>
    [Replace("Upkeep", "leadership.FollowsOwnView", "true")]
    LeaseTimesKept,

    /// <summary>R13: a keep-alive rests on the read lease, and no majority confirms it.</summary>
    [After("LeaseService", "var isRead =", "BUG ||")]
    KeepAliveUnderLease,

    /// <summary>R13: a lease is kept alive although its end is on its way through the log.</summary>
    [Before("LeaseExpiry", "return due.Count == 0",
        "if (BUG) foreach (var (id, _) in due) _state.Leases.Find(id)!.IsEnding = false;")]
    EndingKeptAlive,

    /// <summary>R13: the end of a lease ends also the next one that has its id.</summary>
    [Replace("CommandRun", "lease.Record.Granted == due.Granted", "true")]
    EndOfAnotherLease,

    /// <summary>R13: the keys of a lease that ends stay.</summary>
    [Replace("CommandRun", "lease.Slots", "null")]
    KeysOutliveLease,

    /// <summary>R13: the sequencer gives up history by itself, before the log says so.</summary>
    [Before("AutoCompaction", "proposals.Add(requests.Of(new Compact(first)));", "if (BUG) state.Compact(first);")]
    CompactedOutOfOrder,

    /// <summary>R13: of a scan as of a revision only the first page is of that revision.</summary>
    [Before("KeyValueState.Reads", "point = _keys.History.LastOf(revision)", "if (!BUG || request.Cursor.IsEmpty)")]
    PagesMoveOn,

    /// <summary>R9: a transaction that is sent again is told what there is now.</summary>
    [Replace("KeyValueState", "_keys.History.LastOf(before)", "_keys.History.Last")]
    RetryReadsAnew,

    /// <summary>R14: who begins to watch does not wait for what may be committed elsewhere.</summary>
    [Replace("WatchService", "point.IsReached(machine.Applied)", "true")]
    WatchWithoutWait,

    /// <summary>R14: who goes on with a watch misses the first revision that it asks for.</summary>
    [Replace("WatchTable", "History.LastOf(from - 1)", "History.LastOf(from)")]
    WatchBeginsLate,

    /// <summary>R14: a watch that was ended while it waited begins all the same.</summary>
    [After("WatchService", "&& _waiting.Remove((caller, request.Id))", "|| BUG")]
    EndedWatchBegins,

    /// <summary>R14: whether a client takes changes is looked up at each change that is read from history.</summary>
    [Replace("WatchTable", "watch.Next > number || !watch.IsReading", "watch.Next > number || !watch.Caller.TakesMore")]
    TakesSomeChanges,

    /// <summary>R14: a message that has a part of a revision says that it has all of it.</summary>
    [Replace("WatchTable", "changes[i].Item.ModRevision - 1", "changes[i].Item.ModRevision")]
    TornRevision,

    /// <summary>R14: who is late is told to have all that there is, as if it was not.</summary>
    [Replace("WatchTable", "own.Values.Any(w => w.IsLate)", "false")]
    ProgressOfLate,

    /// <summary>R14: a replica that has had no lease for long keeps its watches.</summary>
    [Replace("WatchService", "context.Now - _aliveAt > log.Patience / 2", "false")]
    WatchesLeftBehind,

    /// <summary>R5: a replica that starts assumes that its previous process granted no read lease.</summary>
    [Before("ReplicaCore", "_parts.Notes.AssumeGrants(", "if (!BUG)")]
    LeaseForgottenInRestart,

    /// <summary>R4: reads see the keys that a partly applied request has changed so far.</summary>
    [Replace("KeyValueState.Apply", "_paused.Point", "KeySpace.Newest")]
    PartialDeleteVisible,

    /// <summary>R13: a new sequencer gives every lease its full time to live, whatever the lease clock says.</summary>
    [Before("LeaseClockWriter", "times.DeductAges(elapsed);", "if (!BUG)")]
    LeaseAgesIgnored,

    /// <summary>R13: a keep-alive is answered although the log goes on counting the age of its lease.</summary>
    [Before("LeaseExpiry", "var isLogged = true;", "if (BUG) return true;")]
    RenewalNotLogged,

    /// <summary>R1, R3: a replica takes batches from its own node's sequencer after it has promised a higher
    /// epoch.</summary>
    [Before("MessageDispatcher", "if (!_leadership.Leads(message.Epoch)) return;",
        "if (!BUG || message is not SequencerOutput.Replicate)")]
    OwnSequencerNotFenced,

    /// <summary>R13: a request about leases does not wait for writes that the sequencer may have committed without the
    /// replica knowing yet.</summary>
    [Replace("LeaseService", "log.Contiguous", "log.Applicable")]
    LeaseAnswerBeforeCommit,

    /// <summary>R15: a change of the members, and an election in a joint view, need only a majority of the new
    /// members.</summary>
    [Replace("Campaign", "view.Roster!.Previous", "[]")]
    [Replace("View", "IsMajority(Roster?.Previous ?? [], replicas)", "true")]
    OneMajorityOnly,

    /// <summary>R15: the promises and heartbeat acknowledgements of learners count towards a majority.</summary>
    [Before("View", "internal bool HasObserver(",
        "internal bool Votes(MemberId m) => HasMember(m) || Learners.Any(learner => learner.Node == m.Node);")]
    [Replace("Campaign", "newest.HasMember(member)", "newest.Votes(member)")]
    [Replace("Election", "voters.Count(view.HasMember)", "voters.Count(view.Votes)")]
    [Replace("HeartbeatRounds", "view.HasMember(follower.Member)", "view.Votes(follower.Member)")]
    LearnerVotes,

    /// <summary>R15: the read lease of a member that has been removed is not waited out.</summary>
    [Replace("Campaign", "_leases.Last(from)",
        "_leases.Last(@from with { Members = [.. from.Members.Intersect(_members)] })")]
    RemovedLeaseIgnored,

    /// <summary>R15: a replica that replays its journal keeps the members of the oldest view in it.</summary>
    [After("ReplicaLog", "case ViewAccepted accepted:",
        "if (BUG && HasView && accepted.View.Roster is not null) "
        + "accepted = accepted with { View = accepted.View with { Members = View.Members, Roster = View.Roster } };")]
    OldViewReplayed,

    /// <summary>R16: a watch goes on after its permission has been revoked.</summary>
    [Before("StateMachine", "if (Access != access) Watches.EndForbidden();", "if (!BUG)")]
    WatchOutlivesPermission,

    /// <summary>R16: any user may use any session.</summary>
    [Replace("KeyValueState.Access", "Sessions.IsOwnedBy(request.Session, rules.Rights.Owner)", "true")]
    SessionOwnerIgnored,

    /// <summary>R16: the retry of a transaction reads the key history without a check of its permissions.</summary>
    [Replace("KeyValueState", "new AccessRules(_access, request.Principal).Check(request) is not null", "false")]
    RetryNotChecked,

    /// <summary>R16: a linearizable read does not wait for a revocation that may be committed elsewhere.</summary>
    [Before("KeyValueState", "ExpectedAccessChange = uid;", "if (!BUG)")]
    RevocationNotAwaited,

    /// <summary>R2: only a member that is in-sync in its own view is a candidate.</summary>
    [Replace("Election", "Newest.HasMember(context.Self) || log.View.HasMember(context.Self)", "log.IsInSync")]
    InSyncCandidatesOnly,

    /// <summary>R5: a replica outside the in-sync set answers a read before it has applied the read index.</summary>
    [Replace("ReadIndex", "(reply.Number, reply.Index, reply.Epoch)", "(reply.Number, Uid.Zero, reply.Epoch)")]
    ReadIndexNotAwaited,

    /// <summary>R5: a read uses a read index that was requested before the read arrived.</summary>
    [After("ReadIndex", "_needed = _sent + 1;", "if (BUG && !log.IsInSync && _sent > _reply.Request) _needed = _sent;")]
    EarlierReadIndexUsed,

    /// <summary>R8: a slow sequencer does not hand over.</summary>
    [Replace("PaceMonitor", "member.LeadCost > TimeSpan.Zero", "false")]
    SlowSequencerKept,

    /// <summary>R17: a forwarded write gets a new number when it is sent again after a view change.</summary>
    [Before("Forwarding", "if (write.Stage == WriteStage.InFlight) _outbox.Enqueue(write);",
        "if (BUG && write is { Stage: WriteStage.InFlight, Call: not null }) "
        + "{ _outbox.Release(write); _outbox.Enqueue(write); } else")]
    ForwardedTwice,

    /// <summary>R17: a forwarded write is answered before this replica has applied it.</summary>
    [Replace("Forwarding", "answer.Uid > _machine.Applied.Value", "false")]
    ForwardedNotAwaited,

    /// <summary>R17: all writes are forwarded for the principal of the first.</summary>
    [Before("WriteOutbox", "if (!_writers.TryGetValue(owner,", "if (BUG) owner = Principal.Anonymous;")]
    [Replace("WriteOutbox", "new Writer(owner)", "new Writer(call.Principal)")]
    ForwardedAsOther,

    /// <summary>R5: a replica goes on reading by itself when its read lease has expired.</summary>
    [After("ReadLease", "_until = until;", "if (BUG) _until += log.LeaseTime;")]
    LeaseNeverEnds,

    /// <summary>R8: a silent member is waited for until the silence limit.</summary>
    [Before("HoldUps", "var isQuick =", "if (BUG) return false;")]
    HoldUpIgnored,

    /// <summary>R8: a sequencer whose followers fall silent in turn stays.</summary>
    [Replace("HoldUps", "_turns.Count >= TurnsOfBadLinks", "false")]
    TurnsIgnored,

    /// <summary>R8: a sequencer counts its own pause as the silence of others.</summary>
    [Replace("HeartbeatSchedule", "excused <= TimeSpan.Zero", "true")]
    OwnPauseIsSilence,

    /// <summary>R1: the time limit of a campaign ignores the measured delays.</summary>
    [Before("Campaign", "limit += 3 * Times.Min(delay.WithSync, most);", "if (!BUG)")]
    CampaignTimeFixed,

    /// <summary>R1: the time limits of an active view ignore the measured delays.</summary>
    [Replace("TimeLimits", "RoundTripsOfPatience * roundTrip", "TimeSpan.Zero")]
    PatienceFixed,

    /// <summary>R18: a resting replica counts as holding a read lease.</summary>
    [Replace("ReadLease", "now < _until", "now < _until || rest.CoversSilenceAt(now)")]
    RestCountsAsLease,

    /// <summary>R18: a resting replica never doubts its sequencer.</summary>
    [Replace("Rest", "now < _until + context.Timing.ViewGrace", "now < _until + context.Timing.ViewGrace || IsResting")]
    [Before("Rest", "(IsResting, _until) = (false, context.Now + WakeTime);", "if (BUG) return;")]
    RestNeverEnds,

    /// <summary>R5: a read relies on a confirmation that began before it arrived.</summary>
    [After("ReadIndex", "_needed = _sent + 1;", "if (BUG && log.IsInSync && _sent > _reply.Request) _needed = _sent;")]
    EarlierConfirmationUsed,

    /// <summary>R5: a member that has promised a higher epoch counts as confirming.</summary>
    [Replace("Confirmations", "reply.Epoch <= log.View.Epoch", "true")]
    HigherPromiseConfirms,

    /// <summary>R5: a replica that is not a member of the view counts as confirming.</summary>
    [Replace("Confirmations", "log.View.HasMember(from)", "true")]
    [Replace("Confirmations", "log.View.HasMember(member)", "true")]
    AnyIncarnationConfirms,

    /// <summary>R5: a reply to an earlier process run counts as confirming.</summary>
    [Replace("Confirmations", "reply.Run == context.Options.Run", "true")]
    EarlierRunConfirms,

    /// <summary>R5: an echo confirms the requests that were sent after its reading.</summary>
    [Replace("Confirmations", "open.SentAt < reading", "true")]
    AnyEchoConfirms,

    /// <summary>R5: the sequencer's node gives a read index without a lease or a confirmation.</summary>
    [After("ReadIndexService", "index.TryUseLease()", "|| BUG")]
    ReadIndexNotConfirmed,

    /// <summary>R5: a replica that should ask a majority takes read leases.</summary>
    [Replace("ReadLease", "context.Options.ReadsByMajority", "false")]
    ReadModeIgnored,

    /// <summary>R5: a replica keeps its read lease when it hears of a higher epoch.</summary>
    [Replace("MessageDispatcher", "PromiseIn(message) > _log.View.Epoch", "false")]
    HigherEpochIgnored,

    /// <summary>R5: a lease that was in flight during a pause of the clock is taken.</summary>
    [Replace("ReadLease", "from <= _doubtedAt", "false")]
    DoubtedLeaseRevived,

    /// <summary>R5: a view records a lease time that has grown with the delays.</summary>
    [After("Campaign", "Lease = _options.Lease", "+ (BUG ? context.Timing.Slack : default)")]
    LeaseTimeStretched,

    /// <summary>R11: a view that is not joint admits an incarnation that began during its campaign.</summary>
    [Replace("Campaign", "leadership.HasLed(incarnation)", "true")]
    LateIncarnationAdmitted,

    /// <summary>R5: a read lease needs no majority.</summary>
    [Replace("ReadLease", "log.View.Majority", "1")]
    MinorityGrantsLease,

    /// <summary>R5: a member that has promised a higher epoch grants a read lease.</summary>
    [Replace("LeaseNotes", "log.Promised.Epoch", "log.View.Epoch")]
    LeaseGrantedAfterPromise,

    /// <summary>R5: a read lease may be longer than a restarted member assumes.</summary>
    [Replace("LeaseNotes", "Times.Min(request.Lease, log.LeaseTime)", "request.Lease")]
    LeaseExceedsView,

    /// <summary>R5: a read lease needs no grant from the sequencer's node.</summary>
    [Replace("ReadLease", "_grants.GetValueOrDefault(log.View.Sequencer, Times.Never)", "until")]
    LeaseWithoutSequencer,

    /// <summary>R1: candidates for the same epoch wait for their timeouts.</summary>
    [Before("Election", "var places =", "if (BUG) return;")]
    RivalIgnored,

    /// <summary>R1: the end of the sequencer's connections starts no election.</summary>
    [Replace("Election", "!isNews || _options.HasLongLeases", "true")]
    DisconnectionIgnored,

    /// <summary>R1: a member that hears its sequencer supports a canvass.</summary>
    [Replace("Voter", "timer.HearsSequencer", "false")]
    HeardSequencerDeposed,

    /// <summary>R1: the end of a connection counts however often its node has turned out to be alive.</summary>
    [Replace("Disconnections", "context.Now < _ignoredUntil", "false")]
    ResetsTrusted,

    /// <summary>R18: the time limits do not grow when the nodes are short of CPU time.</summary>
    [Replace("Overload", "isBusy && timely >= log.View.Majority", "true")]
    LatenessIgnored,

    /// <summary>R18: a late heartbeat ends a rest although its node is alive.</summary>
    [Replace("TimeLimits", "5 * options.RestInterval + Grace", "TimeSpan.Zero")]
    LiveNodeSuspected,

    /// <summary>R18: a replica keeps resting when most nodes are silent.</summary>
    [Replace("Rest", "overload.HasLostMajority", "false")]
    RestsWhenCutOff,

    /// <summary>R18: a keep-alive that gets no response does not end a rest.</summary>
    [Replace("Rest", "now - _waitingSince >= context.Timing.ResendInterval", "false")]
    KeepAliveNeverWakes,

    /// <summary>R18: the time between the ticks of a rest counts as a pause for client leases.</summary>
    [Replace("LeaseExpiry", "_times.Sleep(now, time)", "now + time")]
    RestNotCounted,

    /// <summary>R18: the first election after a start does not wait for the replicas of live nodes.</summary>
    [After("Election", "bool MayAwaitStart =>", "!BUG &&")]
    StartNotAwaited,

    /// <summary>R3, R6: the window of an unknown link is as large as that of a fast one.</summary>
    [After("FlowWindow", "private set; } = options.MinWindowBytes", "* (BUG ? 64 : 1)")]
    WindowStartsLarge,

    /// <summary>R3, R6: the window stays large when its link slows down.</summary>
    [Replace("FlowWindow", "took > allowed", "false")]
    WindowNeverShrinks,

    /// <summary>R6, R10: entries and parts are requested again while they are arriving.</summary>
    [Replace("FetchTracker", "context.IsDelivering(peer)", "false")]
    RequestedWhileArriving,

    /// <summary>R3: a batch is sent again while it is arriving.</summary>
    [Replace("BatchPipeline", "follower.IsReceiving", "false")]
    ResentWhileArriving,

    /// <summary>R3, R8: a replica that is far behind gets batches, and is asked to join views.</summary>
    [After("BatchPipeline", "IsNear(FollowerProgress follower) =>", "BUG ||")]
    FarReplicaFollows,

    /// <summary>R8: a member that is far behind takes part in surveys.</summary>
    [After("LeadSurvey", "_isFar |=", "!BUG &&")]
    FarReplicaSurveys,

    /// <summary>R10: a checkpoint truncates the entries that a receiver lacks.</summary>
    [Replace("Checkpoints", "uid < Obsolete", "false")]
    EntriesNotKept,

    /// <summary>R10: the journal keeps the entries that a receiver has reported to have.</summary>
    [Replace("Receivers", "Uid.Max(peer.Has, has)", "peer.Has")]
    ReportedEntriesKept,

    /// <summary>R10: a new checkpoint ends the transfers of the one before.</summary>
    [Before("Receivers", "peer.Asked(after);", "if (BUG && at != checkpoints.SavedUid) return false;")]
    ReplacedCheckpointRefused,

    /// <summary>R10: the journal grows for as long as a receiver makes progress.</summary>
    [Replace("Receivers", "peer.Backlog > Sizes.Limit", "false")]
    ReceiverNeverGivenUp,

    /// <summary>R10: the entries that are kept for a receiver may fill the disk.</summary>
    [Replace("Receivers", "peer.Backlog / SpareFactor > Sizes.Spare", "false")]
    ReceiverFillsDisk,

    /// <summary>R10: a receiver that was given up begins its next transfer at once.</summary>
    [Replace("StateTransfer", "query.Pauses", "false")]
    PauseIgnored,

    /// <summary>R8: a sequencer stays although writes wait for its own link.</summary>
    [Replace("Bottleneck", "quick < view.View.Majority", "false")]
    SlowSequencerStays,

    /// <summary>R8: a node whose link is slow is a candidate like any other.</summary>
    [Replace("ElectionTimer", "!log.IsInSync || uplink.Rate > 0", "!log.IsInSync")]
    SlowSequencerReturns,

    /// <summary>R12: a node goes on with its own cluster beside the one that lists it.</summary>
    [Replace("SecondCluster", "message is Hello", "true")]
    SecondClusterServes,

    /// <summary>R12: a node founds a cluster although one has addressed it.</summary>
    [Replace("Voter", "identity.KnowsOfRoster", "false")]
    ListedNodeFounds,
}
