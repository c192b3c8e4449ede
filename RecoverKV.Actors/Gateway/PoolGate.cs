using Akka.Actor;
using RecoverKV.Actors.Access;
using RecoverKV.Actors.Requests;
using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Gateway;

/// <summary>Passes the pool its commands, and refuses the changes of members and users that conflict with
/// it.</summary>
internal sealed class PoolGate(NodeHost host, RequestRouter router, ActorSystem system)
{
    public const string PlacedByPool =
        "the pool places the replicas of a key space; its administrator can use `recoverkv space move`";

    private const int MaxChecks = 16;

    // What a command takes beside its body.
    private const int CommandBytes = 8 * 1024;

    private readonly ByteBudget _commands = new(8 * 1024 * 1024);
    private int _checks;

    /// <summary>A write that has waited for the key spaces, and why it is refused, if it is.</summary>
    public sealed record Checked(WriteBatch Batch, RequestRefusal? Refusal);

    public void Handle(PoolRequest request, IActorRef sender)
    {
        if (host.Spaces is { } spaces) HandleAsync(spaces, request, sender).PipeTo(sender);
        else if (host.Runtime.IsPlacedByPool)
            sender.Tell(request.Refusal(RequestRefusal.Denied("only a client of the default space manages the pool")));
        else sender.Tell(new Unsupported(ClientCodec.ManifestOf(request)));
    }

    public IClientMessage? Objection(MembershipRequest change, Principal principal)
    {
        // A node itself removes only members that are gone.
        if (principal == Principal.Node) return null;
        if (host.Runtime.IsPlacedByPool && change.Action is not (MembershipAction.List or MembershipAction.RaiseLimits))
            return change.Refusal(RequestRefusal.Denied(PlacedByPool));
        // The replica denies other clients.
        var isRoot = new AccessRules(NodeAccess.Of(system).State, principal).Check(Requirement.Root, "") is null;
        return isRoot && router.Sequencer is not null ? host.Spaces?.Check(change) : null;
    }

    /// <summary>Whether a message enables authentication, which must not leave other key spaces open.</summary>
    public bool MustCheck(IClientMessage message) =>
        host.Spaces is { MayServeSpaces: true } && HasEnable(message) && !NodeAccess.Of(system).State.IsEnabled;

    /// <summary>Passes the other writes of such a batch on. The gateway gets the rest as <see cref="Checked"/>.
    /// </summary>
    public void Check(WriteBatch batch, IActorRef sender)
    {
        var parts = batch.Requests.ToLookup(IsEnable);
        if (parts[false].Any()) router.Sequencer!.Tell(batch with { Requests = [.. parts[false]] }, sender);
        var held = batch with { Requests = [.. parts[true]] };
        var check = ++_checks <= MaxChecks
            ? host.Spaces!.CheckAuthAsync(IConnection.PrincipalOf(sender))
            : Task.FromCanceled<string?>(new CancellationToken(canceled: true));
        check.PipeTo(
            router.Gateway, sender, why => new Checked(held, why is null ? null : RequestRefusal.Denied(why)),
            _ => new Checked(held, RequestRefusal.Busy with { Text = "the key spaces cannot be checked now" }));
    }

    public void Resume(Checked write, IActorRef sender)
    {
        _checks--;
        if (write.Refusal is null && router.Sequencer is { } sequencer) sequencer.Tell(write.Batch, sender);
        else sender.Tell(write.Batch.Refusal(write.Refusal ?? RequestRefusal.NotAlive));
    }

    private async Task<IClientMessage> HandleAsync(ISpaceRouter spaces, PoolRequest request, IActorRef sender)
    {
        var bytes = Math.Min(CommandBytes + request.Body.Length, _commands.MaxBytes);
        if (!_commands.TryTake(bytes)) return request.Refusal(RequestRefusal.Busy)!;
        try
        {
            return await spaces.HandleAsync(request, IConnection.PrincipalOf(sender), IConnection.OriginOf(sender))
                .ConfigureAwait(false);
        }
        finally
        {
            _commands.Return(bytes);
        }
    }

    private static bool IsEnable(WriteRequest request) =>
        request.Command is ChangeAccess { Action: AccessAction.Enable, LeavesSpacesOpen: false };

    private static bool HasEnable(IClientMessage message) => message is ForwardedWrites writes
        ? writes.Batches.Any(forwarded => HasEnable(forwarded.Message))
        : message is WriteBatch batch && batch.Requests.Any(IsEnable);
}
