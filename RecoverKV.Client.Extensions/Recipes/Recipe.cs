using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using RecoverKV.Client.Network;

namespace RecoverKV.Client.Extensions.Recipes;

/// <summary>Repeats an attempt, such as a leader's term, until it is stopped or its client is disposed.</summary>
internal abstract class Recipe(IRecoverKvClient client, string kind, string name, ILogger? logger, TimeProvider? time)
{
    private const int MaxLogged = 2000;

    // Both count from the start of an attempt, so the end of a long term or of an outage is followed by no pause.
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1), RefusedInterval = TimeSpan.FromSeconds(5);

    /// <summary>The election or key, for the log.</summary>
    protected string Name { get; } = LogSanitizer.Clean(name, MaxLogged);

    protected IRecoverKvClient Client { get; } = client;

    protected ILogger Logger { get; } = logger ?? NullLogger.Instance;

    protected TimeProvider Time { get; } = time ?? TimeProvider.System;

    internal static TimeSpan Checked(TimeSpan timeToLive)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(timeToLive, TimeSpan.Zero);
        return timeToLive;
    }

    internal virtual async Task RunAsync(CancellationToken stop)
    {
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
                var (reason, level) = (LogSanitizer.Clean(e.Message, MaxLogged), LevelOf(e));
                if (level == LogLevel.Error) interval = RefusedInterval;
                // Each campaign has a new key, which a denial names.
                var cause = e is PermissionDeniedException ? nameof(PermissionDeniedException) : reason;
                if (cause == reported) level = LogLevel.Debug;
                ClusterLog.RecipeInterrupted(Logger, level, kind, Name, reason);
                reported = cause;
            }

            if (interval - Time.GetElapsedTime(started) is { Ticks: > 0 } pause)
                await Task.Delay(pause, Time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    protected abstract Task AttemptAsync(CancellationToken stop);

    /// <summary>What an outage causes is a warning. Anything else needs a person.</summary>
    protected static LogLevel LevelOf(Exception failure) =>
        failure is RecoverKvException { IsUnanswered: true } or LeaseUnknownException
            ? LogLevel.Warning
            : LogLevel.Error;
}
