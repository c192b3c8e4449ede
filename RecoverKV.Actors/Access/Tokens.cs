using System.Buffers.Binary;
using System.Buffers.Text;
using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text;
using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Access;

/// <summary>
/// Issues and verifies tokens. A token is an expiry time, random bytes and a user's name, signed with that user's
/// password hash. So every node can verify it, and it ends with the password. A node that has verified a token also
/// accepts it for as long as it is used there, because many of etcd's clients never log in again. Thread-safe.
/// </summary>
/// <param name="lifetime">For how long a token is valid after its issue, or after its last use on this node.</param>
/// <param name="time">The wall clock, which nodes roughly share.</param>
internal sealed class Tokens(TimeSpan lifetime, TimeProvider time)
{
    private const int SignatureBytes = 32, RandomAt = SignatureBytes + 8, NameAt = RandomAt + 8;
    private const int MaxRemembered = 100_000;

    private readonly ConcurrentDictionary<string, Use> _used = new(StringComparer.Ordinal);
    private int _count;

    private sealed class Use(Login login, ReadOnlyMemory<byte> hash)
    {
        public Login Login { get; } = login;
        public ReadOnlyMemory<byte> Hash { get; } = hash;
        public long Until { get; set; }
    }

    private long Now => time.GetUtcNow().ToUnixTimeMilliseconds();

    private long Lifetime => (long)lifetime.TotalMilliseconds;

    /// <summary>The login of a user whose password has been verified.</summary>
    public Login Issue(UserEntry user)
    {
        byte[] token = [.. new byte[NameAt], .. Encoding.UTF8.GetBytes(user.Name)];
        BinaryPrimitives.WriteInt64LittleEndian(token.AsSpan(SignatureBytes), Now + Lifetime);
        RandomNumberGenerator.Fill(token.AsSpan(RandomAt..NameAt));
        Sign(user, token).CopyTo(token, 0);
        return LoginOf(user, Base64Url.EncodeToString(token));
    }

    /// <summary>The login of a token; null unless it is valid now in this state.</summary>
    public Login? Verify(string token, AccessState state)
    {
        var now = Now;
        if (!_used.TryGetValue(token, out var use) || use.Until <= now)
        {
            if (Open(token, state, now) is not { } user) return null;
            Remember(token, use = new Use(LoginOf(user, token), user.Hash), now);
        }

        if (state.RightsOf(use.Login.Principal)?.User?.Hash.Span.SequenceEqual(use.Hash.Span) != true) return null;
        use.Until = now + Lifetime;
        return use.Login;
    }

    private static Login LoginOf(UserEntry user, string token) =>
        Login.Done(new Principal(PrincipalKind.User, user.Name, user.Login), token);

    private static byte[] Sign(UserEntry user, ReadOnlySpan<byte> token) =>
        HMACSHA256.HashData(user.Hash.Span, token[SignatureBytes..]);

    private static UserEntry? Open(string text, AccessState state, long now)
    {
        if (text.Length > 2 * (NameAt + Principal.MaxNameBytes) || !Base64Url.IsValid(text)) return null;
        var token = Base64Url.DecodeFromChars(text).AsSpan();
        return token.Length > NameAt && now < BinaryPrimitives.ReadInt64LittleEndian(token[SignatureBytes..])
            && state.Users.GetValueOrDefault(Encoding.UTF8.GetString(token[NameAt..])) is { Hash.IsEmpty: false } user
            && CryptographicOperations.FixedTimeEquals(Sign(user, token), token[..SignatureBytes])
                ? user
                : null;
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
