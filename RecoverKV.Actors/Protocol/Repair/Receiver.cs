using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol.Repair;

/// <summary>R10: what the sender of a checkpoint knows about one receiver. Not thread-safe.</summary>
/// <param name="member">The receiver.</param>
/// <param name="checkpoint">The uid of the checkpoint that it copies.</param>
/// <param name="now">When it began.</param>
/// <param name="written">The bytes that the sender had applied until then.</param>
internal sealed class Receiver(MemberId member, Uid checkpoint, TimeSpan now, long written)
{
    private (TimeSpan At, long Taken, long Written) _period = (now, 0, written);
    private long _taken;
    private long? _reported;
    private StateCursor? _after;
    private bool _repeats;

    public MemberId Member => member;

    public Uid Checkpoint { get; } = checkpoint;

    /// <summary>It needs the entries above this uid.</summary>
    public Uid Has { get; set; } = checkpoint;

    /// <summary>Their size when it was last queried.</summary>
    public long Backlog { get; set; }

    public TimeSpan AskedAt { get; set; }

    public TimeSpan QueriedAt { get; set; } = now;

    public bool IsDisconnected { get; set; }

    /// <summary>When it last took something. This is in the future while it may be installing its copy.</summary>
    public TimeSpan ProgressAt { get; set; } = Times.Never;

    public bool MayBeInstalling { get; set; }

    /// <summary>The bytes per second that it took, and that clients wrote, in the last period.</summary>
    public (long Link, long Writes) Rates { get; set; }

    public SlowMember Figures => new(member.Node.Name, Rates.Link, Rates.Writes);

    public TimeSpan MeasuredAt => _period.At;

    /// <summary>Whether its link does not carry the writes.</summary>
    public bool IsTooSlow { get; set; }

    /// <summary>When it should try again; null unless this transfer was given up.</summary>
    public TimeSpan? RetryAt { get; set; }

    /// <summary>It has asked for the part after a cursor, or with null for the first one or for entries.</summary>
    public void Asked(StateCursor? after) => (_repeats, _after) = (after?.IsAt(_after) == true, after);

    /// <summary>It was sent bytes. Until its first report, they count as taken unless it repeats itself.</summary>
    public void Sent(TimeSpan at, long bytes)
    {
        if (_reported is null && !_repeats) Took(at, bytes);
    }

    /// <summary>It reports all that it has taken from any peer. A restart begins that count again.</summary>
    public void Reported(TimeSpan at, long total)
    {
        Took(at, total < _reported ? total : total - (_reported ?? total));
        _reported = total;
    }

    /// <summary>Ends a period, and computes the <see cref="Rates"/>.</summary>
    public void Measure(TimeSpan at, long nowWritten)
    {
        var seconds = Math.Max(0.001, (at - _period.At).TotalSeconds);
        Rates = ((long)((_taken - _period.Taken) / seconds), (long)((nowWritten - _period.Written) / seconds));
        _period = (at, _taken, nowWritten);
    }

    private void Took(TimeSpan at, long bytes)
    {
        _taken += bytes;
        if (bytes > 0) ProgressAt = Times.Max(ProgressAt, at);
    }
}
