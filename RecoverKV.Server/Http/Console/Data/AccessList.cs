using System.Text;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Http.WebConsole;

/// <summary>One page of the users or the roles. A user without the role <c>root</c> gets only itself and its own
/// roles, so that the page asks for nothing that the cluster would refuse.</summary>
internal static class AccessList
{
    /// <summary>The most rows on a page, and the most permissions in a row.</summary>
    public const int Rows = 50;

    /// <param name="From">The <see cref="Page{T}.Next"/> of the previous page.</param>
    public sealed record Request(string From = "");

    /// <param name="Rows">The rows, in order of their names.</param>
    /// <param name="Total">The rows of all pages.</param>
    /// <param name="Next">The first name of the next page; null on the last page.</param>
    /// <param name="IsOwnOnly">Whether the caller may see only its own.</param>
    public sealed record Page<T>(IReadOnlyList<T> Rows, int Total, string? Next, bool IsOwnOnly);

    public sealed record UserRow(string Name, IReadOnlyList<string> Roles, bool HasPassword);

    /// <summary>A role with its first permissions.</summary>
    public sealed record RoleRow(string Name, bool IsRoot, IReadOnlyList<PermissionRow> Permissions, int Count);

    public sealed record PermissionRow(PermissionType Type, ReadableRange Range);

    /// <summary>Lists all users, or only <paramref name="own"/> unless that is null.</summary>
    public static async Task<Page<UserRow>> UsersAsync(
        RecoverKvClient client, Request request, UserEntry? own, CancellationToken cancellation) => await PageAsync(
        own is null ? await client.ListUsersAsync(cancellation) : [own.Name], request, own, async name =>
        {
            var user = await client.GetUserAsync(name, cancellation);
            return new UserRow(Text(name), [.. user.Roles.Select(Text)], user.HasPassword);
        });

    /// <summary>Lists all roles, or only those of <paramref name="own"/> unless that is null.</summary>
    public static async Task<Page<RoleRow>> RolesAsync(
        RecoverKvClient client, Request request, UserEntry? own, CancellationToken cancellation)
    {
        // The role root can be granted without having been added.
        var names = own is null
            ? (await client.ListRolesAsync(cancellation)).Union([Principal.Root])
            : (await client.GetUserAsync(own.Name, cancellation)).Roles;
        return await PageAsync([.. names], request, own, async name =>
        {
            var isRoot = name == Principal.Root;
            var all = isRoot ? [] : (await client.GetRoleAsync(name, cancellation)).Permissions;
            var first = all.Take(Rows).Select(it => new PermissionRow(it.Type, ReadableRange.Of(it.Range)));
            return new RoleRow(Text(name), isRoot, [.. first], all.Count);
        });
    }

    private static async Task<Page<T>> PageAsync<T>(
        IReadOnlyList<string> names, Request request, UserEntry? own, Func<string, Task<T>> read)
    {
        var page = names.Order(StringComparer.Ordinal).Where(name => string.CompareOrdinal(name, request.From) >= 0)
            .Take(Rows + 1).ToList();
        var rows = new List<T>();
        foreach (var name in page.Take(Rows))
        {
            try
            {
                rows.Add(await read(name));
            }
            catch (UserManagementException)
            {
                // It has been deleted since it was listed.
            }
        }

        return new Page<T>(rows, names.Count, page.ElementAtOrDefault(Rows), own is not null);
    }

    private static string Text(string name) => KeyText.Of(Encoding.UTF8.GetBytes(name));
}
