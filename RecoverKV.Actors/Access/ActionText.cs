using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using static RecoverKV.Client.Contracts.Principal;

namespace RecoverKV.Actors.Access;

/// <summary>Administrative writes in words, as verb phrases for audit events.</summary>
internal static class ActionText
{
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
