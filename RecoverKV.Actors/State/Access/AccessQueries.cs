using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.State;

/// <summary>R16: answers requests that show users and roles. No reply has a password hash.</summary>
internal static class AccessQueries
{
    // A page of the longest names fits in the smallest frame.
    public const int PageNames = 256;

    public static AccessReply Answer(AccessState state, Principal principal, AccessRequest request)
    {
        if (new AccessRules(state, principal).Check(request) is { } denial) return denial.To<AccessReply>(request);
        var (name, reply) = (request.Name, new AccessReply(request.Id, ReadStatus.Done));
        reply = reply with { IsEnabled = state.IsEnabled, Revision = state.Revision };
        return request.Question switch
        {
            AccessQuestion.Users => Page(reply, state.Users.Keys, name),
            AccessQuestion.Roles => Page(reply, state.Roles.Keys, name),
            AccessQuestion.User => state.Users.TryGetValue(name, out var user)
                ? reply with { Names = user.Roles, HasPassword = !user.Hash.IsEmpty }
                : AccessEditor.NoUser(name).To<AccessReply>(request),
            AccessQuestion.Role => state.Roles.TryGetValue(name, out var role)
                ? reply with { Permissions = role.Permissions }
                : AccessEditor.NoRole(name).To<AccessReply>(request),
            _ => reply,
        };
    }

    private static AccessReply Page(AccessReply reply, IEnumerable<string> names, string after)
    {
        string[] page = [.. names.SkipWhile(name => string.CompareOrdinal(name, after) <= 0).Take(PageNames + 1)];
        return reply with { Names = page[..Math.Min(page.Length, PageNames)], More = page.Length > PageNames };
    }
}
