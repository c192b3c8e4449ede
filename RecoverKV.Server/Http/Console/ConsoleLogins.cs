using Microsoft.AspNetCore.Http;
using RecoverKV.Actors.Access;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Store;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace RecoverKV.Server.Http.WebConsole;

/// <summary>Finds out who calls the console: the user of the request's token, or else that of the client
/// certificate. Thread-safe.</summary>
internal sealed class ConsoleLogins(NodeStore node)
{
    /// <summary>The header of the token. <c>Authorization</c> is left to a proxy in front of the console.</summary>
    public const string TokenHeader = "RecoverKV-Token";

    private const int MaxRanges = 100;

    public sealed record Credentials(string Name, string Password);

    public sealed record LoggedIn(string Token);

    /// <param name="IsAuthEnabled">Whether data needs a user.</param>
    /// <param name="IsCurrent">Whether the node knows that its users are up to date.</param>
    /// <param name="User">The caller's name; null if it is no user, or needs to be none.</param>
    /// <param name="IsCertificate">Whether that name is the certificate's.</param>
    /// <param name="Notice">Why the token or the certificate does not count.</param>
    /// <param name="WhyNoPassword">Why the page must not send a password; null if it may.</param>
    /// <param name="Readable">The first ranges that the user may read; null if it may read all keys.</param>
    public sealed record Session(
        bool IsAuthEnabled, bool IsCurrent, string? User = null, bool IsCertificate = false, string? Notice = null,
        string? WhyNoPassword = null, IReadOnlyList<ReadableRange>? Readable = null);

    /// <summary>Whether authentication is enabled, as far as this node knows.</summary>
    public bool IsEnabled => node.Current?.Access.State.IsEnabled ?? false;

    private NodeAccess Access => node.Current?.Access ?? throw new NotDoneException("the node is starting");

    /// <summary>The principal as which a request for data runs.</summary>
    /// <exception cref="AuthenticationFailedException">Its token is not valid.</exception>
    /// <exception cref="NotDoneException">The node cannot check the token now.</exception>
    public async Task<Principal> PrincipalAsync(HttpContext http)
    {
        if (http.Request.Headers[TokenHeader].ToString() is not { Length: > 0 } token) return CertificateOf(http);
        var login = await Access.ResumeAsync(token, OriginOf(http));
        return login.Status switch
        {
            LoginStatus.Done => login.Principal,
            LoginStatus.NotEnabled => CertificateOf(http),
            LoginStatus.Unavailable => throw new NotDoneException(login.Reply.Text!),
            LoginStatus.Refused => throw new AuthenticationFailedException(
                "Your login has expired, or your password has changed. Log in again."),
            _ => throw new AuthenticationFailedException(login.Reply.Text!),
        };
    }

    /// <summary>The keys that a principal may read, as far as this node knows; null for all keys. It only narrows a
    /// listing, and each read is still checked.</summary>
    public RangeSet? Readable(Principal principal) =>
        node.Current?.Access.State is { IsEnabled: true } state
        && state.RightsOf(principal) is { Readable: { IsAll: false } readable }
            ? readable
            : null;

    /// <summary>Whether a principal may write any key of a range, as far as this node knows. It only decides which
    /// buttons the page offers, and each write is still checked.</summary>
    public bool MayWrite(Principal principal, KeyRange range) =>
        node.Current?.Access.State is not { IsEnabled: true } state
        || (state.RightsOf(principal) is { } rights && KeyList.Overlaps(rights.Writable, range));

    /// <summary>The user of a principal that may see only itself and its own roles, as far as this node knows; else
    /// null. It only narrows a listing, and each read is still checked.</summary>
    public UserEntry? LimitedUser(Principal principal) =>
        node.Current?.Access.State is { IsEnabled: true } state && state.RightsOf(principal) is { IsRoot: false } rights
            ? rights.User
            : null;

    /// <exception cref="BadHttpRequestException">The login failed.</exception>
    public async Task<LoggedIn> LoginAsync(HttpContext http, Credentials credentials)
    {
        var login = await Access.LoginAsync(credentials.Name, credentials.Password, OriginOf(http));
        if (login.Status == LoginStatus.Done) return new LoggedIn(login.Reply.Token);
        throw new BadHttpRequestException($"The login failed: {login.Reply.Text}.", login.Status switch
        {
            LoginStatus.TooManyAttempts => Status429TooManyRequests,
            LoginStatus.Unavailable => Status503ServiceUnavailable,
            LoginStatus.NotEnabled => Status409Conflict,
            _ => Status403Forbidden,
        });
    }

    /// <exception cref="NotDoneException">The node cannot check the token now.</exception>
    public async Task<Session> SessionAsync(HttpContext http)
    {
        var access = Access;
        var isCurrent = await access.RefreshAsync();
        var (principal, notice) = (CertificateOf(http), default(string));
        try
        {
            principal = await PrincipalAsync(http);
        }
        catch (AuthenticationFailedException e)
        {
            notice = e.Message;
        }

        var state = access.State;
        if (!state.IsEnabled) return new Session(IsAuthEnabled: false, isCurrent);
        var session = new Session(IsAuthEnabled: true, isCurrent, Notice: notice)
        {
            WhyNoPassword = access.AcceptsPasswords(OriginOf(http)) ? null
                : "This node accepts passwords from other machines only over HTTPS, unless "
                    + "recoverkv.auth.passwords-without-tls = on.",
        };
        if (state.RightsOf(principal) is null)
        {
            return notice is null && principal.Name.Length > 0
                ? session with { Notice = $"Your certificate names the {principal}, which does not exist." }
                : session;
        }

        return session with
        {
            User = KeyText.Of(new Key(principal.Name).Bytes.Span),
            IsCertificate = principal.Login == 0,
            Readable = Readable(principal)?.Ranges.Take(MaxRanges).Select(ReadableRange.Of).ToList(),
        };
    }

    // The handshake has verified the certificate.
    private static Principal CertificateOf(HttpContext http) => Principal.Of(http.Connection.ClientCertificate);

    private static Origin OriginOf(HttpContext http) => new(http.Connection.RemoteIpAddress, http.Request.IsHttps);
}
