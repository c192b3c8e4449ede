using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace RecoverKV.Client.Contracts;

/// <summary>The kinds of <see cref="Principal"/>.</summary>
internal enum PrincipalKind
{
    /// <summary>A client that has not said who it is.</summary>
    Anonymous = 0,

    /// <summary>A user.</summary>
    User = 1,

    /// <summary>The original's gRPC endpoint: a user that may also read and write the reserved prefix.</summary>
    GrpcEndpoint = 2,

    /// <summary>A node, which may do everything.</summary>
    Node = 3,
}

/// <summary>The identity of a caller, as the node established it. Whether that user exists, and what it may do, is
/// decided at the request's place in the log.</summary>
/// <param name="Kind">Its kind.</param>
/// <param name="Name">The name of the user.</param>
/// <param name="Login">The uid of the write that set the password with which the user logged in; 0 for a user that a
/// certificate or a setting names.</param>
internal sealed record Principal(PrincipalKind Kind, string Name = "", long Login = 0)
{
    /// <summary>The longest name of a user or a role, in UTF-8 bytes.</summary>
    internal const int MaxNameBytes = 128;

    /// <summary>The name of the administrator, and of the role that may do everything.</summary>
    internal const string Root = "root";

    /// <summary>The role whose users may take backups. The prefix keeps an existing role named "backup" from gaining
    /// that right.</summary>
    internal const string BackupRole = "recoverkv:backup";

    private const string CommonNameOid = "2.5.4.3";

    internal static Principal Anonymous { get; } = new(PrincipalKind.Anonymous);

    internal static Principal Node { get; } = new(PrincipalKind.Node);

    /// <summary>A user that a certificate or a setting names; anonymous if no user can have the name.</summary>
    internal static Principal Named(string? name) =>
        name is not null && IsName(name) ? new Principal(PrincipalKind.User, name) : Anonymous;

    /// <summary>The user of a verified certificate: its last common name in the encoded order, as in etcd. Directory
    /// services put the names of containers before it.</summary>
    internal static Principal Of(X509Certificate2? certificate)
    {
        try
        {
            var parts = certificate?.SubjectName.EnumerateRelativeDistinguishedNames(reversed: false) ?? [];
            return Named(parts.SelectMany(CommonNames).LastOrDefault());
        }
        catch (Exception e) when (e is AsnContentException or CryptographicException or ArgumentException)
        {
            // The name is not text.
            return Anonymous;
        }
    }

    // One part can have several attributes, as in CN=app+UID=7, which .NET does not enumerate.
    private static IEnumerable<string> CommonNames(X500RelativeDistinguishedName part)
    {
        for (var all = new AsnReader(part.RawData, AsnEncodingRules.BER).ReadSetOf(); all.HasData;)
        {
            var attribute = all.ReadSequence();
            if (attribute.ReadObjectIdentifier() == CommonNameOid)
                yield return attribute.ReadCharacterString((UniversalTagNumber)attribute.PeekTag().TagValue);
        }
    }

    /// <summary>Whether a user or a role can have this name.</summary>
    internal static bool IsName(string name) =>
        name.Length > 0 && Encoding.UTF8.GetByteCount(name) <= MaxNameBytes && !name.Any(char.IsControl);

    /// <summary>A name as messages and logs show it. Replicas store it in refusals, so it is a format.</summary>
    internal static string Quote(string name) => $"'{Printable.Excerpt(name, MaxNameBytes, mask: "?")}'";

    /// <inheritdoc/>
    public override string ToString() => Kind switch
    {
        PrincipalKind.Node => "a node",
        _ when Name.Length > 0 => $"user {Quote(Name)}",
        _ => "an anonymous client",
    };
}
