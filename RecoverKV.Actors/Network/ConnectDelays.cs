using System.Diagnostics;
using RecoverKV.Actors.Threading;
using RecoverKV.Client.Connection;

namespace RecoverKV.Actors.Network;

/// <summary>
/// Extends the time limits of connections for peers that are slow. A caller gives up an attempt after a short time, so
/// that it notices a healed partition soon. One such attempt for each address continues in the background, and measures
/// what the next one needs. A peer that does not respond adds nothing. Thread-safe.
/// </summary>
internal sealed class ConnectDelays
{
    /// <summary>The longest attempt that is measured.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromMinutes(10);

    private static readonly TimeSpan Ordinary = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly Dictionary<ContactPoint, (TimeSpan Extra, long At)> _delays = [];
    private readonly Dictionary<ContactPoint, CancellationTokenSource> _overdue = [];
    private bool _isClosed;

    private sealed record Start(TimeSpan Allowed)
    {
        public long At { get; } = Stopwatch.GetTimestamp();
    }

    /// <summary>The extra time for a peer whose address is not known.</summary>
    public TimeSpan Longest
    {
        get
        {
            lock (_gate) return _delays.Count == 0 ? TimeSpan.Zero : _delays.Keys.Max(Of);
        }
    }

    /// <summary>Runs an attempt for the timeout and the address's extra time.</summary>
    /// <exception cref="OperationCanceledException">The time is over.</exception>
    public async Task<PeerConnection> RunAsync(
        ContactPoint at, TimeSpan timeout, Func<CancellationToken, Task<PeerConnection>> connect)
    {
        var (limit, start) = (new CancellationTokenSource(Limit, NodeThreads.Time), new Start(timeout + Of(at)));
        var attempt = connect(limit.Token);
        await ((Task)attempt).WaitAsync(start.Allowed, NodeThreads.Time)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!attempt.IsCompleted)
        {
            _ = MeasureAsync(at, attempt, limit, start);
            throw new OperationCanceledException();
        }

        limit.Dispose();
        Record(at, attempt, start);
        return await attempt.ConfigureAwait(false);
    }

    /// <summary>Ends the attempts in the background.</summary>
    public void Close()
    {
        lock (_gate)
        {
            _isClosed = true;
            foreach (var limit in _overdue.Values) _ = limit.CancelAsync();
        }
    }

    // The extra time expires, so that one slow handshake does not lengthen later fail-overs.
    private TimeSpan Of(ContactPoint at)
    {
        lock (_gate)
        {
            var (extra, since) = _delays.GetValueOrDefault(at);
            return Stopwatch.GetElapsedTime(since) < 10 * extra ? extra : TimeSpan.Zero;
        }
    }

    private async Task MeasureAsync(
        ContactPoint at, Task<PeerConnection> attempt, CancellationTokenSource limit, Start start)
    {
        lock (_gate)
        {
            if (_isClosed || !_overdue.TryAdd(at, limit)) _ = limit.CancelAsync();
        }

        await ((Task)attempt).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_gate)
        {
            if (_overdue.GetValueOrDefault(at) == limit && _overdue.Remove(at)) Record(at, attempt, start);
        }

        limit.Dispose();
        if (!attempt.IsCompletedSuccessfully) return;
        var (_, stream, incoming) = await attempt.ConfigureAwait(false);
        await stream.DisposeAsync().ConfigureAwait(false);
        incoming.Dispose();
    }

    private void Record(ContactPoint at, Task attempt, Start start)
    {
        // A peer that closes the connection because the handshake is too slow has responded too.
        var hasResponded = attempt.IsCompletedSuccessfully || attempt.Exception?.InnerException is IOException;
        var time = Stopwatch.GetElapsedTime(start.At);
        // The time grows in steps, because a peer that was frozen for minutes responds in the end too.
        var extra = 2 * (time < 2 * start.Allowed ? time : 2 * start.Allowed);
        lock (_gate)
        {
            if (_overdue.Remove(at, out var older)) _ = older.CancelAsync();
            if (hasResponded && time > Ordinary) _delays[at] = (extra, Stopwatch.GetTimestamp());
            else _delays.Remove(at);
        }
    }
}
