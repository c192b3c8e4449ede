using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Monitoring;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Access;

/// <summary>
/// Logs and counts refusals, failed logins and administrative actions. Each of the three has a rate limit of its own,
/// so that a flood of one cannot hide the others. The metrics count all events. Thread-safe.
/// </summary>
/// <param name="log">The node's log.</param>
/// <param name="metrics">The node's metrics.</param>
/// <param name="clock">Monotonic milliseconds.</param>
internal sealed class AuditLog(Action<LoggedEvent> log, NodeMetrics metrics, Func<long> clock)
{
    private readonly Allowance _refusals = new(burst: 20, interval: 1000);
    private readonly Allowance _logins = new(burst: 20, interval: 1000);
    private readonly Allowance _actions = new(burst: 1000, interval: 100);

    /// <summary>A reply has this error and text. It is a refusal unless it only reports a failed change.</summary>
    public void Replied(Principal principal, string from, AccessError error, string? text)
    {
        if (error is not (AccessError.Unauthenticated or AccessError.LoginEnded or AccessError.PermissionDenied))
            return;
        metrics.Count(AuthEvent.Denied);
        if (_refusals.Take(clock()) is { } skipped)
            Write(LogEvents.AccessDenied, $"Refused a request from {from}: {text}", principal.Name, skipped);
    }

    /// <summary>A login has succeeded.</summary>
    public void LoggedIn() => metrics.Count(AuthEvent.Login);

    /// <summary>A login has failed. A name that is no user's is not logged, because it may be a password.</summary>
    public void LoginFailed(string? user, string from, string reason) => FailedLogin("Refused", user, from, reason);

    /// <summary>The same, if the client was not refused: it needs no login, or is to ask another node.</summary>
    public void LoginIgnored(string? user, string from, string reason) => FailedLogin("Ignored", user, from, reason);

    /// <summary>A principal has done something that needs the role root.</summary>
    /// <param name="principal">The principal.</param>
    /// <param name="action">What it did, as a verb phrase in the infinitive.</param>
    public void Administered(Principal principal, string action)
    {
        metrics.Count(AuthEvent.Administration);
        if (_actions.Take(clock()) is { } skipped)
            Write(LogEvents.AdministrativeAction, $"Allowed {principal} to {action}", principal.Name, skipped);
    }

    /// <summary>A write that needs the role root has been applied.</summary>
    public void Applied(WriteRequest request) =>
        Administered(request.Principal ?? Principal.Anonymous, ActionText.Of(request.Command));

    private void FailedLogin(string outcome, string? user, string from, string reason)
    {
        metrics.Count(AuthEvent.Unauthenticated);
        if (_logins.Take(clock()) is not { } skipped) return;
        var name = user is null ? "" : $" as {Principal.Quote(user)}";
        Write(LogEvents.LoginFailed, $"{outcome} a login{name} from {from}: {reason}", user ?? "", skipped);
    }

    private void Write(LogEventType type, string message, string user, long skipped) => log(new LoggedEvent(
        type, skipped == 0 ? message : $"{message} ({skipped} earlier events of this kind were not logged)",
        ("user", user), ("skipped", skipped)));

    /// <summary>A token bucket that gains one token in each interval.</summary>
    private sealed class Allowance(int burst, long interval)
    {
        private readonly Lock _gate = new();
        private long _fullAt = long.MinValue;
        private long _skipped;

        /// <summary>How many events were skipped before this one; null if this one is skipped too.</summary>
        public long? Take(long now)
        {
            lock (_gate)
            {
                var next = Math.Max(_fullAt, now) + interval;
                if (next - now > burst * interval)
                {
                    _skipped++;
                    return null;
                }

                _fullAt = next;
                return Interlocked.Exchange(ref _skipped, 0);
            }
        }
    }
}
