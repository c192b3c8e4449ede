using RecoverKV.Actors.Logs;

namespace RecoverKV.Actors.Protocol;

/// <summary>
/// R11: handles a disk that has lost something that this replica acknowledged. The replica withdraws: it promises,
/// acknowledges and answers nothing. It starts over with an empty data directory only after a majority has shown a view
/// without it, because its directory may hold the only copy of some writes. Not thread-safe.
/// </summary>
/// <remarks>A directory that is lost completely needs none of this. The node then has a new incarnation, whose promises
/// and acknowledgements do not count until a view admits it.</remarks>
internal sealed class DataLossRecovery(
    ProtocolContext context, ServiceState service, IReplicaControl control, ReplicaLog log, ReadService reads,
    WatchService watches, Synchronization synchronization, GapRepair gaps)
{
    // The in-sync members that have confirmed the view that was last asked for.
    private readonly HashSet<NodeId> _confirmed = [];
    private (Epoch Epoch, TimeSpan At) _asked;

    // R15: the newest view that was shown. Its members may have been added since the accepted one.
    private View _shown = View.None;

    /// <summary>Begins withdrawn if the journal that was replayed is too short.</summary>
    /// <param name="loss">What the host knows to be lost; null if nothing.</param>
    /// <param name="lastEvent">The number of the last event in the journal.</param>
    public void Start(string? loss, long lastEvent)
    {
        if (lastEvent < log.Base.Fact)
            loss ??= $"the journal ends at event {lastEvent}, but the checkpoint covers events up to {log.Base.Fact}";
        // A key space opens only when each of its founders has a roster on disk.
        if (context.Options is { HostFindsPeers: true, IsJoining: true } && log.HasView
            && !DataMismatch.FitsJoiningNode(log.View))
            loss ??= "the journal has lost the view with which the key space opened";
        service.DataLoss = loss;
    }

    /// <summary>Withdraws from the protocol.</summary>
    /// <param name="reason">What is missing or wrong.</param>
    /// <param name="isWarning">Whether it is logged as a warning.</param>
    public void Withdraw(string reason, bool isWarning = false)
    {
        if (service.DataLoss is not null) return;
        service.DataLoss = $"{reason}; this node stays out of service until a majority confirms that it can continue "
            + "without this node's data";
        context.Log(isWarning ? LogEvents.DataDamaged : LogEvents.DataMissing, $"{context.Self}: {service.DataLoss}");
        control.StepDown();
        reads.EndLease();
        watches.EndAll();
        synchronization.End();
        gaps.ForgetFetches();
    }

    /// <summary>An in-sync member has everything on disk that its view commits. It withdraws if it does not.</summary>
    public void CheckCommitted(Uid committed)
    {
        if (log.IsInSync && committed > log.Contiguous)
            Withdraw($"the disk has uids only up to {log.Contiguous}, but uid {committed} is committed");
    }

    /// <summary>A peer says that this replica acknowledged more than it has. The message may be a late one, so the
    /// replica checks for itself.</summary>
    public void OnTailLost(TailLost message)
    {
        if (message.Member == context.Self && message.Epoch == log.Promised.Epoch && log.Contiguous < message.Vouched)
        {
            Withdraw(
                $"the disk has uids only up to {log.Contiguous}, but this node had acknowledged uid {message.Vouched}");
        }
    }

    /// <summary>Handles every peer message while the replica is withdrawn. Once a majority has accepted a view, nothing
    /// older can be committed, and the in-sync members of that view have everything that is.</summary>
    public void Receive(MemberId from, PeerMessage message)
    {
        if (message is Heartbeat or InstallView && message.Epoch < log.Promised.Epoch) return;
        switch (message)
        {
            case Canvass:
                context.Send(from.Node, new CanvassReply(message.Epoch, false, log.Promised.Epoch));
                break;
            case Heartbeat when message.Epoch > _asked.Epoch
                || context.Now - _asked.At >= context.Options.ResendInterval:
                if (message.Epoch > _asked.Epoch) _confirmed.Clear();
                _asked = (message.Epoch, context.Now);
                foreach (var node in context.Nodes.Union([from.Node, .. _shown.InSync]))
                    if (node != context.Self.Node) context.Send(node, new ViewWanted(message.Epoch));
                break;
            case InstallView { View: var view }
                when view.Epoch == _asked.Epoch && view.IsInSync(from) && !view.IsInSync(context.Self):
                if (view.Epoch > _shown.Epoch && view.Roster is { } roster)
                    context.Emit(new Effect.UseAddresses(roster));
                _shown = view;
                _confirmed.Add(from.Node);
                if (_confirmed.Count >= view.Majority) StartOver(service.DataLoss!);
                break;
        }
    }

    private void StartOver(string reason)
    {
        context.Log(LogEvents.StartingOver, $"{context.Self} is starting over from its peers: {reason}");
        control.Halt();
        context.Emit(new Effect.StartOver(reason));
    }
}
