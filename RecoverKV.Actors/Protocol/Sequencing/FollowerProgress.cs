namespace RecoverKV.Actors.Protocol;

/// <summary>What a sequencer knows about one replica in one view. The replica of its own node has one too. Not
/// thread-safe.</summary>
/// <param name="member">The replica.</param>
/// <param name="isInSync">Whether it is in-sync in the view.</param>
/// <param name="now">When the sequencer learned of it.</param>
/// <param name="flow">What may be on its way to the replica's node.</param>
internal sealed class FollowerProgress(MemberId member, bool isInSync, TimeSpan now, Pace.FlowWindow flow)
{
    private const int MaxResendDoublings = 4;

    // R5: clock readings that have not been echoed yet. Without a majority none is, so their number is bounded.
    private const int MaxReadings = 256;
    private readonly Queue<(long Run, TimeSpan Clock, TimeSpan ReceivedAt, long Round)> _readings = new();

    // Process runs that were replaced by the current one during this view.
    private readonly HashSet<long> _earlierRuns = [];

    /// <summary>The replica.</summary>
    public MemberId Member { get; } = member;

    /// <summary>Whether it must acknowledge each write.</summary>
    public bool IsInSync { get; } = isInSync;

    /// <summary>It has every uid up to this one on disk.</summary>
    public Uid Contiguous { get; private set; }

    /// <summary>The highest uid on its disk.</summary>
    public Uid Highest { get; private set; }

    public Sequencing.SendWindow Window { get; } = new(flow);

    /// <summary>When it last acknowledged anything.</summary>
    public TimeSpan HeardAt { get; private set; } = now;

    /// <summary>Since when the sequencer has been waiting for <see cref="Contiguous"/> to advance.</summary>
    public TimeSpan ProgressAt { get; private set; } = now;

    /// <summary>When entries were last sent to it again.</summary>
    public TimeSpan ResentAt { get; private set; }

    /// <summary>How often that happened since its last progress, up to a small limit.</summary>
    public int Resends { get; private set; }

    /// <summary>The id of its current process run; 0 until it has acknowledged a heartbeat.</summary>
    public long Run { get; private set; }

    /// <summary>R8: whether that run has given up its read lease in order to shut down.</summary>
    public bool HasLeft { get; private set; }

    /// <summary>R6: whether it lacks entries and may not fetch them.</summary>
    public bool IsCutOff { get; private set; }

    /// <summary>The latest heartbeat round that it has acknowledged.</summary>
    public long Round { get; private set; }

    /// <summary>What it has no space in.</summary>
    public Lack Lacks { get; private set; }

    /// <summary>R12: the newest peer protocol version that it reads; 0 until it has reported one.</summary>
    public int Version { get; private set; }

    /// <inheritdoc cref="HeartbeatAck.LeadCost"/>
    public TimeSpan LeadCost { get; private set; }

    /// <inheritdoc cref="HeartbeatAck.SlowUplink"/>
    public long SlowUplink { get; private set; }

    /// <inheritdoc cref="HeartbeatAck.IsReceiving"/>
    public bool IsReceiving { get; private set; }

    /// <inheritdoc cref="HeartbeatAck.HasSlowSyncs"/>
    public bool HasSlowSyncs { get; private set; }

    /// <summary>R5: the clock reading that heartbeats echo to it, with the run that took it.</summary>
    public (long Run, TimeSpan Clock) Echo { get; private set; }

    /// <summary>R5: when the echoed reading arrived. Null if there is none.</summary>
    public TimeSpan? EchoedAt { get; private set; }

    public bool HasReadings => _readings.Count > 0;

    /// <inheritdoc cref="HeartbeatAck.MayRest"/>
    public bool MayRest { get; private set; }

    /// <summary>R8: since when it has lacked what a majority has, without any progress.</summary>
    public TimeSpan? BehindSince { get; set; }

    /// <summary>R8: the heartbeat round in which its connection last ended.</summary>
    public long? DisconnectedIn { get; set; }

    /// <summary>R8: why it should leave the in-sync set, for the log.</summary>
    public string? Fault { get; set; }

    public bool IsDisconnected => Round <= DisconnectedIn;

    /// <summary>The sequencer has not listened for this time, which therefore is no silence.</summary>
    public void Excuse(TimeSpan now, TimeSpan time) =>
        (HeardAt, ProgressAt) = (Times.Min(now, HeardAt + time), Times.Min(now, ProgressAt + time));

    /// <summary>It has acknowledged entries.</summary>
    public void Acknowledged(TimeSpan now, Uid contiguous, Uid highest)
    {
        HeardAt = now;
        if (contiguous > Contiguous) (ProgressAt, Resends, BehindSince) = (now, 0, null);
        Contiguous = Uid.Max(Contiguous, contiguous);
        Highest = Uid.Max(Highest, highest);
        Window.Acknowledged(now, Contiguous);
    }

    /// <summary>A batch after this uid is being sent. If it had everything, the wait for it begins now.</summary>
    public void SendingAfter(TimeSpan now, Uid last)
    {
        if (Contiguous >= last) ProgressAt = now;
    }

    /// <summary>Entries are being sent to it again.</summary>
    public void Resending(TimeSpan now) => (ResentAt, Resends) = (now, Math.Min(Resends + 1, MaxResendDoublings));

    /// <summary>Takes over what a heartbeat acknowledgement reports. Returns false, and changes nothing, if it comes
    /// from an earlier process run.</summary>
    /// <remarks>The runs of a member follow each other, and none acknowledges a round that began after its end. The
    /// current run is therefore the one that acknowledged the latest round. Any run may acknowledge a late copy of a
    /// heartbeat, so a run that has been replaced is never believed again.</remarks>
    public bool TryUpdate(HeartbeatAck ack)
    {
        if (ack.Run != Run)
        {
            if (ack.Round <= Round || _earlierRuns.Contains(ack.Run)) return false;
            if (Run != 0) _earlierRuns.Add(Run);
            (Run, HasLeft, Resends) = (ack.Run, false, 0);
        }

        SlowUplink = ack.SlowUplink;
        (IsReceiving, HasSlowSyncs) = (ack.IsReceiving, ack.HasSlowSyncs);
        Round = Math.Max(Round, ack.Round);
        (IsCutOff, LeadCost, Lacks, Version) = (ack.CutOff, ack.LeadCost, ack.Lacks, ack.Version);
        MayRest = ack.MayRest;
        return true;
    }

    /// <summary>R8: a run is shutting down, unless this is a late message. Returns <see cref="HasLeft"/>.</summary>
    public bool TryLeave(long run) => HasLeft |= Run == run || Run == 0;

    /// <summary>R5: a reading of its clock has arrived, after this round began.</summary>
    public void AddReading(TimeSpan now, long round, long run, TimeSpan clock)
    {
        // The oldest ones stay, because a round may take any time.
        if (_readings.Count < MaxReadings) _readings.Enqueue((run, clock, now, round));
    }

    /// <summary>R5: echoes the latest reading that arrived before this round began. Returns whether that is its first
    /// one, or the first after a gap.</summary>
    public bool EchoBefore(long round, TimeSpan gap)
    {
        var before = EchoedAt ?? Times.Never;
        while (_readings.TryPeek(out var reading) && reading.Round < round)
        {
            _readings.Dequeue();
            (Echo, EchoedAt) = ((reading.Run, reading.Clock), reading.ReceivedAt);
        }

        return EchoedAt - before > gap;
    }
}
