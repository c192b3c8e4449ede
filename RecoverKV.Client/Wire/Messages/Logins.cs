namespace RecoverKV.Client.Contracts;

/// <summary>
/// Sets the principal of its connection: by a name and a password, by a token, or by a <see cref="Delegation"/>. The
/// client sends nothing else until the reply has arrived. After a failed login the connection is anonymous.
/// </summary>
internal sealed record LoginRequest : IClientMessage
{
    /// <summary>The user.</summary>
    public string Name { get; init; } = "";

    /// <summary>Its password.</summary>
    public string Password { get; init; } = "";

    /// <summary>The token of an earlier login, on any node.</summary>
    public string Token { get; init; } = "";

    /// <summary>For whom a part of a node acts; null for other clients.</summary>
    public Principal? ActsAs { get; init; }

    /// <summary>Its <see cref="Delegation.Proof"/>.</summary>
    public ReadOnlyMemory<byte> Proof { get; init; }

    /// <summary>Shows no credentials.</summary>
    public override string ToString() => nameof(LoginRequest);
}

/// <summary>The outcome of a login.</summary>
internal enum LoginStatus
{
    /// <summary>It succeeded. That is also possible while authentication is disabled.</summary>
    Done = 0,

    /// <summary>It did not succeed, but authentication is disabled, so none is needed.</summary>
    NotEnabled = 1,

    /// <summary>The name, password, token or proof is wrong, or the token has expired.</summary>
    Refused = 2,

    /// <summary>There were too many failures, and the password was not checked.</summary>
    TooManyAttempts = 3,

    /// <summary>The node does not accept passwords on this connection, because it has no TLS.</summary>
    NeedsTls = 4,

    /// <summary>The node cannot tell now, because it is busy or may be out of date. Try again, or elsewhere.</summary>
    Unavailable = 5,
}

/// <summary>The reply to a <see cref="LoginRequest"/>.</summary>
/// <param name="Status">The outcome.</param>
/// <param name="Token">After a user's successful login, the token for further connections.</param>
/// <param name="Text">Why it failed, in one line.</param>
internal sealed record LoginReply(LoginStatus Status, string Token = "", string? Text = null) : IClientMessage
{
    /// <summary>Shows no token.</summary>
    public override string ToString() => $"{nameof(LoginReply)} {Status}";
}
