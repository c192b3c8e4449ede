using static Microsoft.Extensions.Logging.LogLevel;

namespace RecoverKV.Actors.Logs;

/// <summary>
/// The catalogue of the events that a node logs. docs/reference/logs.md explains each one. Operators filter and alert
/// on ids and names, so a released event keeps both, and the id of a removed event is not used again.
/// </summary>
internal static class LogEvents
{
    // Process
    public static readonly LogEventType NodeFailed = new(1000, nameof(NodeFailed), Error);
    public static readonly LogEventType SettingWarning = new(1001, nameof(SettingWarning), Warning);
    public static readonly LogEventType EndpointUnavailable = new(1002, nameof(EndpointUnavailable), Warning);
    public static readonly LogEventType RestartRequired = new(1003, nameof(RestartRequired), Warning);
    public static readonly LogEventType NodeRestarting = new(1004, nameof(NodeRestarting), Warning);
    public static readonly LogEventType EventsDropped = new(1005, nameof(EventsDropped), Warning);
    public static readonly LogEventType ScheduledTaskFailed = new(1006, nameof(ScheduledTaskFailed), Error);
    public static readonly LogEventType NodeListening = new(1007, nameof(NodeListening), Information);

    // Replication
    public static readonly LogEventType ReplicaStarted = new(2000, nameof(ReplicaStarted), Information);
    public static readonly LogEventType ViewAccepted = new(2001, nameof(ViewAccepted), Information);
    public static readonly LogEventType SequencerElected = new(2002, nameof(SequencerElected), Information);
    public static readonly LogEventType SequencerSteppingDown = new(2003, nameof(SequencerSteppingDown), Information);
    public static readonly LogEventType SequencerFailed = new(2004, nameof(SequencerFailed), Warning);
    public static readonly LogEventType CampaignAbandoned = new(2005, nameof(CampaignAbandoned), Information);
    public static readonly LogEventType SlowFollowerDropped = new(2006, nameof(SlowFollowerDropped), Information);
    public static readonly LogEventType SlowSequencerHandover = new(2007, nameof(SlowSequencerHandover), Information);
    public static readonly LogEventType ClusterMismatch = new(2008, nameof(ClusterMismatch), Warning);
    public static readonly LogEventType PeerMismatch = new(2009, nameof(PeerMismatch), Warning);
    public static readonly LogEventType MalformedPeerMessage = new(2010, nameof(MalformedPeerMessage), Information);
    public static readonly LogEventType ClusterLimitsAdopted = new(2011, nameof(ClusterLimitsAdopted), Information);
    public static readonly LogEventType PartitionInEffect = new(2012, nameof(PartitionInEffect), Warning);
    public static readonly LogEventType WritesWaiting = new(2013, nameof(WritesWaiting), Warning);
    public static readonly LogEventType ClockPaused = new(2014, nameof(ClockPaused), Warning);
    public static readonly LogEventType FollowerDropped = new(2015, nameof(FollowerDropped), Information);
    public static readonly LogEventType SequencerDisconnected = new(2016, nameof(SequencerDisconnected), Information);
    public static readonly LogEventType DisconnectionsIgnored = new(2017, nameof(DisconnectionsIgnored), Information);

    // Membership and the pool
    public static readonly LogEventType MembershipChanged = new(2100, nameof(MembershipChanged), Information);
    public static readonly LogEventType NodeRemoved = new(2101, nameof(NodeRemoved), Warning);
    public static readonly LogEventType JoinDelayed = new(2200, nameof(JoinDelayed), Warning);
    public static readonly LogEventType JoinAccepted = new(2201, nameof(JoinAccepted), Information);
    public static readonly LogEventType DiscoveryFailed = new(2202, nameof(DiscoveryFailed), Warning);
    public static readonly LogEventType ReservationDelayed = new(2203, nameof(ReservationDelayed), Warning);
    public static readonly LogEventType PoolJoined = new(2210, nameof(PoolJoined), Information);
    public static readonly LogEventType PoolMemberDowned = new(2211, nameof(PoolMemberDowned), Information);
    public static readonly LogEventType PoolFailed = new(2212, nameof(PoolFailed), Warning);
    public static readonly LogEventType ReplacementStarted = new(2220, nameof(ReplacementStarted), Warning);
    public static readonly LogEventType ReplacementCancelled = new(2221, nameof(ReplacementCancelled), Warning);
    public static readonly LogEventType ReplacementDelayed = new(2222, nameof(ReplacementDelayed), Warning);

    // Audit. Only the native API logs the client's address for a refused read or write. A write that is refused for
    // requesting the previous value is logged two seconds late, and not at all if the client has repeated it without
    // that request, as RecoverKV's clients do.
    public static readonly LogEventType AccessDenied = new(2300, nameof(AccessDenied), Warning);
    public static readonly LogEventType LoginFailed = new(2301, nameof(LoginFailed), Warning);
    public static readonly LogEventType AdministrativeAction = new(2302, nameof(AdministrativeAction), Warning);
    public static readonly LogEventType RootReset = new(2310, nameof(RootReset), Warning);
    public static readonly LogEventType RootResetDelayed = new(2311, nameof(RootResetDelayed), Warning);
    public static readonly LogEventType RootResetFailed = new(2312, nameof(RootResetFailed), Error);

    // Key spaces
    public static readonly LogEventType SpaceChanged = new(2400, nameof(SpaceChanged), Information);
    public static readonly LogEventType SpaceFailed = new(2401, nameof(SpaceFailed), Error);
    public static readonly LogEventType SpaceDataDeleted = new(2402, nameof(SpaceDataDeleted), Information);
    public static readonly LogEventType CatalogueFailed = new(2403, nameof(CatalogueFailed), Warning);
    public static readonly LogEventType CatalogueQuarantined = new(2404, nameof(CatalogueQuarantined), Warning);
    public static readonly LogEventType NodeNearlyFull = new(2405, nameof(NodeNearlyFull), Warning);
    public static readonly LogEventType NodeHasCapacity = new(2406, nameof(NodeHasCapacity), Warning);
    public static readonly LogEventType KeptDataEvicted = new(2407, nameof(KeptDataEvicted), Warning);
    public static readonly LogEventType SpaceWarning = new(2408, nameof(SpaceWarning), Warning);
    public static readonly LogEventType ReplicaLacksMemory = new(2420, nameof(ReplicaLacksMemory), Warning);

    // Repair
    public static readonly LogEventType StateTransferStarted = new(3000, nameof(StateTransferStarted), Information);
    public static readonly LogEventType StateTransferAbandoned = new(3001, nameof(StateTransferAbandoned), Information);
    public static readonly LogEventType StateTransferFailed = new(3002, nameof(StateTransferFailed), Warning);
    public static readonly LogEventType StateInstallFailed = new(3003, nameof(StateInstallFailed), Warning);
    public static readonly LogEventType DataMissing = new(3004, nameof(DataMissing), Information);
    public static readonly LogEventType DataDamaged = new(3005, nameof(DataDamaged), Warning);
    public static readonly LogEventType StartingOver = new(3006, nameof(StartingOver), Information);
    public static readonly LogEventType CommittedWritesMissing = new(3007, nameof(CommittedWritesMissing), Information);
    public static readonly LogEventType HistoriesDiffer = new(3008, nameof(HistoriesDiffer), Information);
    public static readonly LogEventType DigestsDiffer = new(3009, nameof(DigestsDiffer), Warning);
    public static readonly LogEventType StateTransferRestarted = new(3010, nameof(StateTransferRestarted), Warning);
    public static readonly LogEventType StateTransferGivenUp = new(3012, nameof(StateTransferGivenUp), Warning);
    public static readonly LogEventType HistoryCopied = new(3013, nameof(HistoryCopied), Information);

    // Recovery. The default level shows these too, but only the sum of the additional key spaces. INFO shows every step
    // of every space.
    public static readonly LogEventType JournalReplayed = new(3100, nameof(JournalReplayed), Information);
    public static readonly LogEventType GapFilled = new(3101, nameof(GapFilled), Information);
    public static readonly LogEventType ReplicaInSync = new(3102, nameof(ReplicaInSync), Information);
    public static readonly LogEventType SpacesRecovered = new(3103, nameof(SpacesRecovered), Information);

    // Storage
    public static readonly LogEventType DataDirectoryUnavailable = new(4000, nameof(DataDirectoryUnavailable), Warning);
    public static readonly LogEventType DataDirectoryQuarantined = new(4001, nameof(DataDirectoryQuarantined), Warning);
    public static readonly LogEventType DiskFull = new(4002, nameof(DiskFull), Warning);
    public static readonly LogEventType DiskSpaceAvailable = new(4003, nameof(DiskSpaceAvailable), Warning);
    public static readonly LogEventType DiskSpaceUnknown = new(4004, nameof(DiskSpaceUnknown), Warning);
    public static readonly LogEventType DiskReadFailed = new(4005, nameof(DiskReadFailed), Warning);
    public static readonly LogEventType ClusterIdWriteFailed = new(4006, nameof(ClusterIdWriteFailed), Warning);
    public static readonly LogEventType DiskScanFailed = new(4007, nameof(DiskScanFailed), Warning);
    public static readonly LogEventType IdentityDamaged = new(4008, nameof(IdentityDamaged), Warning);
    public static readonly LogEventType HistoryShortened = new(4009, nameof(HistoryShortened), Warning);
    public static readonly LogEventType JournalWriteDelayed = new(4100, nameof(JournalWriteDelayed), Warning);
    public static readonly LogEventType JournalWriteResumed = new(4101, nameof(JournalWriteResumed), Warning);
    public static readonly LogEventType JournalWriteFailed = new(4102, nameof(JournalWriteFailed), Error);
    public static readonly LogEventType JournalWriteRejected = new(4103, nameof(JournalWriteRejected), Error);
    public static readonly LogEventType JournalReadDelayed = new(4104, nameof(JournalReadDelayed), Warning);
    public static readonly LogEventType JournalTruncationFailed = new(4105, nameof(JournalTruncationFailed), Warning);
    public static readonly LogEventType WalCopyFailed = new(4106, nameof(WalCopyFailed), Warning);
    public static readonly LogEventType DiskSlow = new(4107, nameof(DiskSlow), Warning);
    public static readonly LogEventType DiskRecovered = new(4108, nameof(DiskRecovered), Warning);
    public static readonly LogEventType JournalDamaged = new(4109, nameof(JournalDamaged), Warning);
    public static readonly LogEventType JournalRewritten = new(4110, nameof(JournalRewritten), Warning);
    public static readonly LogEventType JournalRewriteFailed = new(4111, nameof(JournalRewriteFailed), Warning);
    public static readonly LogEventType CheckpointWritten = new(4200, nameof(CheckpointWritten), Information);
    public static readonly LogEventType CheckpointLoaded = new(4201, nameof(CheckpointLoaded), Information);
    public static readonly LogEventType CheckpointFailed = new(4202, nameof(CheckpointFailed), Warning);
    public static readonly LogEventType CheckpointDamaged = new(4204, nameof(CheckpointDamaged), Warning);
    public static readonly LogEventType CheckpointUnusable = new(4205, nameof(CheckpointUnusable), Warning);
    public static readonly LogEventType BackupReadFailed = new(4206, nameof(BackupReadFailed), Warning);

    // The archive
    public static readonly LogEventType ArchiveFailed = new(4300, nameof(ArchiveFailed), Warning);
    public static readonly LogEventType ArchiveResumed = new(4301, nameof(ArchiveResumed), Warning);
    public static readonly LogEventType ArchiveHole = new(4302, nameof(ArchiveHole), Warning);
    public static readonly LogEventType ArchiveSnapshot = new(4303, nameof(ArchiveSnapshot), Information);
    public static readonly LogEventType ArchivePruned = new(4304, nameof(ArchivePruned), Information);

    // Connections
    public static readonly LogEventType PeerUnreachable = new(5000, nameof(PeerUnreachable), Warning);
    public static readonly LogEventType PeerReachable = new(5001, nameof(PeerReachable), Warning);
    public static readonly LogEventType PeerRejected = new(5002, nameof(PeerRejected), Warning);
    public static readonly LogEventType PeerMessageDropped = new(5003, nameof(PeerMessageDropped), Warning);
    public static readonly LogEventType ConnectionRejected = new(5004, nameof(ConnectionRejected), Warning);
    public static readonly LogEventType ClientDisconnected = new(5005, nameof(ClientDisconnected), Warning);
    public static readonly LogEventType TooManyConnections = new(5006, nameof(TooManyConnections), Warning);
    public static readonly LogEventType AcceptFailed = new(5007, nameof(AcceptFailed), Warning);
    public static readonly LogEventType ClientMessageDropped = new(5008, nameof(ClientMessageDropped), Warning);
    public static readonly LogEventType EndpointError = new(5009, nameof(EndpointError), Warning);
    public static readonly LogEventType CertificatesReloaded = new(5100, nameof(CertificatesReloaded), Warning);
    public static readonly LogEventType CertificateReloadFailed = new(5101, nameof(CertificateReloadFailed), Warning);
    public static readonly LogEventType CertificateExpiring = new(5102, nameof(CertificateExpiring), Warning);

    // Akka.NET. Each of its events brings its own level.
    public static readonly LogEventType Akka = new(9000, nameof(Akka), None);
}
