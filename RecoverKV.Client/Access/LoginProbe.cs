using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Connection;

/// <summary>Tries a login on one connection, and keeps the outcome.</summary>
/// <param name="login">The user and its password; null only finds out whether the node accepts passwords.</param>
internal sealed class LoginProbe(LoginRequest? login) : ILogin
{
    /// <summary>The outcome. It is <see cref="LoginStatus.NeedsTls"/> if the node accepts no passwords on the
    /// connection, even while authentication is disabled.</summary>
    public LoginStatus Status { get; private set; } = LoginStatus.NotEnabled;

    public bool MayRetry => false;

    public string? Failure => null;

    public async Task LogInAsync(
        ContactPoint node, ReadOnlyMemory<byte> nonce, Func<LoginRequest, Task<LoginReply>> ask)
    {
        Status = (await ask(new LoginRequest { Token = PasswordLogin.NoToken }).ConfigureAwait(false)).Status;
        if (login is not null && Status != LoginStatus.NeedsTls)
            Status = (await ask(login).ConfigureAwait(false)).Status;
    }
}
