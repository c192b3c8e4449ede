using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;
using RecoverKV.Client.Threading;

namespace RecoverKV.Client.Connection;

/// <summary>
/// Logs in as a user: with the token of an earlier login if the node accepts it, and otherwise with the password. A
/// connection whose login has failed stays open and is anonymous, so each call gets the node's own refusal.
/// Thread-safe.
/// </summary>
internal sealed class PasswordLogin(RecoverKvClientOptions options, EventLoop loop) : ILogin
{
    /// <summary>A token that is never valid. Any failed login makes a connection anonymous. Without one, it would have
    /// the user of the client's certificate.</summary>
    internal const string NoToken = "none";

    private readonly Lock _gate = new();
    private string _password = options.Password!;
    private string? _proposed;
    private long _retryAt;
    private volatile string? _token;
    private volatile string? _failure;

    // The attempt with the password that is in flight. Used on the loop.
    private Task _attempt = Task.CompletedTask;

    public string? Failure => _failure;

    public bool MayRetry => Uptime.Now >= Volatile.Read(ref _retryAt);

    /// <summary>A login with the present password.</summary>
    internal LoginRequest Request
    {
        get
        {
            lock (_gate) return new LoginRequest { Name = options.User!, Password = _password };
        }
    }

    /// <summary>Why a login failed, in words.</summary>
    internal static string ReasonOf(LoginReply reply) =>
        Printable.Excerpt(reply.Text ?? "no reason given", 300).TrimEnd('.');

    public async Task LogInAsync(
        ContactPoint node, ReadOnlyMemory<byte> nonce, Func<LoginRequest, Task<LoginReply>> ask)
    {
        if (!options.MaySendPasswordTo(node.Host))
            throw new IOException(new UnencryptedPasswordException(node.Host).Message);
        string? token;
        do
        {
            token = _token;
            if (token is not null && await ResumeAsync(token, ask).ConfigureAwait(false)) return;
            // Another connection may get a token, which saves this node the hashing.
            if (!_attempt.IsCompleted)
                await loop.WaitAsync(_attempt, TimeSpan.FromMilliseconds(Timing.Connect), default)
                    .ConfigureAwait(false);
        }
        while (_token != token);

        if (MayRetry) await (_attempt = SendPasswordAsync(ask)).ConfigureAwait(false);
        else if (token is null) await ask(new LoginRequest { Token = NoToken }).ConfigureAwait(false);
    }

    /// <summary>This client is about to change its own password; null if that has failed. The change may take effect
    /// before its response arrives.</summary>
    internal void Propose(string? password)
    {
        lock (_gate) _proposed = password;
    }

    /// <summary>This is the user's password from now on.</summary>
    internal void Adopt(string password)
    {
        lock (_gate) (_password, _proposed, _retryAt, _failure) = (password, null, 0, null);
    }

    /// <summary>Returns false if the password must be tried.</summary>
    private async Task<bool> ResumeAsync(string token, Func<LoginRequest, Task<LoginReply>> ask)
    {
        var reply = await ask(new LoginRequest { Token = token }).ConfigureAwait(false);
        if (reply is { Status: LoginStatus.Done, Token.Length: > 0 } && _token == token) _token = reply.Token;
        return reply.Status != LoginStatus.Refused;
    }

    private async Task SendPasswordAsync(Func<LoginRequest, Task<LoginReply>> ask)
    {
        string current, password;
        lock (_gate) (current, password) = (_password, _proposed ?? _password);
        var reply = await ask(new LoginRequest { Name = options.User!, Password = password }).ConfigureAwait(false);
        if (reply.Status == LoginStatus.Refused && password != current)
        {
            password = current;
            reply = await ask(new LoginRequest { Name = options.User!, Password = password }).ConfigureAwait(false);
        }

        lock (_gate)
        {
            if (reply.Status == LoginStatus.Done) _token = reply.Token;
            // The password has been replaced meanwhile, so the outcome says nothing about the new one.
            if (_password != current) return;
            if (reply.Status is LoginStatus.Done or LoginStatus.NotEnabled)
            {
                (_retryAt, _failure) = (0, null);
                if (reply.Status == LoginStatus.Done) _password = password;
            }
            else if (reply.Status != LoginStatus.Unavailable)
            {
                _retryAt = Uptime.Now + Timing.PasswordRetry;
                _failure = $"the login as {Principal.Quote(options.User!)} failed: {ReasonOf(reply)}"
                    + StrayCharacters.LoginHint(options.User!, password);
            }
        }
    }
}
