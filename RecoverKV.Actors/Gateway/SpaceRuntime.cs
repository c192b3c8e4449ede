using Akka.Configuration;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.Timers;

namespace RecoverKV.Actors.Gateway;

/// <summary>How the replica of a key space runs. The code that creates the space chooses it, and no actor asks which
/// space it serves.</summary>
/// <param name="Akka">Configures its actor system: remoting, the scheduler and the strand.</param>
/// <param name="Send">Carries its messages to peers. If null, it has the node's port, with Akka.Remote and the
/// pool.</param>
/// <param name="Campaigns">Bounds its campaigns; null if they never wait.</param>
/// <param name="Tick">The time between ticks while there is work.</param>
/// <param name="IsIdle">Whether its sequencer may tick less often.</param>
/// <param name="DiskShare">The disk space that it may use for this much memory. If null, it has <c>quota.disk</c>, and
/// keeps the node's reserve file.</param>
/// <param name="DiskChecks">The time between two checks of the disk.</param>
/// <param name="IsPlacedByPool">Whether the pool chooses its members, so that its clients manage no nodes.</param>
/// <param name="LogsClockPauses">Whether it reports a pause of the machine, which all replicas notice.</param>
internal sealed record SpaceRuntime(
    Func<NodeSettings, Config> Akka, Action<PeerEnvelope>? Send, CampaignPlaces? Campaigns, TimeSpan Tick,
    Func<Sequencer, bool> IsIdle, Func<long, long>? DiskShare, (TimeSpan Busy, TimeSpan Idle) DiskChecks,
    bool IsPlacedByPool, bool LogsClockPauses)
{
    /// <inheritdoc cref="ProtocolOptions.Liveness"/>
    public INodeLiveness? Liveness { get; init; }

    /// <summary>What arrives on the connections behind <see cref="Send"/>.</summary>
    public Network.FrameArrivals? Arrivals { get; init; }

    /// <summary>Where its recovery is added to that of other spaces; null if it logs each step.</summary>
    public RecoverySummary.Space? Recovery { get; init; }

    /// <summary>That of the default space, which never waits for the others.</summary>
    public static SpaceRuntime OfDefault { get; } = new(
        AkkaConfig.Of, Send: null, Campaigns: null, Ticker.Interval, IsIdle: sequencer => sequencer.IsSettled,
        DiskShare: null, DiskChecks: (TimeSpan.FromSeconds(0.25), TimeSpan.FromSeconds(2)),
        IsPlacedByPool: false, LogsClockPauses: true);

    /// <summary>That of an additional space, of which a node may have hundreds. A failed node gives them all work at
    /// once, so their ticks leave CPU time for the elections, and a missing member does not keep them awake. Each check
    /// of the disk takes a thread.</summary>
    public static SpaceRuntime OfAdditional(Action<PeerEnvelope> send, CampaignPlaces campaigns) => new(
        AkkaConfig.OfSpace, send, campaigns, TimeSpan.FromMilliseconds(50), IsIdle: sequencer => sequencer.IsQuiet,
        SpaceDisk.For, DiskChecks: (TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(30)),
        IsPlacedByPool: true, LogsClockPauses: false);
}
