using System.Globalization;
using System.Text;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Diagnostics;
using RecoverKV.Client.Network;

namespace RecoverKV.Client;

/// <summary>Options for a <see cref="RecoverKvClient"/>.</summary>
public sealed record RecoverKvClientOptions
{
    /// <summary>
    /// The time within which each call completes, with a result or an exception. The default is 10 seconds.
    /// </summary>
    public TimeSpan Deadline { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How long <c>ConnectAsync</c> waits for a node to respond. The default is 10 seconds.
    /// </summary>
    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The TLS settings, or null for unencrypted connections. Nodes accept unencrypted connections only with
    /// <c>recoverkv.tls.mode = off</c>.
    /// </summary>
    public TlsOptions? Tls { get; init; }

    /// <summary>
    /// The user to log in as, with <see cref="Password"/>. If it is null, the common name of the client's certificate
    /// is the user. A user has no effect while the cluster's authentication is disabled.
    /// </summary>
    public string? User { get; init; }

    /// <summary>The password of <see cref="User"/>. <see cref="object.ToString"/> does not show it.</summary>
    public string? Password { get; init; }

    /// <summary>
    /// Whether passwords may be sent without <see cref="Tls"/> to hosts other than <c>localhost</c> and the loopback
    /// addresses. Anybody on the network can then read them. The nodes also need
    /// <c>recoverkv.auth.passwords-without-tls = on</c>.
    /// </summary>
    public bool AllowPasswordWithoutTls { get; init; }

    /// <summary>
    /// The client's zone, as in the nodes' setting <c>recoverkv.zone</c>. Reads and watches then go to the members and
    /// observers of that zone, and to the other nodes while none of those serves. The default, null, prefers no zone.
    /// </summary>
    /// <remarks>The client learns a node's zone a few seconds after the node starts. A watch that has moved to another
    /// zone stays there.</remarks>
    public string? Zone { get; init; }

    /// <summary>The key space to use; null for the default space. Any node of the pool is a contact point for
    /// it.</summary>
    public string? Space { get; init; }

    /// <summary>The key space as the handshake names it.</summary>
    internal string SpaceOnWire => Space is null or SpaceName.Default ? "" : Space;

    /// <summary>Whether a refused password fails the calls, and not the attempt to connect. For components that
    /// connect in the background.</summary>
    internal bool DefersLoginFailure { get; init; }

    /// <summary>Goes with orders to stop and cut nodes, which do them even with <c>recoverkv.chaos = off</c> if it is
    /// their <c>recoverkv.chaos-secret</c>; null: none.</summary>
    internal string? ChaosSecret { get; init; }

    /// <summary>The credentials of a client that is part of a node; null for other clients.</summary>
    internal Delegation? Delegation { get; init; }

    /// <summary>The setting that names the user of a front's client, for errors; null for other clients.</summary>
    internal string? UserSetting { get; init; }

    /// <summary>The node whose front reads through this client; null for other clients.</summary>
    internal IOwnNode? OwnNode { get; init; }

    /// <summary>Receives changes of the connections and of the sequencer, or null.</summary>
    internal IClusterListener? Listener { get; init; }

    /// <summary>Shared by the clients of one <see cref="ClientSource"/>; null for other clients.</summary>
    internal Leases.GrantedLeases? GrantedLeases { get; init; }

    internal void Validate()
    {
        Check(Deadline, nameof(Deadline));
        Check(ConnectTimeout, nameof(ConnectTimeout));
        CheckTls();
        if (User is null != Password is null)
            throw new ArgumentException($"{nameof(User)} and {nameof(Password)} must be set together.");
        if (User is not null && !Principal.IsName(User))
            throw new ArgumentException(
                $"{nameof(User)} must have 1 to {Principal.MaxNameBytes} bytes and no control characters.");
        if (Password is not null) CheckPassword(Password);
        if (Space is not null && SpaceName.Check(Space) is { } problem)
            throw new ArgumentException($"{nameof(Space)}: {problem}.");
        if (Zone is not null && !IsZone(Zone))
            throw new ArgumentException($"{nameof(Zone)} must have 1 to 63 letters, digits, -, _ and dots.");
    }

    /// <summary>Validates the options for a client with these contact points.</summary>
    internal void Validate(IEnumerable<ContactPoint> contacts)
    {
        Validate();
        if (Password is not null) CheckPasswordTargets(contacts);
    }

    /// <summary>Whether a text can be the name of a zone.</summary>
    internal static bool IsZone(string text) =>
        text.Length is > 0 and <= 63 && text.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.');

    internal static void CheckPassword(string password)
    {
        if (Encoding.UTF8.GetByteCount(password) is 0 or > PasswordHash.MaxPasswordBytes)
            throw new ArgumentException($"{nameof(Password)} must have 1 to {PasswordHash.MaxPasswordBytes} bytes.");
    }

    internal bool MaySendPasswordTo(string host) =>
        Tls is not null || AllowPasswordWithoutTls || Hosts.IsLoopback(host);

    /// <exception cref="UnencryptedPasswordException">A password must not be sent to one of them.</exception>
    internal void CheckPasswordTargets(IEnumerable<ContactPoint> nodes)
    {
        if (nodes.FirstOrDefault(node => !MaySendPasswordTo(node.Host)) is { } remote)
            throw new UnencryptedPasswordException(remote.Host);
    }

    private bool PrintMembers(StringBuilder builder)
    {
        builder.Append(
            CultureInfo.InvariantCulture, $"Deadline = {Deadline}, ConnectTimeout = {ConnectTimeout}, Tls = {Tls}");
        if (User is not null) builder.Append(CultureInfo.InvariantCulture, $", User = {User}");
        if (AllowPasswordWithoutTls) builder.Append(", AllowPasswordWithoutTls = True");
        if (Zone is not null) builder.Append(CultureInfo.InvariantCulture, $", Zone = {Zone}");
        if (Space is not null) builder.Append(CultureInfo.InvariantCulture, $", Space = {Space}");
        return true;
    }

    private void CheckTls()
    {
        if (Tls is null) return;
        try
        {
            Credentials.Load(Tls.Authority, Tls.Certificate, Tls.Key);
        }
        catch (BadCredentialsException e)
        {
            var file = e.Path.Length == 0 ? "missing" : $"\"{e.Path}\"";
            throw new ArgumentException($"{nameof(Tls)}.{e.File} is {file}: {e.Message}.", e);
        }
    }

    private static void Check(TimeSpan value, string name)
    {
        if (value <= TimeSpan.Zero || value > TimeSpan.FromDays(1))
            throw new ArgumentException($"{name} is {value}; it must be greater than zero and at most one day.");
    }
}
