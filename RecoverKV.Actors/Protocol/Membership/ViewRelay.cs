namespace RecoverKV.Actors.Protocol;

/// <summary>R15: spreads a view without its sequencer. A replica that hears no sequencer asks the nodes that it knows,
/// and those with a newer view that has a roster send it. This is how a node learns that it was removed, or that the
/// sequencer has another address. A relayed view is no different from a late message of its sequencer. Not
/// thread-safe.</summary>
internal sealed class ViewRelay(ProtocolContext context, ReplicaLog log, ElectionTimer timer, Leadership leadership)
{
    private TimeSpan _askedAt = Times.Never;

    /// <summary>Time has passed.</summary>
    public void Tick()
    {
        // Without addresses, the membership cannot have changed.
        if (context.Options.Addresses.Count == 0 || log.IsRemoved || leadership.HasSequencer) return;
        var pause = log.LeaseTime + context.Timing.Grace;
        if (context.Now - timer.LastHeartbeat < log.LeaseTime + pause || context.Now - _askedAt < pause) return;
        _askedAt = context.Now;
        context.SendToOthers(new ViewWanted(log.View.Epoch));
    }

    /// <summary>Sends the accepted view to a replica that has an older one.</summary>
    public void OnViewWanted(MemberId from, ViewWanted message)
    {
        if (log.View.Roster is not null && message.Epoch < log.View.Epoch && log.IsViewDurable)
            context.Send(from.Node, new InstallView(log.View));
    }
}
