using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Access;

/// <summary>The result of a login.</summary>
/// <param name="Principal">The authenticated user; anonymous if the login failed.</param>
/// <param name="Reply">The status, and the token or the reason.</param>
internal sealed record Login(Principal Principal, LoginReply Reply)
{
    /// <summary>The outcome.</summary>
    public LoginStatus Status => Reply.Status;

    public static Login Done(Principal principal, string token = "") => new(principal, new(LoginStatus.Done, token));

    public static Login Failed(LoginStatus status, string reason) =>
        new(Principal.Anonymous, new(status, Text: reason));
}
