using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Text;
using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Access;

/// <summary>
/// Verifies passwords on threads of their own, with half of the CPUs at most, and limits failed attempts. It remembers
/// a keyed hash of each user's last correct password, so that short-lived clients neither cost a slow hash nor wait
/// for those of others. Thread-safe.
/// </summary>
/// <param name="clock">Monotonic milliseconds.</param>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore has no wait handle and needs no disposal.")]
internal sealed class PasswordVerifier(Func<long> clock)
{
    /// <summary>How many passwords are hashed at the same time.</summary>
    public static readonly int MaxHashes = Math.Clamp(Environment.ProcessorCount / 2, 1, 4);

    private const int MaxWaiting = 4096;

    // A login that cannot be canceled waits only for as long as a native client does.
    private static readonly TimeSpan ShortWait = TimeSpan.FromSeconds(10), LongWait = TimeSpan.FromMinutes(10);

    private readonly SemaphoreSlim _turns = new(MaxHashes);
    private readonly LoginAttempts _attempts = new(clock);

    // Wrong passwords that were compared with a remembered one. They count at once, not only when their slow hash ends.
    private readonly LoginAttempts _guesses = new(clock);
    private readonly Lock _guessing = new();
    private readonly byte[] _key = RandomNumberGenerator.GetBytes(32);
    private readonly ConcurrentDictionary<string, byte[]> _verified = new(StringComparer.Ordinal);
    private int _waiting;

    /// <summary>Returns Done, Refused, TooManyAttempts or Unavailable.</summary>
    /// <param name="name">The name that was given.</param>
    /// <param name="user">The user of that name; null if there is none, which takes as long to find out.</param>
    /// <param name="password">The password that was given.</param>
    /// <param name="origin">From where.</param>
    /// <param name="cancellation">Ends the wait for its turn.</param>
    public async Task<LoginStatus> VerifyAsync(
        string name, UserEntry? user, string password, Origin origin, CancellationToken cancellation = default)
    {
        if (Wait(name, origin) > 0) return LoginStatus.TooManyAttempts;
        var hash = user is { Hash.IsEmpty: false } ? user.Hash : PasswordHash.Decoy;
        var quick = HMACSHA256.HashData(_key, (byte[])[.. hash.Span, .. Encoding.UTF8.GetBytes(password)]);
        var guess = new LoginAttempts.Guess(name, BinaryPrimitives.ReadUInt128LittleEndian(quick));
        if (_attempts.IsRepeated(origin.Source, guess)) return LoginStatus.Refused;
        if (user is not null && MatchesAtOnce(user, quick, guess, origin)) return LoginStatus.Done;
        if (!await TakeTurnAsync(cancellation).ConfigureAwait(false)) return LoginStatus.Unavailable;
        try
        {
            // Attempts that arrive together must not all pass the limit.
            if (Wait(name, origin) > 0) return LoginStatus.TooManyAttempts;
            if (_attempts.IsRepeated(origin.Source, guess)) return LoginStatus.Refused;
            if (user is not null && IsRemembered(user, quick)) return LoginStatus.Done;
            var matches = await Task.Factory.StartNew(
                () => Matches(hash.Span, password), CancellationToken.None,
                TaskCreationOptions.LongRunning, TaskScheduler.Default).ConfigureAwait(false);
            if (matches && user is not null)
            {
                _verified[user.Name] = quick;
                return LoginStatus.Done;
            }

            _attempts.Failed(origin.Source, guess);
            return LoginStatus.Refused;
        }
        finally
        {
            _turns.Release();
        }
    }

    /// <summary>The seconds until this name may be tried again from there; 0 if it may now.</summary>
    public long Wait(string name, Origin origin) => _attempts.Wait(origin.Source, name);

    private static bool Matches(ReadOnlySpan<byte> hash, string password) =>
        BcryptHash.IsValid(hash) ? BcryptHash.Matches(hash, password) : PasswordHash.Matches(hash, password);

    private bool IsRemembered(UserEntry user, byte[] quick) =>
        _verified.TryGetValue(user.Name, out var known) && CryptographicOperations.FixedTimeEquals(known, quick);

    private bool MatchesAtOnce(UserEntry user, byte[] quick, LoginAttempts.Guess guess, Origin origin)
    {
        lock (_guessing)
        {
            if (!_verified.ContainsKey(user.Name) || _guesses.Wait(origin.Source, user.Name) > 0) return false;
            if (IsRemembered(user, quick)) return true;
            _guesses.Failed(origin.Source, guess);
            return false;
        }
    }

    private async Task<bool> TakeTurnAsync(CancellationToken cancellation)
    {
        try
        {
            return Interlocked.Increment(ref _waiting) <= MaxWaiting
                && await _turns.WaitAsync(cancellation.CanBeCanceled ? LongWait : ShortWait, cancellation)
                    .ConfigureAwait(false);
        }
        finally
        {
            Interlocked.Decrement(ref _waiting);
        }
    }
}
