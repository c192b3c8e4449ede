using System.Diagnostics;
using System.Globalization;

namespace RecoverKV.Client.Health;

/// <summary>Whether a part of an application works, since when, and why not.</summary>
/// <param name="Name">The part, such as "view of prices/".</param>
/// <param name="Problem">Null if it works.</param>
/// <param name="Since">When it started or stopped working.</param>
/// <param name="Age">For how long that has been so, by the monotonic clock.</param>
internal sealed record PartStatus(string Name, string? Problem, DateTimeOffset Since, TimeSpan Age)
{
    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture,
        $"The {Name} has {(Problem is null ? "" : "not ")}been working since {Since:u}. {Problem}").TrimEnd();
}

/// <summary>The one state of a recipe or an integration, which the health check reads and the log follows. It is
/// sampled every second until it is disposed. Thread-safe.</summary>
internal sealed class PartState : IDisposable
{
    /// <summary>The problem of a part that has not failed, and does not work yet.</summary>
    internal const string Starting = "It is starting.";

    // A shorter interruption, such as a fail-over, is not logged.
    private static readonly TimeSpan Tolerance = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan FailureTime = TimeSpan.FromSeconds(15);

    private readonly PeriodicTimer _timer = new(TimeSpan.FromSeconds(1));
    private readonly Lock _gate = new();
    private readonly PartRegistry _registry;
    private readonly string _name;
    private readonly Func<string?> _problem;
    private (bool Works, DateTimeOffset Time, long Timestamp) _since =
        (false, DateTimeOffset.UtcNow, Stopwatch.GetTimestamp());
    private (string Reason, long At)? _failure;
    private volatile string? _logged;

    /// <param name="registry">Lists it for the health check.</param>
    /// <param name="name">Names it.</param>
    /// <param name="problem">Says why it does not work now, or null. It must not block.</param>
    /// <param name="log">Receives each change, on the thread pool.</param>
    internal PartState(PartRegistry registry, string name, Func<string?> problem, Action<PartStatus> log)
    {
        (_registry, _name, _problem) = (registry, name, problem);
        registry.Add(this);
        using (ExecutionContext.SuppressFlow()) _ = Task.Run(() => FollowAsync(log));
    }

    internal PartStatus Read()
    {
        var problem = _problem();
        lock (_gate)
        {
            if (_failure is var (reason, at) && Stopwatch.GetElapsedTime(at) < FailureTime) problem ??= reason;
            if (_since.Works != problem is null)
                _since = (problem is null, DateTimeOffset.UtcNow, Stopwatch.GetTimestamp());
            return new PartStatus(_name, problem, _since.Time, Stopwatch.GetElapsedTime(_since.Timestamp));
        }
    }

    /// <summary>Reports the outcome of an operation that may never be repeated. A failure counts until the next
    /// outcome, for at most 15 seconds.</summary>
    internal void Report(string? failure)
    {
        lock (_gate) _failure = failure is null ? null : (Printable.Excerpt(failure, 2000), Stopwatch.GetTimestamp());
    }

    /// <summary>Logs the present problem again, for a new logger.</summary>
    internal void Repeat() => _logged = null;

    public void Dispose()
    {
        _timer.Dispose();
        _registry.Remove(this);
    }

    private async Task FollowAsync(Action<PartStatus> log)
    {
        while (await _timer.WaitForNextTickAsync().ConfigureAwait(false))
        {
            var status = Read();
            if (status.Problem == _logged || status.Problem == Starting || _logged is null && status.Age < Tolerance)
                continue;
            _logged = status.Problem;
            // A logger may throw.
            await Task.Run(() => log(status)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
