namespace RecoverKV.Actors.Access;

/// <summary>Counts wrong passwords by their source, in windows of one minute. A password that is repeated counts once,
/// because it is no new guess. No user is ever locked out from everywhere, because anybody could then lock out root.
/// Thread-safe.</summary>
/// <param name="clock">Monotonic milliseconds.</param>
internal sealed class LoginAttempts(Func<long> clock)
{
    /// <summary>The wrong passwords that one source may try in a window for one name, and for all names.</summary>
    public const int PerName = 5, PerSource = 50;

    private const long Window = 60_000;

    private readonly Lock _gate = new();

    // Each entry costs its sender the time of one hash, so there are only hundreds.
    private readonly Dictionary<(string Source, string? Name), (HashSet<Guess> Wrong, long Until)> _windows = [];

    /// <summary>A name, and a keyed hash of the password that was tried for it.</summary>
    public readonly record struct Guess(string Name, UInt128 Password);

    /// <summary>The seconds until this source may try this name again; 0 if it may now.</summary>
    public long Wait(string source, string name)
    {
        lock (_gate) return Math.Max(Wait((source, name), PerName), Wait((source, null), PerSource));
    }

    /// <summary>Whether this guess is known to be wrong, and has been counted for this source.</summary>
    public bool IsRepeated(string source, Guess guess)
    {
        lock (_gate)
        {
            return _windows.TryGetValue((source, guess.Name), out var window) && window.Until > clock()
                && window.Wrong.Contains(guess);
        }
    }

    /// <summary>A password was wrong.</summary>
    public void Failed(string source, Guess guess)
    {
        lock (_gate)
        {
            var now = clock();
            foreach (var (key, window) in _windows)
                if (window.Until <= now) _windows.Remove(key);
            foreach (var key in ((string, string?)[])[(source, guess.Name), (source, null)])
            {
                if (!_windows.TryGetValue(key, out var window)) _windows.Add(key, window = ([], now + Window));
                window.Wrong.Add(guess);
            }
        }
    }

    private long Wait((string, string?) key, int limit) =>
        _windows.TryGetValue(key, out var window) && window.Wrong.Count >= limit
            ? Math.Max(0, (window.Until - clock() + 999) / 1000)
            : 0;
}
