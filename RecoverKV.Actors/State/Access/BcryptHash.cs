using System.Text;
using System.Text.RegularExpressions;

namespace RecoverKV.Actors.State;

/// <summary>A password hash of etcd, followed by random bytes. Those keep the holder of an old snapshot from signing
/// tokens. It enters a state only from a snapshot, and never through the log.</summary>
internal static partial class BcryptHash
{
    /// <summary>bcrypt ignores the rest of a longer password.</summary>
    public const int MaxPasswordBytes = 72;

    public const int SecretLength = 16;

    private const int Length = 60;

    /// <summary>Whether it is a hash with a cost from 4 to 16. A higher cost would take many seconds for a login.
    /// </summary>
    public static bool IsValid(ReadOnlySpan<byte> hash) =>
        hash.Length == Length + SecretLength && Pattern.IsMatch(Encoding.ASCII.GetString(hash[..Length]));

    public static bool Matches(ReadOnlySpan<byte> hash, string password) =>
        BCrypt.Net.BCrypt.Verify(password, Encoding.ASCII.GetString(hash[..Length]));

    /// <summary>Empty for any other kind of hash.</summary>
    public static ReadOnlyMemory<byte> ForEtcd(ReadOnlyMemory<byte> hash) =>
        IsValid(hash.Span) ? hash[..Length] : default;

    [GeneratedRegex(@"^\$2[aby]\$(0[4-9]|1[0-6])\$[./A-Za-z0-9]{53}$")]
    private static partial Regex Pattern { get; }
}
