using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Protocol.Forwards;
using RecoverKV.Actors.Protocol.Repair;
using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol;

/// <summary>
/// One replica, as a deterministic state machine that follows the rules of docs/internals/protocol.md. The methods are
/// its inputs, and each leaves what must be done in <see cref="Effects"/>. The host carries the effects out in order,
/// clears the list, and reports journal events that have reached the disk with <see cref="Persisted"/>. It reads no
/// clock and does no I/O, so the same inputs give the same effects. Not thread-safe.
/// </summary>
/// <remarks>
/// <para>This class is a facade. The rules are in the parts that <see cref="ReplicaParts"/> lists, and the leader's
/// half of the protocol is the <see cref="Sequencer"/>. The host runs it separately.</para>
/// <para>The <c>now</c> of each input is the local monotonic clock, with any origin.</para>
/// </remarks>
internal sealed partial class ReplicaCore
{
    private readonly ProtocolContext _context;
    private readonly StateMachine _machine;
    private readonly ReplicaParts _parts;
    private readonly MessageDispatcher _dispatcher;

    /// <summary>A replica without a checkpoint. <see cref="Replay"/> and <see cref="Start"/> follow.</summary>
    public ReplicaCore(ProtocolOptions options) : this(options, LogBase.None, NewState(options))
    {
    }

    /// <summary>R10: a replica with a checkpoint. <see cref="Replay"/> of the events from its base on, and
    /// <see cref="Start"/>, follow.</summary>
    /// <param name="options">The options.</param>
    /// <param name="from">The log as of the checkpoint.</param>
    /// <param name="state">The state in the checkpoint.</param>
    public ReplicaCore(ProtocolOptions options, LogBase from, KeyValueState state)
    {
        var context = _context = new ProtocolContext(options);
        State = state;
        state.Keys.Keys.Quota = options.MemoryQuota;
        _machine = new StateMachine(
            state, options.AnswerBytes, (options.HistoryTime, options.HistoryBytes),
            (caller, answer) => context.Emit(new Effect.AnswerWatch(caller, answer)),
            () => _parts!.Leadership.HasSequencer ? context.Now : null, options.WatchBytes);
        _parts = new ReplicaParts(context, from, _machine);
        _dispatcher = new MessageDispatcher(context, _parts);
    }

    /// <summary>R10: checkpoints, which the host schedules and writes.</summary>
    internal Checkpoints Checkpoints => _parts.Checkpoints;

    /// <summary>R10: the peers and backups that copy the checkpoint.</summary>
    internal RepairSource RepairSource => _parts.Source;

    /// <inheritdoc cref="Upkeep.CommonVersion"/>
    internal int CommonVersion => _parts.Upkeep.CommonVersion;

    /// <summary>An empty state with the limits of these options.</summary>
    internal static KeyValueState NewState(ProtocolOptions options) =>
        new(options.Sessions, options.RequestLimits) { Sessions = { MemoryLimit = options.ResultBytes } };

    /// <summary>Before <see cref="Start"/>: each event of the journal, in order.</summary>
    /// <exception cref="InvariantViolationException">The events contradict each other, so the journal is
    /// damaged.</exception>
    public void Replay(Fact fact)
    {
        _parts.Log.Replay(fact);
        // Until all events that the checkpoint covers are replayed, the log may hold entries that a later one drops.
        if (FactCount >= _parts.Log.Base.Fact) _parts.Applier.ApplyCommitted();
    }

    /// <summary>Before <see cref="Start"/>: an earlier process left an incomplete copy of a peer's
    /// checkpoint.</summary>
    internal void ResumeTransfer(TakenState taken) => _parts.Transfer.Resume(taken);

    /// <inheritdoc cref="StateTransfer.Installed"/>
    internal void StateInstalled() => _parts.Transfer.Installed();

    /// <summary>R11: after <see cref="Replay"/>, in place of <see cref="Start"/>. Applies all contiguous entries that
    /// are part of a view's log, as an election does with its donor's, because they may have been
    /// acknowledged.</summary>
    /// <param name="newest">The newest view that any replica has accepted.</param>
    /// <returns>False, with nothing changed, if this replica has a different history.</returns>
    internal bool Rescue(View newest)
    {
        var log = _parts.Log;
        if (log.Contradicts(newest)) return false;
        // The missing events may have dropped entries, so only the checkpoint itself can be trusted.
        if (FactCount < log.Base.Fact) return true;
        if (newest.Epoch > View.Epoch) log.Accept(newest);
        log.LearnCommitted(log.Contiguous);
        _parts.Applier.ApplyCommitted();
        return true;
    }

    /// <summary>The journal is replayed, and the replica begins to take part.</summary>
    /// <param name="now">The local clock.</param>
    /// <param name="lost">R11: what the host knows the journal to have lost; null if nothing.</param>
    /// <param name="silentSince">R1: since when no earlier process of this replica has sent anything, by the same
    /// clock; null if that is only known from now on.</param>
    public void Start(TimeSpan now, string? lost = null, TimeSpan? silentSince = null)
    {
        _context.Now = _context.StartedAt = now;
        _parts.Log.Entries.IsReplaying = false;
        _parts.Log.ExpectDurable();
        _parts.Isolation.Reached();
        _parts.Transfer.Start();
        _parts.ElectionTimer.Start(silentSince ?? now);
        if (_parts.Log.HasView) _parts.Notes.AssumeGrants(silentSince ?? now);
        _parts.Recovery.Start(lost, FactCount);
        _parts.Identity.CheckOwnData();
        // The previous process may have ended between its last checkpoint and the truncation.
        if (_parts.Service.DataLoss is null) Checkpoints.TruncateJournal();
        _context.Log(
            LogEvents.ReplicaStarted,
            $"{_context.Self} started at uid {Contiguous}, committed uid {Committed}, promised epoch {PromisedEpoch}, "
            + $"{View}");
    }

    /// <summary>Time has passed. To be called every 10 to 20 ms. A node's own host calls it less often while the
    /// replica is idle.</summary>
    public void Tick(TimeSpan now)
    {
        var isRunning = Begin(now, isTick: true);
        _parts.Forwarding.Tick();
        if (_parts.Service.Mismatch is not null || !isRunning) return;
        if (_parts.Service.DataLoss is not null)
        {
            _parts.Departure.Tick();
            return;
        }

        _parts.Rest.Tick(IsWaiting);
        if (_parts.Service.DiskTrouble is null) _parts.Disk.Tick();
        _parts.Survey.Tick();
        _parts.Uplink.Tick();
        _parts.Quota.Tick();
        _parts.Leadership.ReportStatus();
        Settle();
        _parts.Upkeep.Tick(IsResting);
        _parts.Disconnections.Tick();
        _parts.Election.Tick();
        _parts.Diagnostics.Tick(WritesWaitFor(now));
        if (!_parts.Rest.CoversSilenceAt(now)) _parts.Relay.Tick();
        _parts.Departure.Tick();
        _parts.Reads.Tick();
        _parts.Watches.Tick(IsResting);
        _parts.Transfer.Tick();
        _parts.Source.Receivers.Tick();
        _parts.Gaps.Continue();
        Settle();
    }

    /// <summary>All journal events up to this number are on disk.</summary>
    public void Persisted(TimeSpan now, long number)
    {
        if (!Begin(now) || number <= _parts.Journal.Durable) return;
        var before = Contiguous;
        _parts.Journal.Persisted(number);
        _parts.Log.Entries.Persisted(number);
        _parts.Log.ExpectDurable();
        // R11: nothing is promised or acknowledged for a disk that is not trusted.
        if (_parts.Service.DataLoss is not null) _parts.Journal.CancelWaiting();
        _parts.Journal.RunWaiting();
        if (Contiguous > before)
        {
            _parts.Synchronization.ReportProgress();
            _parts.Acknowledger.AcknowledgeLocally();
            _parts.Applier.ApplyCommitted();
            _parts.Gaps.Continue();
        }

        Settle();
    }

    /// <summary>A message from another node. One that is not meant for this replica (R12), or is malformed, is
    /// rejected.</summary>
    public void Receive(TimeSpan now, Header header, PeerMessage message)
    {
        if (!Begin(now)) return;
        _dispatcher.Receive(header, message);
        Settle();
    }

    /// <summary>A message from this node's sequencer.</summary>
    internal void Receive(TimeSpan now, SequencerOutput message)
    {
        if (!Begin(now)) return;
        _dispatcher.Receive(message);
        Settle();
    }

    /// <summary>The sequencer of the current tenure has crashed. The replica steps down, and an election
    /// follows.</summary>
    internal void SequencerFailed(TimeSpan now)
    {
        if (Begin(now)) _parts.Election.SequencerEnded();
    }

    /// <summary>R5: another clock shows a pause that the monotonic one has missed.</summary>
    internal void ClockPaused(TimeSpan now)
    {
        if (Begin(now)) _parts.Lease.Doubt();
    }

    /// <inheritdoc cref="SequencerInput.Disconnected"/>
    internal void Disconnected(TimeSpan now, NodeId node)
    {
        if (!Begin(now) || _parts.Service is not { Mismatch: null, DataLoss: null }) return;
        _parts.Source.Receivers.Disconnected(node);
        _parts.Election.Disconnected(node);
        Settle();
    }

    /// <summary>R3, R9: writes of a client that find no sequencer on this node. They are redirected.</summary>
    public void Submit(TimeSpan now, ICaller caller, IReadOnlyList<WriteRequest> requests)
    {
        if (!BeginCall(now)) return;
        _context.RedirectWrites(caller, requests);
        Settle();
    }

    /// <summary>R17: calls of this node's fronts, in their order.</summary>
    internal void Forward(TimeSpan now, ReadOnlySpan<IFrontCall> calls)
    {
        var wakes = false;
        foreach (var call in calls) wakes |= call is not IFrontQuestion { Question: LeaseQuestion.KeepAlive };
        var isRunning = wakes ? BeginCall(now) : Begin(now);
        _parts.Forwarding.Submit(calls);
        if (isRunning) Settle();
    }

    /// <summary>R17: a reply to what a node has forwarded.</summary>
    internal void Reply(TimeSpan now, NodeId to, Forwarded reply)
    {
        if (!Begin(now)) return;
        _context.Send(to, new ForwardReply(View.Epoch, reply));
        Settle();
    }

    /// <summary>R17: ends the calls of the fronts, because this replica is about to be discarded.</summary>
    internal void EndCalls(string reason) => _parts.Forwarding.Stop(reason);

    /// <summary>R5: reads that arrived together, each handled as if it had arrived alone.</summary>
    public void Read(TimeSpan now, ICaller caller, ReadConsistency consistency, IReadOnlyList<Read> reads)
    {
        if (BeginCall(now)) _parts.Reads.Read(caller, consistency, reads.Items());
    }

    /// <summary>R5: a read. It is answered now, or when the writes that it must see are applied, or refused as soon as
    /// this replica may not answer it.</summary>
    public void Read(TimeSpan now, ICaller caller, ReadConsistency consistency, Read read)
    {
        if (BeginCall(now)) _parts.Reads.Read(caller, consistency, [read]);
    }

    /// <summary>R5: a page of a scan, as consistent as a read of all its keys.</summary>
    public void Scan(TimeSpan now, ICaller caller, ScanRequest request)
    {
        if (BeginCall(now)) _parts.Reads.Scan(caller, request);
    }

    /// <summary>R16: what a request must wait for that the host serves from the users and roles. The host calls it
    /// again with the result until <see cref="HasReached"/> holds.</summary>
    /// <returns>Null if this replica may not answer linearizable reads.</returns>
    internal ReadPoint? AwaitAccessChanges(TimeSpan now, ReadPoint? point)
    {
        if (!BeginCall(now) || !_parts.Lease.Serves) return null;
        return point is { } earlier
            ? _parts.ReadIndex.Resolve(earlier)
            : _parts.ReadIndex.PointFor(_parts.Log.ExpectedAccessChange);
    }

    /// <summary>R13: a keep-alive, or another request about client leases.</summary>
    public void Ask(TimeSpan now, ICaller caller, LeaseRequest request)
    {
        // R18: the holder of a short lease could not wait until a view that rests has replaced its sequencer.
        var shortest = 3 * Options.RestInterval.TotalMilliseconds;
        var wakes = !IsSequencer || request.Question != LeaseQuestion.KeepAlive
            || (shortest > 0 && request.Leases.Any(id => State.Leases.Find(id)?.Record.TimeToLive < shortest));
        if (wakes ? BeginCall(now) : Begin(now)) _parts.ClientLeases.Ask(caller, request);
    }

    /// <inheritdoc cref="Replication.Rest.SequencerSought"/>
    internal void SequencerSought(TimeSpan now)
    {
        if (!Begin(now)) return;
        _parts.Rest.SequencerSought();
        Settle();
    }

    /// <summary>R14: begins a watch.</summary>
    public void Watch(TimeSpan now, ICaller caller, WatchRequest request)
    {
        if (BeginCall(now)) _parts.Watches.Begin(caller, request);
    }

    /// <summary>R14: ends a watch.</summary>
    public void CancelWatch(ICaller caller, long id) => _parts.Watches.Cancel(caller, id);

    /// <summary>R14: tells a client now how far its watches are.</summary>
    internal void ReportWatchProgress(ICaller caller) => _machine.Watches.SendProgress(caller);

    /// <summary>R14: sends the watches that are behind their next changes, as each tick does.</summary>
    internal void CatchUpWatches()
    {
        if (_parts.Service is { IsHalted: false, DataLoss: null }) _machine.Watches.CatchUp();
    }

    /// <summary>R14: a client is gone, and so are its watches.</summary>
    public void EndWatches(ICaller caller) => _parts.Watches.End(caller);

    /// <summary>R8: leaves gracefully. A sequencer hands over; another member gives up its read lease and waits for a
    /// view without it. <see cref="Effect.Left"/> follows in any case, within a few lease times.</summary>
    public void Leave(TimeSpan now)
    {
        if (!BeginCall(now)) return;
        _parts.Departure.Begin();
        Settle();
    }

    /// <summary>R15: answers a request whose names and address are well formed, and begins the change that it
    /// needs.</summary>
    internal MembershipVerdict ChangeMembership(TimeSpan now, MembershipRequest request)
    {
        if (!BeginCall(now)) return new MembershipVerdict(MembershipStatus.NotSequencer);
        var verdict = _parts.Membership.Handle(request);
        Settle();
        return verdict;
    }

    /// <summary>R4: the host's reply to <see cref="Effect.ApplyMore"/>.</summary>
    internal void ApplyMore(TimeSpan now)
    {
        if (!Begin(now)) return;
        _parts.Applier.ApplyMore();
        Settle();
    }

    /// <summary>R6: the host has read journal events for a peer, which now gets its entries.</summary>
    /// <param name="asked">What was to be read.</param>
    /// <param name="facts">Those events that the journal still has, in order.</param>
    public void JournalRead(Effect.ServeFromJournal asked, IReadOnlyList<Fact> facts) =>
        _parts.Source.JournalRead(asked, facts);

    /// <inheritdoc cref="RepairSource.StateRead"/>
    internal void StateRead(TimeSpan now, Effect.ServeState asked, IReadOnlyList<StateChunk> parts)
    {
        if (Begin(now)) _parts.Source.StateRead(asked, parts);
    }

    /// <inheritdoc cref="GapRepair.TakeFilled"/>
    internal FilledGap? TakeFilledGap(bool evenIfOpen) => _parts.Gaps.TakeFilled(evenIfOpen);

    /// <summary>R10: the host has written a part of a peer's checkpoint, or has failed to write or verify it.</summary>
    internal void StateTaken(TimeSpan now, bool isWritten)
    {
        if (!Begin(now)) return;
        _parts.Transfer.PartWritten(isWritten);
        Settle();
    }

    /// <summary>Whether this replica's disk has space for more data.</summary>
    /// <param name="now">The local clock.</param>
    /// <param name="full">Why it has none, in a few words; null if it has.</param>
    /// <param name="most">How large its checkpoint may become until the next call.</param>
    public void DiskRoom(TimeSpan now, string? full, long most = long.MaxValue)
    {
        if (!Begin(now)) return;
        _parts.Quota.DiskMeasured(full, most);
        _parts.Leadership.ReportStatus();
        Settle();
    }

    /// <summary>Takes the bounds that the node's memory account has set. They decide which writes and watches are
    /// admitted, and what is freed early. The replicated state does not depend on them.</summary>
    internal void Grant(MemoryGrant grant)
    {
        (_parts.Quota.Memory, _parts.Quota.Allowed) = (grant.Quota, grant.Allowed);
        _parts.Quota.HasExcessHistory = grant.HasExcessHistory;
        State.Keys.Keys.Quota = grant.IsShort ? 0 : grant.Allowed ?? grant.Quota;
        State.Sessions.MemoryLimit = grant.IsShort ? Options.ResultBytes / 4 : Options.ResultBytes;
        _machine.Watches.MayGrowBy(grant.FreeBuffers);
        _context.Pages.Free = grant.FreeBuffers;
    }

    /// <summary>What it holds in memory.</summary>
    internal MemoryUse MemoryUse => MemoryUse.Of(State) with
    {
        Log = _parts.Log.Entries.HeldBytes(Applied),
        Watches = _machine.Watches.Bytes,
        Queues = State.CapturedBytes + _parts.Reads.WaitingBytes,
        IsInSync = _parts.Log.IsInSync,
    };

    /// <summary>The journal waits for a disk that accepts no writes, or no longer does. No event is lost, but meanwhile
    /// this replica votes for nobody and its node accepts no new writes.</summary>
    /// <param name="now">The local clock.</param>
    /// <param name="what">What is wrong, in a few words; null if the problem has ended.</param>
    public void DiskTrouble(TimeSpan now, string? what)
    {
        if (!Begin(now)) return;
        _parts.Service.DiskTrouble = what;
        _parts.Leadership.ReportStatus();
        Settle();
    }

    /// <summary>R11: the host has found that the disk lacks something that this replica wrote.</summary>
    /// <param name="now">The local clock.</param>
    /// <param name="reason">What it lacks, in a few words.</param>
    public void DiskLost(TimeSpan now, string reason)
    {
        if (!Begin(now)) return;
        _parts.Recovery.Withdraw(reason, isWarning: true);
        Settle();
    }

    /// <summary>For tests: the replica fills its gaps only from these peers (R6), and tries again at once. Appends,
    /// heartbeats and elections are not restricted.</summary>
    /// <param name="now">The local clock.</param>
    /// <param name="peers">Null for all.</param>
    public void HealFrom(TimeSpan now, IReadOnlyCollection<NodeId>? peers)
    {
        if (_parts.Service.DataLoss is null && Begin(now)) _parts.Gaps.Restrict(peers);
    }

    // Begins an input; false if the replica has halted.
    private bool Begin(TimeSpan now, bool isTick = false)
    {
        _context.Now = now;
        _context.Pages.Reset();
        if (isTick) _parts.Delay.Tick(IsResting);
        // Between the ticks of a replica that is awake, the measurements are recent enough.
        if (isTick || IsResting)
        {
            var (lateness, isConnected) = _parts.Overload.Measure(_parts.Rest.IsBusy);
            _context.Timing = new(Options, _parts.Log.LeaseTime, _parts.Delay.RoundTrip, lateness, isConnected);
        }

        return !_parts.Service.IsHalted;
    }

    // The same for a call, which wakes a view that rests (R18).
    private bool BeginCall(TimeSpan now)
    {
        if (!Begin(now)) return false;
        _parts.Rest.Called();
        Settle();
        return true;
    }

    // Ends an input: delivers the messages that this replica has sent to itself.
    private void Settle()
    {
        while (_context.TakeOwnMessage() is { } message) _dispatcher.ReceiveOwn(message);
    }
}
