using RecoverKV.Actors.Protocol.Elections;
using RecoverKV.Actors.Protocol.Forwards;
using RecoverKV.Actors.Protocol.Membership;
using RecoverKV.Actors.Protocol.Pace;
using RecoverKV.Actors.Protocol.Reads;
using RecoverKV.Actors.Protocol.Repair;
using RecoverKV.Actors.Protocol.Replication;
using RecoverKV.Actors.State;

namespace RecoverKV.Actors.Protocol;

/// <summary>
/// Creates the parts of a replica. Each part owns its fields, and its constructor lists every other part that it may
/// call. A part is given only parts that were created before it; the exceptions are the three calls of
/// <see cref="IReplicaControl"/>.
/// </summary>
internal sealed class ReplicaParts : IReplicaControl
{
    /// <param name="context">The replica's context.</param>
    /// <param name="from">The log as of the checkpoint that the replica starts from.</param>
    /// <param name="machine">The state machine, with the state of that checkpoint.</param>
    public ReplicaParts(ProtocolContext context, LogBase from, IStateMachine machine)
    {
        // Durable state, and what is measured locally.
        Journal = new Journal(context, from.ReplayFrom - 1);
        Log = new ReplicaLog(context, Journal, machine, from);
        Quota = new Quota(context, machine);
        Checkpoints = new Checkpoints(context, Service, Journal, Log, machine, Quota);
        Identity = new PeerIdentity(context, Service, Log);
        SecondCluster = new SecondCluster(context, Service, this, Log, machine, Identity);
        Survey = new LeadSurvey(context, Journal, Log);
        Delay = new QuorumDelay(context, Journal, Log);
        Uplink = new SlowUplink(context, Log);
        var timer = ElectionTimer = new ElectionTimer(context, Log, Delay, Uplink);
        Overload = new Overload(context, Log, timer);
        Rest = new Rest(context, Log, machine, timer, Overload);
        Disconnections = new Disconnections(context, Log);
        Disk = new SlowDisk(context, Journal);
        Isolation = new Isolation(context, Log);
        Diagnostics = new Diagnostics(context, Log, timer, Delay);

        // Serving clients, and applying what is committed.
        var blocked = new BlockedReads(context.Options);
        var integrity = new IntegrityCheck(machine);
        Lease = new ReadLease(context, Service, Log, machine, Rest);
        ReadIndex = new ReadIndex(context, Log, Lease);
        Notes = new LeaseNotes(context, Log);
        Indexes = new ReadIndexService(context, Log, Lease, ReadIndex);
        Watches = new WatchService(context, Log, machine, Lease, ReadIndex, blocked);
        Reads = new ReadService(context, Log, machine, Lease, ReadIndex, Isolation, blocked, Watches);
        Leadership = new Leadership(context, Service, Log, machine, Quota, Identity, Lease, ReadIndex);
        ClientLeases = new LeaseService(context, Log, machine, Lease, ReadIndex, Leadership);
        Upkeep = new Upkeep(context, Service, Log, machine, Quota, Leadership, ClientLeases);
        Forwarding = new Forwarding(context, Log, machine);
        Applier = new Applier(context, Log, machine, Lease, Reads, ClientLeases, integrity, Leadership, Forwarding);

        // Repair.
        var fetches = new FetchTracker(context);
        Acknowledger = new Acknowledger(context, Journal, Log, Leadership, Forwarding);
        Synchronization = new Synchronization(context, Journal, Log);
        var receivers = new Receivers(context, Log, Checkpoints, Quota);
        Source = new RepairSource(context, Log, receivers, fetches);
        Transfer = new StateTransfer(context, Service, this, Journal, Log, Isolation, fetches);
        Gaps = new GapRepair(context, Journal, Log, Synchronization, Isolation, fetches, Transfer, Acknowledger);
        Recovery = new DataLossRecovery(context, Service, this, Log, Reads, Watches, Synchronization, Gaps);

        // Roles.
        Voter = new Voter(
            context, Service, this, Journal, Log, timer, Diagnostics, Reads, Leadership, Applier, Synchronization,
            Gaps, Rest, Notes, Identity);
        Election = new Election(
            context, Service, Log, timer, Diagnostics, Leadership, Voter, Delay, Lease, Notes, Rest, Disconnections);
        Departure = new Departure(context, Service, Log, Reads, Leadership, Forwarding, Election, Lease);
        Membership = new MembershipService(context, Service, Log, Lease, Leadership, Election);
        Relay = new ViewRelay(context, Log, timer, Leadership);
        Follower = new Follower(
            context, Service, Journal, Log, Quota, Survey, timer, Isolation, Lease, integrity, Leadership, Applier,
            Acknowledger, Gaps, Recovery, Election, Rest, Notes, Uplink);
    }

    public ServiceState Service { get; } = new();
    public Journal Journal { get; }
    public ReplicaLog Log { get; }
    public Quota Quota { get; }
    public Checkpoints Checkpoints { get; }
    public PeerIdentity Identity { get; }
    public SecondCluster SecondCluster { get; }
    public LeadSurvey Survey { get; }
    public ElectionTimer ElectionTimer { get; }
    public QuorumDelay Delay { get; }
    public SlowUplink Uplink { get; }
    public Overload Overload { get; }
    public Rest Rest { get; }
    public SlowDisk Disk { get; }
    public Disconnections Disconnections { get; }
    public LeaseNotes Notes { get; }
    public ReadIndexService Indexes { get; }
    public Isolation Isolation { get; }
    public Diagnostics Diagnostics { get; }
    public ReadLease Lease { get; }
    public ReadIndex ReadIndex { get; }

    public WatchService Watches { get; }
    public ReadService Reads { get; }
    public Leadership Leadership { get; }
    public LeaseService ClientLeases { get; }
    public Upkeep Upkeep { get; }
    public Forwarding Forwarding { get; }
    public Applier Applier { get; }
    public Acknowledger Acknowledger { get; }
    public Synchronization Synchronization { get; }
    public RepairSource Source { get; }
    public StateTransfer Transfer { get; }
    public GapRepair Gaps { get; }
    public DataLossRecovery Recovery { get; }
    public Voter Voter { get; }
    public Election Election { get; }
    public Departure Departure { get; }
    public MembershipService Membership { get; }

    public ViewRelay Relay { get; }

    public Follower Follower { get; }

    void IReplicaControl.StepDown() => Election.StepDown();

    void IReplicaControl.Withdraw(string reason) => Recovery.Withdraw(reason);

    void IReplicaControl.Halt()
    {
        Service.IsHalted = true;
        Election.StepDown();
        Reads.EndLease();
    }
}
