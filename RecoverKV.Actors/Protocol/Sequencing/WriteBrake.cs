namespace RecoverKV.Actors.Protocol.Sequencing;

/// <summary>R10: spaces batches out to the lowest rate that the sender of a state transfer asks for. Not
/// thread-safe.</summary>
internal sealed class WriteBrake(ProtocolContext context)
{
    // Unused time counts up to this much, which covers late ticks. A batch has the bytes of this time.
    private static readonly TimeSpan Burst = TimeSpan.FromMilliseconds(100);

    // Writes never stop, however large they are.
    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(1);

    private long _rate;
    private TimeSpan _nextAt = Times.Never;

    public bool IsOn => _rate > 0;

    /// <summary>Whether the clients' next batch has to wait.</summary>
    public bool Holds => IsOn && context.Now < _nextAt;

    /// <summary>The size of the next batch, unless its first request is larger.</summary>
    public long BatchBytes => !IsOn ? long.MaxValue : Holds ? 0 : (long)(_rate * Burst.TotalSeconds);

    /// <summary>Takes the rates of the replicas that are not silent.</summary>
    public void Adjust(FollowerSet followers, TimeSpan silenceLimit)
    {
        _rate = 0;
        foreach (var follower in followers.All)
        {
            if (follower.WriteRate > 0 && context.Now - follower.HeardAt <= silenceLimit)
                _rate = IsOn ? Math.Min(_rate, follower.WriteRate) : follower.WriteRate;
        }
    }

    /// <summary>A batch has been sent. One that passed while the brake held was the node's own, and is free.</summary>
    public void Sent(long bytes)
    {
        if (!IsOn || Holds) return;
        var pause = Times.Min(TimeSpan.FromSeconds((double)bytes / _rate), MaxPause);
        _nextAt = Times.Max(_nextAt, context.Now - Burst) + pause;
    }
}
