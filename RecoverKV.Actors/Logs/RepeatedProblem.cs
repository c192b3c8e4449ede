using RecoverKV.Client;

namespace RecoverKV.Actors.Logs;

/// <summary>Logs the problem of something that is retried: when the problem changes, and otherwise once a minute.
/// Thread-safe.</summary>
internal sealed class RepeatedProblem(LogEventType type, Action<LoggedEvent> log)
{
    private const long Interval = 60_000;
    private const int MaxLength = 900;
    private readonly Lock _gate = new();
    private (string? Problem, long At) _logged;

    public void Report(string problem)
    {
        lock (_gate)
        {
            var now = Environment.TickCount64;
            if (problem == _logged.Problem && now - _logged.At < Interval) return;
            _logged = (problem, now);
        }

        log(new LoggedEvent(type, Printable.Excerpt(problem, MaxLength)));
    }
}
