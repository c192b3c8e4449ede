using System.Runtime.CompilerServices;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Simulation.Cluster;

/// <summary>A machine: a clock that is off and drifts, a disk, and a process that runs the core and carries out its
/// effects.</summary>
internal sealed class SimulatedNode
{
    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(10);

    private readonly SimulatedCluster _cluster;
    private readonly Prng _random, _traits;
    private readonly double _rate;
    private readonly Queue<Action> _inbox = new();
    private readonly StrongBox<long> _slowUplink = new();
    private TimeSpan _clockOffset;
    private TimeSpan? _clockStoppedAt;
    private TimeSpan _pausedUntil;
    private TimeSpan _endedAt;
    private TimeSpan _tickDueAt;
    private int _life;
    private Guid _store;
    private bool _isSuccessor;

    // Whether its configuration has `join` in place of `members`.
    private bool _joins;
    private (SimulatedDisk Disk, MemberId Member, Guid Store)? _own;

    public SimulatedNode(SimulatedCluster cluster, int index, Prng random)
    {
        (_cluster, Index, _random) = (cluster, index, random);
        Id = new NodeId($"n{index + 1}");
        Member = new MemberId(Id, random.Guid());
        _traits = new Prng(~cluster.Scenario.Seed * 16 + (ulong)index);
        _joins = index >= cluster.Scenario.Nodes;
        _rate = random.Between(0.955, 1.045);
        Disk = NewDisk();
    }

    private SimulatedDisk NewDisk() => new(_cluster.Scheduler, _random.Fork(), _cluster.Scenario.MaxDiskDelay)
    {
        Durable = number => Input(core =>
        {
            core.Persisted(Clock, number);
            if (core.IsViewDurable) _store = core.Cluster;
        }),
    };

    public int Index { get; }

    public NodeId Id { get; }

    /// <summary>The number of the process's run.</summary>
    public int Life => _life;

    /// <summary>Another one after the disk was lost.</summary>
    public MemberId Member { get; private set; }

    public SimulatedDisk Disk { get; private set; }

    /// <summary>R12: the store of its folder; empty while that does not know.</summary>
    public Guid Store => _store;

    /// <summary>The replica and the disk that it has when its data directory is not exchanged.</summary>
    public MemberId OwnMember => _own?.Member ?? Member;

    /// <inheritdoc cref="OwnMember"/>
    public SimulatedDisk OwnDisk => _own?.Disk ?? Disk;

    /// <summary>Its folder is another store's.</summary>
    public bool IsForeign => _own is not null;

    /// <summary>What it has in common with the others, normally.</summary>
    public Setting[] Settings { get; set; } = [];

    private const string Full = "there is no room left";

    /// <summary>Whether its disk has no room for more data.</summary>
    public bool IsDiskFull { get; private set; }

    /// <summary>The disk is full, or has room again.</summary>
    public void FillDisk(bool full)
    {
        IsDiskFull = full;
        Input(core => core.DiskRoom(Clock, full ? Full : null));
    }

    /// <summary>Null while the process is down.</summary>
    public ReplicaCore? Core { get; private set; }

    /// <summary>The sequencer of its current tenure; null if it has none.</summary>
    public SimulatedSequencer? Sequencer { get; private set; }

    public bool IsUp => Core is not null;

    public bool IsPaused => _pausedUntil > _cluster.Scheduler.Now;

    /// <summary>What the core has journalled, durable or not.</summary>
    public JournalImage Appended { get; private set; } = new();

    /// <summary>How many complete state transfers it has lost to a crash after the other faults had ended.</summary>
    public int LateLostTransfers { get; private set; }

    /// <summary>Up to here the committed entries of this process were compared.</summary>
    public long Compared { get; set; }

    /// <summary>The last view that it has announced to its clients.</summary>
    public Epoch Announced { get; set; }

    /// <summary>The machine's monotonic clock; it may be another one after a restart.</summary>
    public TimeSpan Clock => _clockOffset + (_clockStoppedAt ?? _cluster.Scheduler.Now) * _rate;

    /// <summary>When its clock last jumped ahead; null if it never did.</summary>
    public TimeSpan? ClockJumpedAt { get; private set; }

    /// <summary>Whether every <see cref="Confirm"/> to it is lost, so that reads depend on echoes.</summary>
    public bool IgnoresConfirm { get; private set; }

    public void StopClock() => _clockStoppedAt ??= _cluster.Scheduler.Now;

    public void ResumeClock() => (_clockOffset, _clockStoppedAt) = (Clock - _cluster.Scheduler.Now * _rate, null);

    public void JumpClock(TimeSpan by) => (_clockOffset, ClockJumpedAt) = (_clockOffset + by, _cluster.Scheduler.Now);

    public static string AddressOf(NodeId node) => $"{node}:1";

    public void Start()
    {
        if (IsUp) return;
        if (_life == 0 || _random.Chance(0.3)) _clockOffset = _random.Between(TimeSpan.Zero, TimeSpan.FromHours(100));
        var life = ++_life;
        _pausedUntil = TimeSpan.Zero;
        _cluster.Trace.Add(_cluster.Scheduler.Now, "start", Id.Name, "", Member.ToString());
        var configured = _joins ? [Id] : _cluster.FirstNodes;
        var options = _cluster.Scenario.Options with
        {
            Self = Member,
            Nodes = configured,
            IsJoining = _joins,
            Addresses = _cluster.Scenario.ChangesMembers ? configured.ToDictionary(node => node, AddressOf) : [],
            Run = (long)(_random.Next() >> 1) | 1,
            Seed = _random.Next(),
            Lease = _cluster.Scenario.Options.Lease
                * (_cluster.Scenario.UnequalLeases ? _random.OneOf(0.5, 1, 1, 2) : 1),
            MemoryQuota = _cluster.Scenario.UnequalQuotas
                ? (long)(_cluster.Scenario.Options.MemoryQuota / _random.OneOf(1.0, 1.0, 2.0))
                : _cluster.Scenario.Options.MemoryQuota,
            Cluster = _store,
            IsSuccessor = _isSuccessor,
            NewCluster = _random.Guid(),
            Agreed = Settings,
            SlowUplink = _slowUplink,
            IsDelivering = peer => _cluster.Find(peer) is { } from
                && _cluster.Network.Queues.IsDelivering(from.Index, Index),
            WallClock = () => (uint)(1000 - Index + _cluster.Scheduler.Now.TotalSeconds),
            ReadsByMajority = _traits.Chance(_cluster.Scenario.MajorityReaders),
        };
        IgnoresConfirm = _cluster.Scenario.HasOlderNodes && _traits.Chance(0.6);
        if (_cluster.Scenario.HasOlderNodes && _random.Chance(0.5))
        {
            options = options with { ShortLease = default, DropAfter = default, RestInterval = default };
            options = options with { WallClock = null };
        }

        if (options.RestInterval > TimeSpan.Zero)
            options = options with { Liveness = new SimulatedLiveness(_cluster, this) };
        if (_cluster.Scenario.IsShortOfResults)
        {
            var sessions = options.Sessions with { MinHeldBytes = _traits.OneOf(0, 0, 300) };
            options = options with { Sessions = sessions, ResultBytes = _traits.OneOf(0, 0, 2500, long.MaxValue) };
        }

        var saved = Disk.Saved;
        Appended = Disk.ImageOf(Disk.Facts.Count);
        var state = ReplicaCore.NewState(options);
        saved.RestoreTo(state);
        Core = new ReplicaCore(options, saved.Base, state);
        // What a journal has lost is in the checkpoint: the state as a whole is compared, not its entries.
        Compared = Disk.Facts.Count < saved.Base.Fact ? saved.Base.Applied.Value : 0;
        Step(core =>
        {
            if (saved.Base.ReplayFrom < Disk.FirstFact)
                throw new ViolationException(
                    "What is needed is kept",
                    $"{Id} starts from fact {saved.Base.ReplayFrom}, its journal from {Disk.FirstFact}");
            if (Disk.Incoming is { Next: { } next } incoming && incoming.At > core.Applied)
                core.ResumeTransfer(new TakenState(incoming.At, next, incoming.Records.Keys.Count, 0));
            foreach (var fact in Disk.Facts.Skip((int)saved.Base.ReplayFrom - 1)) core.Replay(fact);
            if (!IsForeign) _cluster.Properties.ForEach(p => p.OnReplayed(this, core));
            var known = Math.Max(Disk.Counted, saved.Base.Fact);
            // None, if only the actor was started anew; never more than there was.
            var silence = (_cluster.Scheduler.Now - _endedAt) * _rate * _random.OneOf(0, _random.Unit(), 1);
            core.Start(
                Clock, known > Disk.Facts.Count ? $"{Disk.Facts.Count} of {known} facts are left" : null,
                Clock - silence);
            if (IsDiskFull) core.DiskRoom(Clock, Full);
        });
        new Checkpointing(_cluster, this, _random.Fork()).Plan();
        StartTicks(life);
    }

    /// <summary>The process is gone, at once.</summary>
    public void Crash(bool failedWrite = false)
    {
        if (!IsUp) return;
        _cluster.Trace.Add(_cluster.Scheduler.Now, failedWrite ? "disk fail" : "crash", Id.Name);
        (Core, Sequencer) = (null, null);
        _endedAt = _cluster.Scheduler.Now;
        _life++;
        _inbox.Clear();
        Disk.Crash(failedWrite);
        _cluster.Network.Queues.Close(Index);
        foreach (var client in _cluster.Clients) client.Ended(this);
        // The connections of a process end with it; those of a machine do not.
        foreach (var peer in _traits.Chance(0.5) ? _cluster.Nodes.Where(node => node != this) : [])
            _cluster.Network.Send(Index, peer.Index, () => peer.Input(core => core.Disconnected(peer.Clock, Id)));
    }

    /// <summary>Its connections to the peer end, which it notices after the delay of a message.</summary>
    public void Disconnect(SimulatedNode peer) => _cluster.Scheduler.After(_cluster.Network.Delay(), () => Input(core =>
    {
        _cluster.Trace.Add(_cluster.Scheduler.Now, "closed", Id.Name, peer.Id.Name);
        core.Disconnected(Clock, peer.Id);
    }));

    /// <summary>The data folder is lost; the node starts over as another member.</summary>
    public void Wipe()
    {
        Crash();
        _cluster.Trace.Add(_cluster.Scheduler.Now, "wipe", Id.Name);
        Disk.Wipe();
        Member = new MemberId(Id, _random.Guid());
        (_store, _isSuccessor) = (Guid.Empty, false);
        // A node that is configured as a cluster of its own would start a new one.
        if (_cluster.ActiveView.Roster is not null) _joins |= _cluster.Scenario.Nodes == 1 || _random.Chance(0.5);
    }

    /// <summary>Its folder is exchanged for one of another store, with these facts; null gives its own back. The node
    /// is down then.</summary>
    public void Exchange(IReadOnlyList<Fact>? facts)
    {
        Crash();
        if (facts is null)
        {
            if (_own is { } own) (Disk, Member, _store) = own;
            _own = null;
            return;
        }

        _own ??= (Disk, Member, _store);
        var view = facts.OfType<ViewAccepted>().First().View;
        _cluster.Trace.Add(_cluster.Scheduler.Now, "exchange", Id.Name, "", view.ToString());
        (Disk, _store) = (NewDisk(), view.Cluster);
        Member = view.Members.First(m => m.Node == Id);
        Disk.Load(facts);
    }

    public void Pause(TimeSpan time)
    {
        if (!IsUp || IsPaused) return;
        _cluster.Trace.Add(_cluster.Scheduler.Now, "pause", Id.Name, "", time.ToString());
        _pausedUntil = _cluster.Scheduler.Now + time;
        var life = _life;
        _cluster.Scheduler.After(time, () =>
        {
            if (life == _life) Resume();
        });
    }

    public void Resume()
    {
        if (_pausedUntil == TimeSpan.Zero) return;
        _pausedUntil = TimeSpan.Zero;
        _cluster.Trace.Add(_cluster.Scheduler.Now, "resume", Id.Name);
        var life = _life;
        while (life == _life && !IsPaused && _inbox.TryDequeue(out var input)) input();
    }

    /// <summary>An input of the core, now or when the pause is over; lost if the process is down.</summary>
    public void Input(Action<ReplicaCore> input)
    {
        if (!IsUp) return;
        if (IsPaused) AfterPause(Step, input);
        else Step(input);
    }

    /// <summary>Takes the step when the pause is over.</summary>
    public void AfterPause<T>(Action<T> step, T input) => _inbox.Enqueue(() => step(input));

    /// <summary>Within an input: passes a write on as the gateway does.</summary>
    public void Submit(Attempt attempt)
    {
        if (Sequencer is not null) Sequencer.Submit(attempt);
        else Core!.Submit(Clock, attempt, [attempt.Request!]);
    }

    /// <summary>Its replica or its sequencer sends a message to another node.</summary>
    public void Send(Header header, PeerMessage message)
    {
        _cluster.Trace.Add(_cluster.Scheduler.Now, "send", Id.Name, header.To.Name, message);
        if (!IsForeign) foreach (var property in _cluster.Properties) property.OnSend(this, message);
        _cluster.Deliver(this, header, message);
    }

    /// <summary>Its replica or its sequencer answers a write.</summary>
    public void Answer(Attempt attempt, WriteAnswer answer)
    {
        _cluster.Trace.Add(_cluster.Scheduler.Now, "answer", Id.Name, attempt.Operation.Client.Name, answer);
        foreach (var property in _cluster.Properties) property.OnWriteAnswer(this, attempt, answer);
        attempt.Operation.Client.Answer(this, Core!, attempt, answer);
    }

    /// <summary>Its replica or its sequencer answers a user.</summary>
    public void Answer(UserCall call, Effect answer)
    {
        _cluster.Trace.Add(_cluster.Scheduler.Now, "answer", Id.Name, call.Principal.Name, answer);
        _cluster.Statistics.UserAnswers++;
        foreach (var property in _cluster.Properties) property.OnUserAnswer(this, call, answer);
        if (answer is Effect.AnswerWrite write) _cluster.Network.Send(() => call.Answered?.Invoke(write.Answer));
    }

    private void StartTicks(int life)
    {
        var memory = _cluster.Scenario.HasMemoryAccount
            ? new SimulatedMemory(_cluster, Id, new Prng(_cluster.Scenario.Seed ^ (ulong)(life * 16 + Index) << 32))
            : null;
        Action<ReplicaCore> input = core =>
        {
            memory?.Tick(core);
            core.Tick(Clock);
        };
        Action? tick = null;
        tick = () =>
        {
            if (life != _life) return;
            if (!IsPaused) Step(input);
            _cluster.Scheduler.After(TickInterval, tick!);
        };
        tick();
    }

    private void TickAt(TimeSpan due) => _cluster.Scheduler.After((due - Clock) / _rate + TimeSpan.FromTicks(2), () =>
    {
        if (!IsPaused && Core?.TickDueAt == due) Step(core => core.Tick(Clock));
    });

    private void Step(Action<ReplicaCore> input)
    {
        if (Core is not { } core) return;
        try
        {
            input(core);
        }
        catch (Exception e) when (e is not ViolationException)
        {
            throw new ViolationException("The core does not throw", $"{Id}: {e.Message}", e);
        }

        Effect[] effects = [.. core.Effects];
        core.Effects.Clear();
        if (IsForeign && core.Cluster != _store)
            throw new ViolationException("Stores stay apart", $"{Id} has joined another store: {core.View}");
        foreach (var effect in effects)
        {
            if (effect is not Effect.Journal { Fact: var fact }) continue;
            if (!IsForeign) foreach (var property in _cluster.Properties) property.OnFact(this, fact);
            Appended.Apply(fact);
        }

        if (!IsForeign) _cluster.Observe(this, core, effects);
        if (!IsForeign) foreach (var property in _cluster.Properties) property.AfterStep(this, core);
        _cluster.Trace.Mix((ulong)core.Applied.Value);
        if (core.TickDueAt is { } due && due != _tickDueAt) TickAt(_tickDueAt = due);
        foreach (var effect in effects) CarryOut(core, effect);
    }

    private void CarryOut(ReplicaCore core, Effect effect)
    {
        var now = _cluster.Scheduler.Now;
        switch (effect)
        {
            case Effect.Administered:
                break;
            case var _ when UserCall.Of(effect) is { } call:
                // An earlier effect may have ended the process.
                if (core == Core) Answer(call, effect);
                break;
            case Effect.Journal journal:
                _cluster.Trace.Add(now, "journal", Id.Name, "", journal.Fact);
                Disk.Append(journal.Number, journal.Fact);
                break;
            case Effect.Send send:
                Send(core.HeaderTo(send.To), send.Message);
                break;
            case Effect.ToSequencer(var message) when core == Core:
                if (message is SequencerInput.Lead { IsFirst: true })
                    Sequencer = new SimulatedSequencer(_cluster, this, core.Options, _random.Fork());
                Sequencer!.Tell(message);
                if (message is SequencerInput.Resign) Sequencer = null;
                break;
            case Effect.ToSequencer:
                // An earlier effect has ended the process.
                break;
            case Effect.UseAddresses:
                // The simulated network delivers by name.
                break;
            case Effect.ApplyMore:
                After(Input, (ReplicaCore next) => next.ApplyMore(Clock));
                break;
            case Effect.ServeFromJournal serve:
                Serve(serve);
                break;
            case Effect.Forget forget:
                // It takes its time, and a crash may come before.
                After(before => _cluster.Statistics.Forgotten += Disk.Forget(before), forget.Before);
                break;
            case Effect.ServeState serve:
                After(Serve, serve);
                break;
            case Effect.TakeState take:
                After(Take, take);
                break;
            case Effect.DropState:
                Disk.Incoming = null;
                break;
            case Effect.InstallState install:
                After(Install, install);
                break;
            case Effect.AnswerWrite { Caller: Attempt attempt, Answer: var answer }:
                Answer(attempt, answer);
                break;
            case Effect.AnswerRead { Caller: Attempt attempt, Answer: var answer }:
                _cluster.Trace.Add(now, "answer", Id.Name, attempt.Operation.Client.Name, answer);
                foreach (var property in _cluster.Properties) property.OnReadAnswer(this, attempt, answer);
                attempt.Operation.Client.Answer(this, core, attempt, answer);
                break;
            case Effect.AnswerScan { Caller: Attempt attempt, Reply: var reply }:
                foreach (var property in _cluster.Properties) property.OnScanAnswer(this, attempt, reply);
                attempt.Operation.Client.Answer(this, core, attempt, reply);
                break;
            case Effect.AnswerLeases { Caller: LeaseAsk ask, Reply: var reply }:
                _cluster.Trace.Add(now, "answer", Id.Name, ask.Holder.Client.Name, reply);
                foreach (var property in _cluster.Properties) property.OnLeaseAnswer(this, ask, reply);
                if (ask.Sender is null) ask.Holder.Answer(ask, reply);
                else ask.Sender.Reply(reply);
                break;
            case Effect.ServeForwarded serve:
                if (core == Core) FrontSender.Serve(_cluster, this, serve);
                break;
            case Effect.AnswerWrite { Caller: FrontSender sender, Answer: var answer }:
                sender.Reply(new WriteReplies([answer]));
                break;
            case Effect.CallEnded { Call: FrontWrite write } end:
                _cluster.Trace.Add(now, "end", Id.Name, write.Principal.Name, (object?)end.Answer ?? end.Failure);
                write.Client.OnEnd(this, core, write, end);
                break;
            case Effect.CallEnded { Call: LeaseAsk ask, Leases: var reply }:
                if (reply is not null) ask.Holder.Answer(ask, reply);
                break;
            case Effect.AnswerWatch { Caller: WatchCaller connection, Answer: var answer }:
                _cluster.Trace.Add(now, "tell", Id.Name, "", answer);
                foreach (var property in _cluster.Properties) property.OnWatchAnswer(this, connection, answer);
                connection.Tell(answer);
                break;
            case Effect.StartOver startOver:
                _cluster.Trace.Add(now, "startover", Id.Name, "", startOver.Reason);
                foreach (var property in _cluster.Properties) property.OnStartOver(this, startOver.Reason);
                // The folder made anew knows the store of the one before.
                var store = _store;
                Wipe();
                (_store, _isSuccessor) = (store, true);
                _cluster.Scheduler.After(TimeSpan.FromMilliseconds(50), Start);
                break;
            case Effect.Left:
                Crash();
                _cluster.Scheduler.After(_random.Milliseconds(10, 2000), Start);
                break;
            case Effect.Warning warning:
                _cluster.Trace.Add(now, "warning", Id.Name, "", warning.Text);
                break;
            case Effect.Notice notice:
                _cluster.Trace.Add(now, "notice", Id.Name, "", notice.Text);
                break;
            default:
                throw new ViolationException("Effects are known", $"{effect}");
        }
    }

    // Nothing, if the process is gone by then.
    private void After<T>(Action<T> action, T argument)
    {
        var life = _life;
        _cluster.Scheduler.After(_random.Between(TimeSpan.Zero, _cluster.Scenario.MaxDiskDelay), () =>
        {
            if (life == _life) action(argument);
        });
    }

    private void Serve(Effect.ServeState serve)
    {
        var (parts, after) = (new List<StateChunk>(), serve.Request.After);
        var file = Disk.Open(serve.Request.At, serve.To);
        while (file is not null && parts.Count <= serve.Request.More)
        {
            parts.Add(_cluster.Scenario.Links is null
                ? file.After(after, _random.Between(1, 5))
                : file.After(after, records: 1000, Core!.RepairSource.BytesFor(serve.Request.MaxBytes)));
            after = parts[^1].Next;
            if (after is null) break;
        }

        if (IsDiskFull) Disk.CloseFiles();
        Input(core => core.StateRead(Clock, serve, parts));
    }

    private void Take(Effect.TakeState take)
    {
        if (take.IsFirst) Disk.Incoming = new IncomingState { At = take.At };
        var taken = Disk.Incoming!.Take(take.Chunk);
        // After one that failed it waits for longer than all else takes, once the faults have ended.
        var fails = _random.Chance(0.002) && _cluster.Scheduler.Now < _cluster.Scenario.FaultsEnd
            && _cluster.Scenario.Links is null;
        if (!taken || fails) (Disk.Incoming, taken) = (null, false);
        Input(core => core.StateTaken(Clock, taken));
    }

    // Or the process ends just before.
    private void Install(Effect.InstallState install)
    {
        if (_random.Chance(0.9) || _cluster.Scenario.Links is not null)
        {
            _cluster.Statistics.Transfers++;
            _cluster.Trace.Add(
                _cluster.Scheduler.Now, "install", Id.Name, "",
                $"uid {install.Base.Applied} fact {install.Base.Fact} from {install.Base.ReplayFrom}");
            Disk.Install(Disk.Incoming!.As(install), _cluster.Committed.First(install.Base.Applied.Value));
        }
        else if (_cluster.Scheduler.Now >= _cluster.Scenario.FaultsEnd)
        {
            LateLostTransfers++;
        }

        Crash();
        _cluster.Scheduler.After(_random.Milliseconds(10, 500), Start);
    }

    private void Serve(Effect.ServeFromJournal serve)
    {
        if (serve.FirstFact < Disk.FirstFact)
            throw new ViolationException(
                "What is needed is kept",
                $"{Id} would read fact {serve.FirstFact}, its journal begins with {Disk.FirstFact}");
        _cluster.Statistics.JournalReads++;
        _cluster.Trace.Add(_cluster.Scheduler.Now, "serve", Id.Name, serve.To.Name, serve.Request);
        var life = _life;
        _cluster.Scheduler.After(_random.Between(TimeSpan.Zero, _cluster.Scenario.MaxDiskDelay), () =>
        {
            if (life != _life) return;
            var facts = Disk.Read(serve);
            Step(core => core.JournalRead(serve, facts));
        });
    }
}
