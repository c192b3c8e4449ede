using System.Diagnostics.CodeAnalysis;
using Akka.Actor;
using Akka.Persistence;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Network;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Sequencing;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Threading;
using RecoverKV.Actors.Timers;
using static RecoverKV.Actors.Replica.ReplicaContext;

namespace RecoverKV.Actors.Replica;

/// <summary>
/// Hosts a <see cref="ReplicaCore"/>. It replays the journal, passes each message to the core, persists the core's
/// events, and carries out its effects. If a journal write fails, the actor stops, and its supervisor restarts it from
/// disk. While the node leads, a <see cref="SequencerActor"/> is its child.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "An actor ends in PostStop.")]
internal sealed class ReplicaActor : UntypedPersistentActor, IWithTimers
{
    /// <summary>The path of its supervisor, which forwards all messages. Peers cannot address the replica itself,
    /// because Akka.Remote caches the actor that it finds at a path, and would miss a restarted one.</summary>
    public const string Path = "/user/node";

    private readonly CancellationTokenSource _stopped = new();
    private readonly ReplicaContext _context;
    private readonly List<Fact> _events = [];
    private readonly Action<Fact> _onPersisted;

    // The first exists until recovery ends, and the second from then on.
    private JournalReplay? _replay;
    private RunningReplica? _replica;

    public ReplicaActor(NodeSettings settings, DataFolder folder, INodeOwner owner, RequestRouter router)
    {
        _context = new(Context, settings.WithLimits(folder.HasSmallLimits), folder, owner, router, _stopped.Token);
        (PersistenceId, _replay, _onPersisted) = (folder.PersistenceId, new JournalReplay(_context), OnPersisted);
    }

    /// <summary>R8: leave the cluster gracefully, and notify the owner when that is done.</summary>
    public sealed class Leave
    {
        public static readonly Leave Instance = new();
    }

    /// <summary>For specs in this process: asks for an <see cref="Inspection"/>.</summary>
    public sealed class Inspect
    {
        public static readonly Inspect Instance = new();
    }

    /// <summary>How many entries the replica has fetched for its gaps (R6), whether its timer has slowed down, and
    /// whether its view rests.</summary>
    public sealed record Inspection(long FetchedUids, bool IsIdle, bool IsResting);

    public override string PersistenceId { get; }

    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>The replica under its supervisor. After an exception the state in memory cannot be trusted, so the
    /// supervisor stops the replica, pauses, and starts it from disk.</summary>
    public static Props PropsFor(NodeSettings settings, DataFolder folder, INodeOwner owner, RequestRouter router) =>
        Akka.Pattern.BackoffSupervisor.Props(
            Akka.Pattern.Backoff.OnStop(
                    Props.Create(() => new ReplicaActor(settings, folder, owner, router)),
                    "replica", TimeSpan.FromMilliseconds(500), TimeSpan.FromSeconds(10), 0.2, -1)
                .WithSupervisorStrategy(new OneForOneStrategy(_ => Directive.Stop))
                .WithAutoReset(TimeSpan.FromSeconds(30)));

    // 1. Replay the journal.
    protected override void OnRecover(object message)
    {
        if (_replay is not { } replay) return;
        switch (message)
        {
            case SnapshotOffer { Snapshot: RestoredReplica checkpoint }:
                replay.Load(checkpoint);
                break;
            case Fact journalEvent:
                replay.Apply(journalEvent, LastSequenceNr);
                break;
            case RecoveryCompleted when replay.Complete(LastSequenceNr) is { } damage:
                OnRecoveryFailure(damage);
                break;
            case RecoveryCompleted:
                (_replica, _replay) = (new RunningReplica(_context, replay, Journal, Timers), null);
                _replica.Start(replay);
                CarryOut(_replica);
                break;
        }
    }

    // 2. Pass a message to the core.
    protected override void OnCommand(object message)
    {
        // After a failed recovery, the node is about to stop.
        if (_replica is not { Core: var core } replica) return;
        replica.CheckClock();
        if (replica.MustRestartFor(message))
        {
            Context.Stop(Self);
            return;
        }

        switch (message)
        {
            // An acknowledgement or a forwarded write for the sequencer arrives here too. The core checks its sender
            // (R12) and fences old epochs (R1), and peers need only one address for a node.
            case PeerEnvelope(var header, var peerMessage):
                if (!replica.Peers.IsOpen(header.From.Node)) break;
                core.Receive(Now, header, peerMessage);
                replica.Storage.HistoryCopy.Heard(header, peerMessage);
                break;
            case SequencerOutput output:
                core.Receive(Now, output);
                break;
            case FrontInbox inbox:
                core.Forward(Now, inbox.Take());
                break;
            case PeerFront.Reply reply:
                core.Reply(Now, reply.To, reply.Message);
                break;
            case PeerDisconnected lost:
                core.Disconnected(Now, new NodeId(lost.Node));
                break;
            case Terminated terminated when terminated.ActorRef.Equals(replica.Sequencer.Current):
                _context.Log.Write(
                    LogEvents.SequencerFailed,
                    "The sequencer has failed; this node steps down, and an election follows");
                core.SequencerFailed(Now);
                break;
            case Effect.ApplyMore:
                core.ApplyMore(Now);
                replica.Storage.Checkpoints.Tick(Now);
                break;
            case Leave:
                core.Leave(Now);
                break;
            case Inspect:
                Sender.Tell(new Inspection(core.FetchedUids, replica.IsIdle, core.IsResting));
                break;
            case Ticker.Tick or PeerFellSilent:
                break;
            default:
                if (!replica.Clients.TryReceive(message) && !replica.Storage.TryReceive(message)) Unhandled(message);
                break;
        }

        replica.TickIfDue(message);
        CarryOut(replica);
    }

    // 3. Persist the core's events. Nothing waits here: the core holds back what depends on them, and the events that
    // arrive during one journal write make up the next.
    private void PersistEvents()
    {
        // Both make the same write, but the first allocates much less.
        if (_events is [var single]) PersistAsync(single, _onPersisted);
        else if (_events.Count > 0) PersistAllAsync(_events.ToArray(), _onPersisted);
        _events.Clear();
    }

    // The core numbers its events as the journal does.
    private void OnPersisted(Fact journalEvent)
    {
        _replica!.Core.Persisted(Now, LastSequenceNr);
        CarryOut(_replica);
    }

    // 4. Carry out the core's effects.
    private void CarryOut(RunningReplica replica)
    {
        var (core, now) = (replica.Core, Now);
        replica.BeforeEffects(now);
        foreach (var effect in core.Effects)
        {
            switch (effect)
            {
                case Effect.Journal(_, var journalEvent):
                    _events.Add(journalEvent);
                    replica.OnEvent(journalEvent);
                    break;
                case Effect.Send(var to, var message):
                    replica.Peers.Send(new PeerEnvelope(core.HeaderTo(to), message));
                    break;
                case Effect.ToSequencer(var message):
                    replica.Sequencer.Tell(message);
                    break;
                case Effect.UseAddresses(var roster):
                    replica.Peers.Follow(roster);
                    break;
                case Effect.ApplyMore:
                    Strands.TellAfterWaitingWork(Context.System, Self, effect);
                    break;
                case Effect.StartOver(var reason):
                    _context.Owner.StartOver(reason);
                    break;
                case Effect.GiveWay to:
                    _context.Owner.GiveWay(to);
                    break;
                case Effect.Left:
                    replica.Left();
                    break;
                case Effect.Warning warning:
                    _context.Log.Write(warning.Event, warning.Text);
                    break;
                case Effect.Notice notice:
                    _context.Log.Write(notice.Event, notice.Text);
                    break;
                default:
                    if (!replica.Clients.TryCarryOut(effect)) replica.Storage.CarryOut(effect);
                    break;
            }
        }

        core.Effects.Clear();
        PersistEvents();
        replica.AfterEffects(now);
        _context.Settings.Memory.Collector.Check();
    }

    protected override SupervisorStrategy SupervisorStrategy() => SequencerLink.Supervision;

    protected override void OnRecoveryFailure(Exception reason, object? message = null) => _context.Owner.Failed(
        JournalFile.NotReplayed(System.IO.Path.Combine(_context.Settings.Data, JournalFile.Name), reason));

    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) => _context.Log.Write(
        LogEvents.JournalWriteFailed, cause,
        $"Cannot write journal event {sequenceNr}; this replica is temporarily out of service",
        ("sequenceNumber", sequenceNr));

    protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr)
    {
        _context.Log.Write(
            LogEvents.JournalWriteRejected, cause,
            $"The journal rejected event {sequenceNr}; this replica is temporarily out of service",
            ("sequenceNumber", sequenceNr));
        throw new InvariantViolationException(
            $"journal event {sequenceNr} was rejected, so no later event may be written");
    }

    protected override void PostStop()
    {
        _context.Folder.SilentSince = Now;
        _stopped.Cancel();
        _context.Owner.Progress.Stopped();
        _replica?.Stop();
        base.PostStop();
    }
}
