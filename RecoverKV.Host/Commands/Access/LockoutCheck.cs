using RecoverKV.Actors.Configuration;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using static RecoverKV.Client.Contracts.Principal;
using static RecoverKV.Server.ShellWord;

namespace RecoverKV.Host.Commands;

/// <summary>Finds out whether the cluster can still be administered after <c>auth enable</c>, or after a user has lost
/// the role root.</summary>
/// <remarks>A caller that presents a password or a client certificate expects to go on with it, so that must be a user
/// with the role root. A caller without either knows that it will have to log in, so it only needs such a user whose
/// password the nodes accept from where it is.</remarks>
internal static class LockoutCheck
{
    /// <exception cref="CommandFailedException">The caller would be locked out.</exception>
    public static async Task RunAsync(RecoverKvClient client, CancellationToken cancellation)
    {
        // In these cases the cluster changes nothing, and gives its own answer.
        if (await client.IsAuthEnabledAsync(cancellation) || await FindAsync(client, Root, cancellation) is null)
            return;
        var caller = await client.IdentifyAsync(cancellation);
        if (caller.Login == LoginStatus.NeedsTls)
            throw Refusal(
                "the nodes accept passwords from other machines only over TLS",
                "Set up TLS, or set recoverkv.auth.passwords-without-tls = on on every node");
        if (caller.User is { } name)
        {
            await RequireRootAsync(client, name, "--user", $"user add {Posix(name)} --role root", cancellation);
            if (caller.Login == LoginStatus.Done) return;
            throw Refusal(
                $"the login as {Quote(name)} failed",
                $"Give the right password, or run `recoverkv user passwd {Posix(name)}{client.SpaceArgument}`");
        }

        if (caller.Certificate is { } certificate && Of(certificate).Name is { Length: > 0 } subject)
        {
            // A node's certificate only opens the connection, as in a pod, unless it has been made an administrator.
            if (NodeCertificate.NodesOf(certificate).Count == 0)
            {
                var add = $"user add {Posix(subject)} --no-password --role root";
                await RequireRootAsync(client, subject, "your certificate", add, cancellation);
                return;
            }

            if (IsRoot(await FindAsync(client, subject, cancellation))) return;
        }

        if (!await HasRootWithPasswordAsync(client, cancellation))
            throw Refusal(
                "you are not logged in, and no user with the role root has a password",
                $"Run `recoverkv user passwd root{client.SpaceArgument}`, or use the certificate of such a user");
    }

    /// <summary>The warning if a change may remove the last administrator that can log in. The cluster only protects
    /// the user root, which often has neither a password nor a certificate.</summary>
    public static async Task<string[]> WarningsAsync(
        RecoverKvClient client, ChangeAccess change, CancellationToken cancellation)
    {
        if (change is not ({ Action: AccessAction.DeleteUser } or { Action: AccessAction.RevokeRole, Role: Root })
            || change.User == Root)
            return [];
        List<string> others = [];
        try
        {
            if (!await client.IsAuthEnabledAsync(cancellation)
                || !IsRoot(await FindAsync(client, change.User, cancellation)))
                return [];
            foreach (var name in (await client.ListUsersAsync(cancellation)).OrderBy(name => name != Root))
            {
                if (name == change.User || await FindAsync(client, name, cancellation) is not { } user || !IsRoot(user))
                    continue;
                if (user.HasPassword) return [];
                others.Add(name);
            }
        }
        catch (AccessDeniedException)
        {
            // The change is refused too, in its own words.
            return [];
        }

        var caller = await client.IdentifyAsync(cancellation);
        if (caller is { User: null, Certificate: { } certificate } && others.Contains(Of(certificate).Name)) return [];
        return
        [
            $"without {Quote(change.User)}, no administrator of the key space {client.Space} has a password. Managing "
            + $"its users then needs a client certificate for {string.Join(" or ", others.Select(Quote))}, or "
            + "`recoverkv auth reset-root` on a stopped node",
        ];
    }

    private static async Task RequireRootAsync(
        RecoverKvClient client, string name, string source, string add, CancellationToken cancellation)
    {
        var user = await FindAsync(client, name, cancellation);
        if (IsRoot(user)) return;
        throw Refusal(
            $"{source} names the user {Quote(name)}, which {(user is null ? "does not exist" : "lacks the role root")}",
            $"Run `recoverkv {(user is null ? add : $"user grant-role {Posix(name)} root")}{client.SpaceArgument}`, or "
            + "use --user root");
    }

    private static async Task<bool> HasRootWithPasswordAsync(RecoverKvClient client, CancellationToken cancellation)
    {
        foreach (var name in (await client.ListUsersAsync(cancellation)).OrderBy(name => name != Root))
            if (await FindAsync(client, name, cancellation) is { HasPassword: true } user && IsRoot(user)) return true;
        return false;
    }

    // The command grants the role to the user root.
    private static bool IsRoot(UserInfo? user) => user is not null && (user.Name == Root || user.Roles.Contains(Root));

    private static async Task<UserInfo?> FindAsync(RecoverKvClient client, string name, CancellationToken cancellation)
    {
        try
        {
            return await client.GetUserAsync(name, cancellation);
        }
        catch (UserManagementException e) when (e.Reason == UserManagementError.UserNotFound)
        {
            return null;
        }
    }

    private static CommandFailedException Refusal(string reason, string remedy) =>
        new($"enabling authentication would lock you out: {reason}. {remedy}. To enable it anyway, use --force");
}
