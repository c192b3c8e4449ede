namespace RecoverKV.Actors.Protocol;

/// <summary>What a sequencer knows of another replica, or of its own.</summary>
internal sealed class Follower(MemberId member)
{
    public MemberId Member { get; } = member;
    public Uid Contiguous { get; set; }
    public Uid Highest { get; set; }
    public TimeSpan HeardAt { get; set; }
    public TimeSpan ProgressAt { get; set; }
    public TimeSpan ResentAt { get; set; }

    // How often in a row, without progress.
    public int Resent { get; set; }

    // R5: clock readings that are not echoed yet; the last echo; and until when a lease from it may last here.
    public Queue<(long Run, TimeSpan Clock, TimeSpan ReceivedAt)> Readings { get; } = new();
    public long EchoRun { get; set; }
    public TimeSpan EchoClock { get; set; }
    public TimeSpan? GrantedAt { get; set; }
    public long Run { get; set; }

    // Runs that the present one followed in this tenure.
    public HashSet<long> EarlierRuns { get; } = [];

    // The latest round that it acknowledged.
    public long Round { get; set; }
    public bool Left { get; set; }
    public bool CutOff { get; set; }

    // R8: how it keeps pace with a majority, its wait that is not over, and what it says of its own ticks, in
    // percent.
    public Lateness Lateness { get; } = new();
    public TimeSpan Waits { get; set; }
    public Uid MeasuredAt { get; set; }
    public int TicksLate { get; set; }

    // What it has no room in.
    public Lack Lacks { get; set; }

    // R12: the newest messages that it reads; 0 while it has not said so.
    public int Version { get; set; }
}
