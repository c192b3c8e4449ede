using System.Buffers.Binary;
using System.Buffers.Text;
using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text;
using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Access;

/// <summary>
/// Issues and verifies tokens. A token is an expiry time, a heartbeat's stamp and a user's name, signed with that
/// user's password hash. So every node can verify it, and it ends with the password. A node that has verified a token
/// also accepts it for as long as it is used there, because many of etcd's clients never log in again. Thread-safe.
/// </summary>
/// <remarks>The <see cref="HeartbeatTimeline"/> decides whether a token has expired. The expiry time, which is on the
/// issuer's wall clock, counts only where the timeline cannot tell.</remarks>
/// <param name="lifetime">For how long a token is valid after its issue, or after its last use on this node.</param>
/// <param name="time">The wall clock and the monotonic clock.</param>
internal sealed class Tokens(TimeSpan lifetime, TimeProvider time)
{
    private const int SignatureBytes = 32, ViewAt = SignatureBytes + 8, RoundAt = ViewAt + 4, NameAt = RoundAt + 4;
    private const int MaxRemembered = 100_000;

    // How far the issuer's wall clock may be ahead. Without a bound, no token would expire on a node that is in 1970.
    private const long MaxClockLead = 60 * 60 * 1000;

    private readonly ConcurrentDictionary<string, Use> _used = new(StringComparer.Ordinal);
    private int _count;

    private sealed class Use(Login login, ReadOnlyMemory<byte> hash)
    {
        public Login Login { get; } = login;
        public ReadOnlyMemory<byte> Hash { get; } = hash;
        public long Until { get; set; }
    }

    /// <summary>The heartbeats that this node has received.</summary>
    public HeartbeatTimeline Heartbeats { get; } = new((long)lifetime.TotalMilliseconds, () => Monotonic(time));

    /// <summary>The id of the key space, which the signature covers, because a restored space has the same password
    /// hashes as its source. Empty for the default space.</summary>
    public byte[] Scope { get; init; } = [];

    private long WallClock => time.GetUtcNow().ToUnixTimeMilliseconds();

    private long Lifetime => (long)lifetime.TotalMilliseconds;

    /// <summary>The login of a user whose password has been verified.</summary>
    public Login Issue(UserEntry user)
    {
        byte[] token = [.. new byte[NameAt], .. Encoding.UTF8.GetBytes(user.Name)];
        BinaryPrimitives.WriteInt64LittleEndian(token.AsSpan(SignatureBytes), WallClock + Lifetime);
        var stamp = Heartbeats.Current ?? default;
        BinaryPrimitives.WriteInt32LittleEndian(token.AsSpan(ViewAt), stamp.View);
        BinaryPrimitives.WriteInt32LittleEndian(token.AsSpan(RoundAt), stamp.Round);
        Sign(user, token).CopyTo(token, 0);
        return LoginOf(user, Base64Url.EncodeToString(token));
    }

    /// <summary>The login of a token; null unless it is valid now in this state.</summary>
    public Login? Verify(string token, AccessState state)
    {
        var now = Monotonic(time);
        if (!_used.TryGetValue(token, out var use) || use.Until <= now)
        {
            if (Open(token, state) is not var (user, bytes) || HasExpired(bytes)) return null;
            Remember(token, use = new Use(LoginOf(user, token), user.Hash), now);
        }

        if (state.RightsOf(use.Login.Principal)?.User?.Hash.Span.SequenceEqual(use.Hash.Span) != true) return null;
        use.Until = now + Lifetime;
        return use.Login;
    }

    /// <summary>The user that a token was issued to, even if it has expired; null unless its signature is
    /// valid.</summary>
    public string? UserOf(string token, AccessState state) => Open(token, state)?.User.Name;

    private static long Monotonic(TimeProvider time) => (long)time.GetElapsedTime(0).TotalMilliseconds;

    private static Login LoginOf(UserEntry user, string token) =>
        Login.Done(new Principal(PrincipalKind.User, user.Name, user.Login), token);

    private byte[] Sign(UserEntry user, ReadOnlySpan<byte> token) =>
        HMACSHA256.HashData([.. user.Hash.Span, .. Scope], token[SignatureBytes..]);

    private (UserEntry User, byte[] Bytes)? Open(string text, AccessState state)
    {
        if (text.Length > 2 * (NameAt + Principal.MaxNameBytes) || !Base64Url.IsValid(text)) return null;
        var bytes = Base64Url.DecodeFromChars(text);
        var token = bytes.AsSpan();
        return token.Length > NameAt
            && state.Users.GetValueOrDefault(Encoding.UTF8.GetString(token[NameAt..])) is { Hash.IsEmpty: false } user
            && CryptographicOperations.FixedTimeEquals(Sign(user, token), token[..SignatureBytes])
                ? (user, bytes)
                : null;
    }

    private bool HasExpired(ReadOnlySpan<byte> token)
    {
        var stamp = new HeartbeatTimeline.Stamp(
            BinaryPrimitives.ReadInt32LittleEndian(token[ViewAt..]),
            BinaryPrimitives.ReadInt32LittleEndian(token[RoundAt..]));
        var left = BinaryPrimitives.ReadInt64LittleEndian(token[SignatureBytes..]) - WallClock;
        return Heartbeats.HasExpired(stamp) ?? (left <= 0 || left > Lifetime + MaxClockLead);
    }

    private void Remember(string token, Use use, long now)
    {
        if (Interlocked.Increment(ref _count) > MaxRemembered)
        {
            foreach (var (other, last) in _used)
                if (last.Until <= now) _used.TryRemove(other, out _);
            if (_used.Count > MaxRemembered / 2) _used.Clear();
            _count = _used.Count;
        }

        _used[token] = use;
    }
}
