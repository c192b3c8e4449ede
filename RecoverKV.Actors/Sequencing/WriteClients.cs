using Akka.Actor;
using RecoverKV.Actors.Access;
using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Replica;
using RecoverKV.Actors.Requests;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Sequencing;

/// <summary>A sequencer's side of its clients: passes their writes to it, and sends its responses.</summary>
internal sealed class WriteClients(
    Sequencer sequencer, int maxMessageBytes, AuditLog audit, IActorRef gateway, ClusterView view)
{
    private readonly Callers _callers = new(maxMessageBytes, audit);
    private readonly HeldRefusals _refusals = new(audit);
    private Func<ClusterView>? _currentView;
    private bool _hasBacklog;

    /// <summary>The view for redirects. The replica sends a new one with each change of role.</summary>
    public ClusterView View { get; set; } = view;

    /// <inheritdoc cref="Sequencer.Admit"/>
    public bool Admit(TimeSpan now, IActorRef sender, WriteBatch writes, string? appliedBy = null)
    {
        // The comparison spares nearly every write the search for its rule.
        if (writes.Cluster != View.Cluster && writes.IsForOtherCluster(View.Cluster))
        {
            sender.Tell(writes.Refusal(RequestRefusal.OtherCluster, View), gateway);
            return false;
        }

        var caller = _callers.Of(sender, now, appliedBy);
        _refusals.Submitted(caller.Share.Principal, writes.Requests);
        return sequencer.Admit(now, caller, writes.Requests);
    }

    /// <summary>The same for the writes of all users of a node's fronts, which then share a batch.</summary>
    public bool Admit(TimeSpan now, IActorRef sender, ForwardedWrites writes)
    {
        var isQueued = false;
        foreach (var (principal, batch) in writes.Batches.Items())
            isQueued |= Admit(now, new ForwardedSender(sender, principal), (WriteBatch)batch, writes.AppliedBy);
        return isQueued;
    }

    /// <summary>Keeps a response until <see cref="SendResponses"/>. It is a result if the write was applied.</summary>
    public void Answer(TimeSpan now, Effect.AnswerWrite write, bool isResult)
    {
        var (caller, answer) = write;
        // A node that has forwarded a write gets the same result sooner from its own replica.
        if (isResult && ForwardedWrites.IsSameEverywhere(answer)
            && Callers.AppliedBy(caller) is { } node && sequencer.IsFollowedBy(new NodeId(node)))
            return;
        if (write.Denied is { } request
            && _refusals.TryHold(now, caller.Share.Principal, Callers.OriginOf(caller), request, answer.Text))
            _callers.AnswerWithoutAudit(caller, answer);
        else _callers.Answer(caller, answer);
    }

    /// <summary>Also asks the gateway to hold writes back while a full batch of them is waiting.</summary>
    public void SendResponses()
    {
        _callers.Flush(_currentView ??= () => View, gateway);
        if (_hasBacklog != sequencer.HasBacklog) gateway.Tell(new GatewayActor.Backlog(_hasBacklog = !_hasBacklog));
    }

    public void Tick(TimeSpan now)
    {
        _callers.Tick(now);
        _refusals.Tick(now);
    }

    public void Stop() => _refusals.Tick(TimeSpan.MaxValue);
}
