using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using static RecoverKV.Client.Contracts.Principal;

namespace RecoverKV.Actors.Access;

/// <summary>Administrative requests in words, as verb phrases for refusals and audit events.</summary>
internal static class ActionText
{
    public static string Of(IClientMessage request) => request switch
    {
        MembershipRequest change => change.Action switch
        {
            MembershipAction.Add => $"add the node {Quote(change.Node)} at {Quote(change.Address)}",
            MembershipAction.AddObserver => $"add the observer {Quote(change.Node)} at {Quote(change.Address)}",
            MembershipAction.Promote => $"promote the observer {Quote(change.Node)}",
            MembershipAction.Remove => $"remove the node {Quote(change.Node)}",
            MembershipAction.Replace => $"replace the node {Quote(change.Replaces)} by {Quote(change.Node)}",
            MembershipAction.Update => $"move the node {Quote(change.Node)} to {Quote(change.Address)}",
            MembershipAction.MoveSequencer => $"move the sequencer to {Quote(change.Node)}",
            _ => "raise the limits",
        },
        BackupRequest => "take a backup",
        CheckpointNode => "write a checkpoint",
        StopNode => "stop this node",
        PartitionNode => "partition this node",
        _ => "send this request",
    };

    public static string Of(Command? command) => command switch
    {
        Compact compact => FormattableString.Invariant($"compact the key history at revision {compact.Revision}"),
        ChangeAccess change => Of(change, $"the user {Quote(change.User)}", $"the role {Quote(change.Role)}"),
        _ => "make a write",
    };

    private static string Of(ChangeAccess change, string user, string role) => change.Action switch
    {
        AccessAction.Enable => "enable authentication",
        AccessAction.Disable => "disable authentication",
        AccessAction.AddUser => $"add {user}",
        AccessAction.DeleteUser => $"delete {user}",
        AccessAction.SetPassword => $"change the password of {user}",
        AccessAction.GrantRole => $"grant {role} to {user}",
        AccessAction.RevokeRole => $"revoke {role} from {user}",
        AccessAction.AddRole => $"add {role}",
        AccessAction.DeleteRole => $"delete {role}",
        AccessAction.GrantPermission =>
            $"grant {role} {Of(change.Permission!.Type)} permission on {KeyText.Of(change.Permission.Range)}",
        _ => $"revoke the permission of {role} on {KeyText.Of(change.Permission!.Range)}",
    };

    private static string Of(PermissionType type) =>
        type == PermissionType.ReadWrite ? "read and write" : type == PermissionType.Read ? "read" : "write";
}
