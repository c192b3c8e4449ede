using System.Diagnostics;
using Akka.Actor;
using Akka.Event;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Network;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Storage;

namespace RecoverKV.Actors.Replica;

/// <summary>What the parts of a <see cref="ReplicaActor"/> share, from its start until it stops.</summary>
internal sealed record ReplicaContext(
    IActorContext Actor, NodeSettings Settings, DataFolder Folder, INodeOwner Owner, RequestRouter Router,
    CancellationToken Stopped)
{
    /// <summary>The machine's monotonic clock, which keeps running while the process is stopped.</summary>
    public static TimeSpan Now => Stopwatch.GetElapsedTime(0);

    public ILoggingAdapter Log { get; } = Actor.GetLogger();

    public NodeHost Host { get; } = NodeHost.Of(Actor.System);

    public ListenerContext? Network { get; } = ListenerContext.Of(Actor.System);

    /// <summary>It starts before the replay, because it deletes unfinished files whose space that may need.</summary>
    public IActorRef CheckpointWriter { get; } = Actor.ActorOf(
        Props.Create(() => new CheckpointWriter(Folder.Store, Folder.Checkpoints, SetupOf(Actor)))
            .WithDispatcher(AkkaConfig.StoreDispatcher),
        "store");

    /// <summary>The most bytes of the journal, and of the key history, that fit the disk quota.</summary>
    public long DiskShare { get; } = DiskQuota.ShareOf(Folder.Path, Settings.Quota.Disk);

    /// <summary>Null for a key space, because the catalogue decides when that is founded.</summary>
    public Founding? Founding => field ??= Network is null || Host.Runtime.IsPlacedByPool
        ? null
        : new Founding(Network, Folder.Superseded, TimeProvider.System);

    public ProtocolOptions NewOptions()
    {
        var run = Random.Shared.NextInt64(1, long.MaxValue);
        var options = Settings.ProtocolOptions(Folder.Member.Incarnation, run, (ulong)Random.Shared.NextInt64());
        return options with
        {
            LogBytesKept = Math.Min(options.LogBytesKept, DiskShare),
            HistoryBytes = Math.Min(options.HistoryBytes, DiskShare),
            LogBytesInMemory = Math.Min(options.LogBytesInMemory, DiskShare),
            WallClock = static () => uint.CreateSaturating(TimeProvider.System.GetUtcNow().ToUnixTimeSeconds()),
            Campaigns = Host.Runtime.Campaigns,
            Liveness = Host.Runtime.Liveness,
            IsDelivering = (Host.Runtime.Arrivals ?? Network?.Arrivals) is { } arrivals ? arrivals.IsDelivering : null,
            SlowUplink = SetupOf(Actor).SlowUplink,
            Cluster = Folder.Cluster,
            NewCluster = Founding?.NewCluster() ?? Guid.NewGuid(),
            ServesAlone = options.ServesAlone && Folder.Superseded is null,
            IsSuccessor = Folder.IsSuccessor,
        };
    }

    /// <summary>Ends the node, because it cannot continue.</summary>
    public void Fail(NodeFailedException failure)
    {
        Owner.Failed(failure);
        Actor.Stop(Actor.Self);
    }

    private static CheckpointSetup SetupOf(IActorContext actor) =>
        actor.System.Settings.Setup.Get<CheckpointSetup>().Value;
}
