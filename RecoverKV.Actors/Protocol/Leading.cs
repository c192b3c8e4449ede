using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol;

/// <summary>The sequencer's state, from the activation of its view on.</summary>
internal sealed class Leading
{
    public required View View { get; init; }
    public required TimeSpan ActiveAt { get; init; }

    /// <summary>R8: nothing commits before the last lease of a dropped member must have ended.</summary>
    public required TimeSpan OpensAt { get; init; }
    public required Uid NextUid { get; set; }
    public Dictionary<MemberId, Follower> Followers { get; } = [];
    public Queue<(Uid Last, long Bytes)> InFlight { get; } = new();
    public long FlightBytes { get; set; }
    public Queue<WriteRequest> Waiting { get; } = new();
    public long WaitingBytes { get; set; }
    public long Round { get; set; }
    public TimeSpan RoundAt { get; set; }
    public Dictionary<long, HeartbeatRound> Rounds { get; } = [];
    public TimeSpan QuorumAt { get; set; }

    /// <summary>R11: the data at the committed uids of the last rounds, and who has said what his is; and what most
    /// have, where somebody's differs.</summary>
    public Queue<ReplicaCore.Comparison> Comparisons { get; } = new();
    public DataMark Agreed { get; set; }
    public StateSlice? Compared { get; set; }

    /// <summary>Whose disks keep writes from being committed; null if nobody's.</summary>
    public string? Blocked { get; set; }
}

/// <summary>A round of heartbeats: who acknowledged it, and when it began.</summary>
internal sealed class HeartbeatRound(TimeSpan startedAt)
{
    public TimeSpan StartedAt { get; } = startedAt;
    public HashSet<MemberId> Acknowledged { get; } = [];
}
