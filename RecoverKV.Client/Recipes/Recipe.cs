using RecoverKV.Client.Health;

namespace RecoverKV.Client.Recipes;

/// <summary>Repeats an attempt, such as a leader's term, until it is stopped or its client is disposed.</summary>
internal abstract class Recipe(IRecoverKvClient client, string kind, string name, IRecipeLog log, TimeProvider? time)
{
    private const int MaxLogged = 2000;

    // Both count from the start of an attempt, so the end of a long term or of an outage is followed by no pause.
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1), RefusedInterval = TimeSpan.FromSeconds(5);

    private volatile string? _failure = PartState.Starting;
    private volatile Lease? _lease;

    /// <summary>Where the health check finds its state; by default with the client.</summary>
    internal PartRegistry Parts { get; init; } = PartRegistry.Of(client);

    /// <summary>The election or key, for the log.</summary>
    protected string Name { get; } = Printable.Excerpt(name, MaxLogged);

    protected IRecoverKvClient Client { get; } = client;

    protected TimeProvider Time { get; } = time ?? TimeProvider.System;

    /// <summary>Null until it runs.</summary>
    protected PartState? State { get; private set; }

    /// <summary>Why it does not work; null while it has a lease.</summary>
    protected string? Problem => (_failure, _lease) switch
    {
        (null, null) => LazyClient.ProblemOf(Client),
        (null, { Lost.IsCancellationRequested: false }) => null,
        var (failure, _) => LazyClient.ProblemOf(Client) ?? failure ?? "Its lease was revoked or could not be renewed.",
    };

    internal static TimeSpan Checked(TimeSpan timeToLive)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(timeToLive, TimeSpan.Zero);
        return timeToLive;
    }

    internal virtual async Task RunAsync(CancellationToken stop)
    {
        using var state = State = new PartState(Parts, $"{kind} {Name}", () => Problem, log.StateChanged);
        for (string? reported = null; !stop.IsCancellationRequested;)
        {
            var (started, interval) = (Time.GetTimestamp(), Interval);
            try
            {
                await AttemptAsync(stop).ConfigureAwait(false);
                reported = null;
            }
            catch (Exception e) when (
                stop.IsCancellationRequested && e is OperationCanceledException or ObjectDisposedException)
            {
                return;
            }
            catch (Exception e) when (!LazyClient.IsDisposal(Client, e))
            {
                var reason = Printable.Excerpt(e.Message, MaxLogged);
                if (NeedsPerson(e)) interval = RefusedInterval;
                // Each campaign has a new key, which a denial names.
                var cause = e is PermissionDeniedException ? nameof(PermissionDeniedException) : reason;
                if (cause != reported || _failure is null) _failure = reason;
                log.Interrupted(kind, Name, reason, NeedsPerson(e), isRepeated: cause == reported);
                reported = cause;
            }

            if (interval - Time.GetElapsedTime(started) is { Ticks: > 0 } pause)
                await Task.Delay(pause, Time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>False for a failure that ends by itself, such as an outage.</summary>
    internal static bool NeedsPerson(Exception failure) =>
        failure is not (RecoverKvException { IsUnanswered: true } or LeaseUnknownException or TakenException);

    protected abstract Task AttemptAsync(CancellationToken stop);

    /// <summary>It works for as long as this lease lasts, or without one while its client does.</summary>
    protected void WorksWith(Lease? lease) => (_lease, _failure) = (lease, null);

    protected void Stalls(string reason) => _failure = reason;
}
