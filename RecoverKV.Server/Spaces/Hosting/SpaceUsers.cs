using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Spaces.Hosting;

/// <summary>The changes that the pool makes to the users of a key space.</summary>
internal static class SpaceUsers
{
    /// <summary>Gives a space an administrator, and enables authentication. Every step can be repeated.</summary>
    /// <param name="client">A node's client of the space.</param>
    /// <param name="name">The administrator.</param>
    /// <param name="password">The hash of its password; null keeps the one that it has, if any.</param>
    /// <param name="cancellation">Ends the wait.</param>
    public static async Task EnableAsync(
        RecoverKvClient client, string name, byte[]? password, CancellationToken cancellation)
    {
        var users = await client.ListUsersAsync(cancellation);
        foreach (var user in new[] { Principal.Root, name }.Distinct())
        {
            var (isNew, hash) = (!users.Contains(user), user == name ? password : null);
            var action = isNew ? AccessAction.AddUser : AccessAction.SetPassword;
            if (isNew || hash is not null)
                await client.ExecuteAsync(new ChangeAccess(action) { User = user, Hash = hash }, cancellation);
            await client.GrantRoleAsync(user, Principal.Root, cancellation);
        }

        await client.EnableAuthAsync(cancellation);
    }
}
