using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Network;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Access;

/// <summary>What the handshake of a native client has established, and the logins that build on it.
/// Immutable.</summary>
/// <param name="address">The client's address.</param>
/// <param name="isEncrypted">Whether the connection uses TLS.</param>
/// <param name="certificate">The client's verified certificate, if it has shown one. It is not kept.</param>
internal sealed class ClientCredentials(EndPoint? address, bool isEncrypted, X509Certificate2? certificate)
{
    private readonly Origin _origin = new((address as IPEndPoint)?.Address, isEncrypted);
    private readonly bool _hasNodeCertificate =
        certificate is not null && NodeCertificate.NodesOf(certificate).Count == 1;

    /// <summary>The principal until the client logs in.</summary>
    public Principal Principal { get; } = Principal.Of(certificate);

    /// <summary>Random bytes for the handshake, which a node's proof must cover.</summary>
    public byte[] Nonce { get; } = RandomNumberGenerator.GetBytes(16);

    /// <summary>Checks a login.</summary>
    public async Task<Login> LoginAsync(LoginRequest request, ListenerContext context, NodeAccess access)
    {
        // The caller is the replica's executor.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        if (request.ActsAs is not { } principal)
        {
            if (request.Token == PasswordLogin.NoToken && !access.AcceptsPasswords(_origin))
                return Login.Failed(LoginStatus.NeedsTls, NodeAccess.PasswordsNeedTls);
            return request.Token.Length > 0
                ? await access.ResumeAsync(request.Token, _origin, passwordFollows: true).ConfigureAwait(false)
                : await access.LoginAsync(request.Name, request.Password, _origin).ConfigureAwait(false);
        }

        if ((context.Tls is null || _hasNodeCertificate)
            && AddressesOf(context).Any(address => CryptographicOperations.FixedTimeEquals(
                Delegation.Proof(ClusterSecret.ForDelegation(context.Settings).Value, address, Nonce, principal),
                request.Proof.Span)))
            return Login.Done(principal);

        const string reason = "only a node may act for others; its certificate or its secret does not match";
        access.Audit.LoginFailed(null, $"{_origin}", reason);
        return Login.Failed(LoginStatus.Refused, reason);
    }

    // The two differ while a node waits for its new address to be recorded.
    private static IEnumerable<string> AddressesOf(ListenerContext context) =>
    [
        context.Settings.Self.Endpoint,
        .. context.Membership.View?.AllNodes.Where(node => node.Node == context.Self).Select(n => n.Endpoint) ?? [],
    ];
}
