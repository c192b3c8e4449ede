namespace RecoverKV.Actors.Access;

/// <summary>Counts failed logins by their source, in windows of one minute. No user is ever locked out from everywhere,
/// because anybody could then lock out root. Thread-safe.</summary>
/// <param name="clock">Monotonic milliseconds.</param>
internal sealed class LoginAttempts(Func<long> clock)
{
    /// <summary>The failures that one source may have in a window for one name, and for all names together.</summary>
    public const int PerName = 5, PerSource = 50;

    private const long Window = 60_000;

    private readonly Lock _gate = new();

    // Each entry costs its sender the time of one hash, so there are only hundreds.
    private readonly Dictionary<(string Source, string? Name), (int Failures, long Until)> _windows = [];

    /// <summary>The seconds until this source may try this name again; 0 if it may now.</summary>
    public long Wait(string source, string name)
    {
        lock (_gate) return Math.Max(Wait((source, name), PerName), Wait((source, null), PerSource));
    }

    /// <summary>A password was wrong.</summary>
    public void Failed(string source, string name)
    {
        lock (_gate)
        {
            var now = clock();
            foreach (var (key, window) in _windows)
                if (window.Until <= now) _windows.Remove(key);
            foreach (var key in ((string, string?)[])[(source, name), (source, null)])
            {
                var (failures, until) = _windows.GetValueOrDefault(key, (0, now + Window));
                _windows[key] = (failures + 1, until);
            }
        }
    }

    private long Wait((string, string?) key, int limit) =>
        _windows.TryGetValue(key, out var window) && window.Failures >= limit
            ? Math.Max(0, (window.Until - clock() + 999) / 1000)
            : 0;
}
