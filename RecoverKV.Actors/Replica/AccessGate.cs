using Akka.Actor;
using RecoverKV.Actors.Access;
using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Requests;
using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Replica;

/// <summary>
/// R16: checks the requests that the replica's host serves without the state machine, and answers those about users
/// and roles. Like a read, such a request first waits for a change of the users that may be committed elsewhere. Used
/// by one actor.
/// </summary>
/// <param name="core">The replica.</param>
/// <param name="access">The node's users and audit log.</param>
/// <param name="context">The replica's actor.</param>
/// <param name="view">The replica's view, for redirects.</param>
internal sealed class AccessGate(ReplicaCore core, NodeAccess access, IActorContext context, Func<ClusterView> view)
{
    private const int MaxWaiting = 1024;

    private readonly LinkedList<(Deferred Call, IActorRef Sender)> _waiting = [];
    private (Epoch Epoch, long Round) _heartbeat;

    /// <summary>A request that has waited, and what it waits for.</summary>
    public sealed record Deferred(IClientMessage Request, ReadPoint WaitsFor);

    /// <summary>Returns whether the host may serve the request of the current sender now. Otherwise the request has
    /// been answered here, or comes again as a <see cref="Deferred"/>.</summary>
    public bool Admits(TimeSpan now, IClientMessage request, ReadPoint? waitsFor)
    {
        var requirement = request.Needs();
        // R15: the sequencer's list of the members is a linearizable read too.
        var isRead = request is AccessRequest || (request is MembershipRequest && core.IsSequencer);
        if (!isRead && requirement is Requirement.Nothing or Requirement.Permissions) return true;
        var (sender, point) = (context.Sender, core.AwaitAccessChanges(now, waitsFor));
        var serves = point is not null;
        if (point is { } open && !core.HasReached(open))
        {
            if (_waiting.Count < MaxWaiting) _waiting.AddLast((new Deferred(request, open), sender));
            else if (request.Refusal(RequestRefusal.Busy, view()) is { } busy) sender.Tell(busy);
            return false;
        }

        var (state, principal) = (core.State.Access, IConnection.PrincipalOf(sender));
        if (request is AccessRequest query)
        {
            var reply = serves
                ? AccessQueries.Answer(state, principal, query)
                : (AccessReply)query.Refusal(RequestRefusal.NotAlive, view())!;
            access.Audit.Replied(principal, IConnection.OriginOf(sender), reply.Error, reply.Text);
            sender.Tell(reply);
            return false;
        }

        // A backup has the password hashes, and this replica may have missed that authentication has been enabled.
        var denial = request is BackupRequest && !serves && state is { IsEnabled: false, Users.Count: > 0 }
            ? new Denial(
                AccessError.PermissionDenied,
                "this node is not in sync, so it cannot tell whether a backup needs the role root")
            : new AccessRules(state, principal).Check(requirement, request.ActionText());
        if (denial is null)
        {
            if (request is CheckpointNode or BackupRequest { After.IsEmpty: true }) Served(request);
            return true;
        }

        access.Audit.Replied(principal, IConnection.OriginOf(sender), denial.Error, denial.Text);
        if (request.Refusal(denial.AsRefusal(), view()) is { } refusal) sender.Tell(refusal);
        return false;
    }

    /// <summary>The replica has handled an input. The requests whose wait is over come again, in order.</summary>
    public void Advance(TimeSpan now)
    {
        if (core.LastHeartbeat != _heartbeat)
        {
            _heartbeat = core.LastHeartbeat;
            access.Heartbeats.Record(core.Cluster, _heartbeat.Epoch.Value, _heartbeat.Round);
        }

        while (_waiting.First is { Value: var (call, sender) } first)
        {
            var point = core.AwaitAccessChanges(now, call.WaitsFor);
            first.Value = (call = call with { WaitsFor = point ?? call.WaitsFor }, sender);
            if (point is { } open && !core.HasReached(open)) return;
            _waiting.RemoveFirst();
            context.Self.Tell(call, sender);
        }
    }

    /// <inheritdoc cref="Effect.Administered"/>
    public void Administered(WriteRequest request)
    {
        access.State = core.State.Access;
        access.Audit.Applied(request);
    }

    /// <summary>The host has served a request of the current sender.</summary>
    public void Served(IClientMessage request)
    {
        if (core.State.Access.IsEnabled && request.Needs() is Requirement.Root or Requirement.Backup)
            access.Audit.Administered(IConnection.PrincipalOf(context.Sender), request.ActionText());
    }
}
