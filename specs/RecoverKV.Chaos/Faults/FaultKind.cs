namespace RecoverKV.Chaos.Faults;

/// <summary>What the nemesis does.</summary>
internal enum FaultKind
{
    KillOne,
    KillSome,
    KillAll,
    Pause,
    PauseAll,
    CleanStop,
    Isolate,
    Halves,
    OneWay,
    OneLink,
    FromClients,
    Throttle,
    FullDisk,
    JournalTail,
    JournalNoise,
    WipedFolder,
    ClockJump,
    SlowMember,
    LongSilence,
    FullDisks,
    LogLost,
    LogLostAlone,
    ThinLink,
    ForeignFolder,
    SlowDisk,
    Distance,
    PacketLoss,
    ShortPauses,
    AddNode,
    AddObserver,
    RemoveNode,
    ReplaceNode,
    MoveSequencer,
    FailingSync,
    SlowDisks,
    Starvation,
    SlowInput,
    StoppedClocks,
}

internal static class FaultKinds
{
    /// <summary>For people.</summary>
    public static string Describe(this FaultKind kind) => kind switch
    {
        FaultKind.KillOne => "kill -9 of one node",
        FaultKind.KillSome => "kill -9 of several nodes",
        FaultKind.KillAll => "kill -9 of all nodes",
        FaultKind.Pause => "SIGSTOP of one node for up to 3 lease times",
        FaultKind.PauseAll => "SIGSTOP of several nodes for up to 3 lease times",
        FaultKind.StoppedClocks => "one node paused with all its clocks for up to 3 lease times",
        FaultKind.CleanStop => "graceful stop of one node",
        FaultKind.Isolate => "one node partitioned from its peers",
        FaultKind.Halves => "partition into two groups",
        FaultKind.OneWay => "one-way partition",
        FaultKind.OneLink => "one link down",
        FaultKind.FromClients => "one node partitioned from peers and clients",
        FaultKind.Throttle => "one node's output limited to 1 Mbit/s",
        FaultKind.SlowInput => "one node's input limited to 1 Mbit/s",
        FaultKind.FullDisk => "one disk full",
        FaultKind.JournalTail => "journal tail truncated",
        FaultKind.JournalNoise => "journal corrupted",
        FaultKind.WipedFolder => "data directory wiped",
        FaultKind.ClockJump => "wall clock jumps by up to a day",
        FaultKind.SlowMember => "one node runs 20% of the time for 10 s",
        FaultKind.LongSilence => "SIGSTOP of one node for 5 minutes",
        FaultKind.FullDisks => "all disks full",
        FaultKind.LogLost => "write-ahead log deleted after kill -9",
        FaultKind.LogLostAlone => "the same, and only nodes without the lost writes restart",
        FaultKind.ThinLink => "all links limited to 50 Mbit/s, 1 MiB values",
        FaultKind.ForeignFolder => "data directory of another cluster",
        FaultKind.SlowDisk => "fsync takes 0.5 s on one node for 10 s",
        FaultKind.SlowDisks => "fsync takes 1.2 s on all nodes for 10 s",
        FaultKind.Starvation => "all nodes are short of CPU time for 10 s",
        FaultKind.FailingSync => "fsync fails on one node",
        FaultKind.Distance => "one node is 80 ms away for 15 s",
        FaultKind.PacketLoss => "one node's links lose 20% of the packets for 15 s",
        FaultKind.ShortPauses => "one node pauses 0.7 s in every 3 s for 15 s",
        FaultKind.AddNode => "a node is added",
        FaultKind.AddObserver => "an observer is added, serves for 10 s and is promoted",
        FaultKind.RemoveNode => "a member is removed",
        FaultKind.ReplaceNode => "a member is replaced",
        FaultKind.MoveSequencer => "the sequencer is moved",
        _ => kind.ToString(),
    };

    /// <summary>Whether it is an operator's change of the cluster.</summary>
    public static bool IsChange(this FaultKind kind) =>
        kind is FaultKind.AddNode or FaultKind.AddObserver or FaultKind.RemoveNode or FaultKind.ReplaceNode
            or FaultKind.MoveSequencer;

    /// <summary>Whether it may strike during such a change. A node with a full or failing disk may exit, and nobody
    /// would restart it.</summary>
    public static bool Disturbs(this FaultKind kind) =>
        kind.Combines() && kind is not (FaultKind.FullDisk or FaultKind.FullDisks or FaultKind.FailingSync);

    /// <summary>Takes data from a node: one at a time, and only while all others are well, as the promises go no
    /// further.</summary>
    public static bool LosesData(this FaultKind kind) =>
        kind is FaultKind.JournalTail or FaultKind.JournalNoise or FaultKind.WipedFolder or FaultKind.LogLost
            or FaultKind.LogLostAlone;

    /// <summary>Whether another fault may come at the same time.</summary>
    public static bool Combines(this FaultKind kind) => !kind.LosesData() && !kind.IsChange()
        && kind is not (FaultKind.LongSilence or FaultKind.ThinLink or FaultKind.ForeignFolder);
}
