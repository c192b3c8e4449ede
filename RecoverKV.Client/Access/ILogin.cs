using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Connection;

/// <summary>Logs in on each new connection of a client. Thread-safe.</summary>
internal interface ILogin
{
    /// <summary>Whether it is worth logging in again after a node has said that a login is needed.</summary>
    bool MayRetry { get; }

    /// <summary>Why a node refused the credentials; null if the last attempt was not refused.</summary>
    string? Failure { get; }

    /// <summary>Logs in on one connection, which is anonymous if that fails. Runs on the client's loop.</summary>
    /// <param name="node">The node.</param>
    /// <param name="nonce">The nonce of its handshake.</param>
    /// <param name="ask">Sends a request on the connection and receives its reply.</param>
    /// <exception cref="IOException">The connection must not be used.</exception>
    Task LogInAsync(ContactPoint node, ReadOnlyMemory<byte> nonce, Func<LoginRequest, Task<LoginReply>> ask);
}

/// <summary>The login of a client that is part of a node.</summary>
internal sealed class DelegatedLogin(Delegation delegation) : ILogin
{
    private volatile string? _failure;

    public string? Failure => _failure;

    // The principal is fixed, so a refusal is meant for the caller.
    public bool MayRetry => false;

    public async Task LogInAsync(
        ContactPoint node, ReadOnlyMemory<byte> nonce, Func<LoginRequest, Task<LoginReply>> ask)
    {
        var reply = await ask(delegation.Request($"{node}", nonce.Span)).ConfigureAwait(false);
        // After a refusal the connection is anonymous, which is enough while authentication is disabled.
        _failure = reply.Status == LoginStatus.Refused
            ? $"the login of this node at {node} failed: {PasswordLogin.ReasonOf(reply)}"
            : null;
    }
}
