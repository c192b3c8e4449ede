using System.Text;
using Akka.Actor;
using Akka.Event;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Monitoring;
using RecoverKV.Actors.Network;
using RecoverKV.Actors.Requests;
using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Access;

/// <summary>Authenticates the clients of all fronts of a node, away from the replica's executor. Thread-safe.</summary>
/// <remarks>A login may use a copy of the users that is out of date. That is safe, because its principal names the
/// password that it used, and each request is checked against the state that answers it.</remarks>
internal sealed class NodeAccess : IExtension
{
    /// <summary>The error for a connection that <see cref="AcceptsPasswords"/> refuses.</summary>
    public const string PasswordsNeedTls = "this node accepts passwords from other machines only over TLS, unless "
        + "recoverkv.auth.passwords-without-tls = on";

    private static readonly Login NotEnabled = Login.Failed(LoginStatus.NotEnabled, "authentication is not enabled");

    private static readonly Login Unavailable = Login.Failed(
        LoginStatus.Unavailable, "this node cannot check the login now, because it is busy or not in sync");

    private readonly ExtendedActorSystem _system;
    private readonly NodeMetrics _metrics;
    private readonly AuthSettings _settings;
    private readonly PasswordVerifier _passwords = new(Clock);
    private readonly Tokens _tokens;
    private volatile AccessState? _state;

    private NodeAccess(ExtendedActorSystem system)
    {
        (_system, _metrics) = (system, NodeMetrics.Of(system));
        var node = ListenerContext.Of(system)?.Settings;
        _settings = node?.Auth ?? AuthSettings.Default;
        _tokens = new Tokens(_settings.TokenLifetime, TimeProvider.System)
        {
            Scope = node?.Space.TokenScope ?? [],
        };
        Audit = new AuditLog(Logging.GetLogger(system, typeof(AuditLog)).Write, _metrics, Clock);
    }

    private sealed class Provider : ExtensionIdProvider<NodeAccess>
    {
        public override NodeAccess CreateExtension(ExtendedActorSystem system) => new(system);
    }

    /// <summary>The users and roles that this node's replica has applied; empty until it has started.</summary>
    public AccessState State
    {
        get => _state ?? AccessState.Empty;
        set => (_state, _metrics.IsAuthEnabled) = (value, value.IsEnabled);
    }

    /// <summary>Whether the replica has started, so that an empty <see cref="State"/> means no users.</summary>
    public bool IsLoaded => _state is not null;

    /// <summary>The node's audit log.</summary>
    public AuditLog Audit { get; }

    /// <inheritdoc cref="Tokens.Heartbeats"/>
    public HeartbeatTimeline Heartbeats => _tokens.Heartbeats;

    /// <summary>That of the node that an actor system belongs to.</summary>
    public static NodeAccess Of(ActorSystem system) => system.WithExtension<NodeAccess, Provider>();

    /// <summary>Whether passwords and tokens may cross this connection.</summary>
    public bool AcceptsPasswords(Origin origin) =>
        origin.IsEncrypted || origin.IsLoopback || _settings.AllowsPasswordsWithoutTls;

    /// <summary>Logs in with a password, and issues a token.</summary>
    public async Task<Login> LoginAsync(
        string name, string password, Origin origin, CancellationToken cancellation = default)
    {
        var isCurrent = await RefreshAsync().ConfigureAwait(false);
        var state = State;
        var user = state.Users.GetValueOrDefault(name);
        if (!state.IsEnabled && (user is null || !AcceptsPasswords(origin)))
            return isCurrent ? NotEnabled : Unavailable;
        if (!AcceptsPasswords(origin)) return NeedsTls(user?.Name, origin);
        var status = Principal.IsName(name) && Encoding.UTF8.GetByteCount(password) <= PasswordHash.MaxPasswordBytes
            ? await _passwords.VerifyAsync(name, user, password, origin, cancellation).ConfigureAwait(false)
            : LoginStatus.Refused;
        if (status == LoginStatus.Done)
        {
            Audit.LoggedIn();
            return _tokens.Issue(user!);
        }

        if (status == LoginStatus.Unavailable) return Unavailable;
        var reason = status == LoginStatus.Refused
            ? "the user name or the password is wrong"
            : $"too many logins have failed; try again in {Math.Max(1, _passwords.Wait(name, origin))} s";
        var login = status == LoginStatus.Refused && !isCurrent ? Unavailable
            : state.IsEnabled || !isCurrent ? Login.Failed(status, reason)
            : NotEnabled;
        // A wrong password may be a guess, so it is logged even if the client can go on.
        if (login.Status == status) Audit.LoginFailed(user?.Name, $"{origin}", reason);
        else Audit.LoginIgnored(user?.Name, $"{origin}", $"{reason}, but {login.Reply.Text}");
        return login;
    }

    /// <summary>The login of a token that is valid as far as this node knows; null for any other. It logs
    /// nothing.</summary>
    public Login? TryResume(string token, Origin origin) =>
        AcceptsPasswords(origin) ? _tokens.Verify(token, State) : null;

    /// <summary>Logs in with a token. That is quick, and completes at once, if the token is valid.</summary>
    /// <param name="token">The token.</param>
    /// <param name="origin">From where.</param>
    /// <param name="passwordFollows">Whether the client sends its password if the token is not valid, as a native
    /// client does. That login is then the one that is logged.</param>
    public ValueTask<Login> ResumeAsync(string token, Origin origin, bool passwordFollows = false) =>
        TryResume(token, origin) is { } login
            ? new(login)
            : new(ResumeAfterRefreshAsync(token, origin, passwordFollows));

    /// <summary>Checks a request that a front answers without the gateway. Returns why it is refused, or
    /// null.</summary>
    /// <param name="principal">The caller.</param>
    /// <param name="requirement">Anything but permissions, which only the state machine can check.</param>
    /// <param name="action">What is asked for, as a verb phrase.</param>
    /// <param name="origin">From where.</param>
    public async Task<Denial?> RequireAsync(Principal principal, Requirement requirement, string action, Origin origin)
    {
        await RefreshAsync().ConfigureAwait(false);
        // The front reports that the node is unavailable, so this is not logged as a refusal.
        if (_state is not { } state)
            return new Denial(AccessError.Unauthenticated, "this node has not loaded its users yet");
        var denial = new AccessRules(state, principal).Check(requirement, action);
        if (denial is not null) Audit.Replied(principal, $"{origin}", denial.Error, denial.Text);
        return denial;
    }

    /// <summary>Waits until <see cref="State"/> has every change that has been acknowledged. Returns false if the
    /// replica cannot tell, because it does not serve reads.</summary>
    public async Task<bool> RefreshAsync() => await GatewayLink.Of(_system)
        .AskAsync(Principal.Anonymous, new AccessRequest(0, AccessQuestion.Status), GatewayLink.BriefTimeout)
        .ConfigureAwait(false) is { Status: ReadStatus.Done };

    private static long Clock() => Environment.TickCount64;

    // The token may come from a node that has applied more than this one.
    private async Task<Login> ResumeAfterRefreshAsync(string token, Origin origin, bool passwordFollows)
    {
        var isCurrent = await RefreshAsync().ConfigureAwait(false);
        var state = State;
        if (TryResume(token, origin) is { } login) return login;
        if (!isCurrent) return Unavailable;
        if (!state.IsEnabled) return NotEnabled;
        if (!AcceptsPasswords(origin)) return NeedsTls(null, origin);
        const string reason = "the token is invalid or has expired";
        if (!passwordFollows) Audit.LoginFailed(_tokens.UserOf(token, state), $"{origin}", reason);
        return Login.Failed(LoginStatus.Refused, reason);
    }

    private Login NeedsTls(string? user, Origin origin)
    {
        Audit.LoginFailed(user, $"{origin}", PasswordsNeedTls);
        return Login.Failed(LoginStatus.NeedsTls, PasswordsNeedTls);
    }
}
