using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Text;
using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Access;

/// <summary>
/// Verifies passwords on threads of their own, with half of the CPUs at most, and limits failed attempts. It remembers
/// a keyed hash of each user's last correct password, so that short-lived clients do not each cost a slow hash.
/// Thread-safe.
/// </summary>
/// <param name="clock">Monotonic milliseconds.</param>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore has no wait handle and needs no disposal.")]
internal sealed class PasswordVerifier(Func<long> clock)
{
    /// <summary>How many passwords are hashed at the same time.</summary>
    public static readonly int MaxHashes = Math.Clamp(Environment.ProcessorCount / 2, 1, 4);

    private const int MaxWaiting = 1024;
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(10);

    private readonly SemaphoreSlim _turns = new(MaxHashes);
    private readonly LoginAttempts _attempts = new(clock);
    private readonly byte[] _key = RandomNumberGenerator.GetBytes(32);
    private readonly ConcurrentDictionary<string, byte[]> _verified = new(StringComparer.Ordinal);
    private int _waiting;

    /// <summary>Returns Done, Refused, TooManyAttempts or Unavailable.</summary>
    /// <param name="name">The name that was given.</param>
    /// <param name="user">The user of that name; null if there is none, which takes as long to find out.</param>
    /// <param name="password">The password that was given.</param>
    /// <param name="origin">From where.</param>
    public async Task<LoginStatus> VerifyAsync(string name, UserEntry? user, string password, Origin origin)
    {
        if (Wait(name, origin) > 0) return LoginStatus.TooManyAttempts;
        var hasTurn = Interlocked.Increment(ref _waiting) <= MaxWaiting
            && await _turns.WaitAsync(MaxWait).ConfigureAwait(false);
        Interlocked.Decrement(ref _waiting);
        if (!hasTurn) return LoginStatus.Unavailable;
        try
        {
            // Attempts that arrive together must not all pass the limit.
            if (Wait(name, origin) > 0) return LoginStatus.TooManyAttempts;
            if (await MatchesAsync(user, password).ConfigureAwait(false)) return LoginStatus.Done;
            _attempts.Failed(origin.Source, name);
            return LoginStatus.Refused;
        }
        finally
        {
            _turns.Release();
        }
    }

    /// <summary>The seconds until this name may be tried again from there; 0 if it may now.</summary>
    public long Wait(string name, Origin origin) => _attempts.Wait(origin.Source, name);

    private async Task<bool> MatchesAsync(UserEntry? user, string password)
    {
        var hash = user is { Hash.IsEmpty: false } ? user.Hash : PasswordHash.Decoy;
        var quick = HMACSHA256.HashData(_key, (byte[])[.. hash.Span, .. Encoding.UTF8.GetBytes(password)]);
        if (user is not null && _verified.TryGetValue(user.Name, out var known)
            && CryptographicOperations.FixedTimeEquals(known, quick))
            return true;
        var matches = await Task.Factory.StartNew(
            () => PasswordHash.Matches(hash.Span, password), CancellationToken.None, TaskCreationOptions.LongRunning,
            TaskScheduler.Default).ConfigureAwait(false);
        if (!matches || user is null) return false;
        _verified[user.Name] = quick;
        return true;
    }
}
