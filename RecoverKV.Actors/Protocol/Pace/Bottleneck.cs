namespace RecoverKV.Actors.Protocol.Pace;

/// <summary>R8: notices that writes wait for the sequencer's own link: its disk keeps up, while batches queue up for
/// every majority. A <see cref="LeadSurvey"/> cannot tell, because its small probes overtake them. Not
/// thread-safe.</summary>
/// <param name="context">The sequencer's context.</param>
internal sealed class Bottleneck(ProtocolContext context)
{
    private readonly TimeSpan _window = context.Options.Window;

    // Grows while the link is the bottleneck, and shrinks otherwise.
    private TimeSpan _boundFor;
    private long _rate;

    /// <summary>The bytes per second that the link carries if it has been the bottleneck for a while; otherwise
    /// 0.</summary>
    public long Rate => _boundFor >= 2 * _window ? _rate : 0;

    /// <summary>Whether it has been for a moment, so that exchanging members would be of no use.</summary>
    public bool IsSuspected => _boundFor > TimeSpan.Zero;

    /// <summary>This time has passed since the last call.</summary>
    public void Tick(LedView view, TimeSpan elapsed)
    {
        var (rate, quick) = (1L, 0);
        foreach (var member in view.Followers.InSync)
        {
            if (IsQuick(member)) quick++;
            else rate += member.Window.RateAt(context.Now);
        }

        var isBound = view.Batches.BytesInFlight >= context.Options.MinWindowBytes / 2 && IsQuick(view.Followers.Own)
            && !view.Followers.Own.HasSlowSyncs && quick < view.View.Majority && !context.Timing.IsLate;
        elapsed = Times.Min(elapsed, context.Options.HeartbeatInterval);
        _boundFor = Times.Min(3 * _window, Times.Max(TimeSpan.Zero, _boundFor + (isBound ? elapsed : -elapsed)));
        // The replica learns it early, because the followers may depose a sequencer whose heartbeats are held up.
        if (isBound && _boundFor >= _window / 2 && rate != _rate)
            context.TellReplica(new SequencerOutput.LinkIsSlow(view.Epoch, _rate = rate));
    }

    // Batches also wait for a slow disk, which says nothing of the link.
    private bool IsQuick(FollowerProgress member) =>
        member.HasSlowSyncs || member.Window.QueueingAt(context.Now) <= context.Options.FetchTimeout / 8;
}
