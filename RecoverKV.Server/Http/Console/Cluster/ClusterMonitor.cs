using System.Diagnostics;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Http.WebConsole;

/// <summary>Samples the status of all nodes into a <see cref="ClusterHistory"/>: rarely while no page is open, and
/// several times a second while one is. Thread-safe.</summary>
internal sealed class ClusterMonitor : IAsyncDisposable
{
    /// <summary>The deadline that the monitor's client needs. A sample takes this long while a node is down, and a
    /// killed node can be back within a second.</summary>
    public static readonly TimeSpan StatusTimeout = TimeSpan.FromMilliseconds(300);

    private static readonly TimeSpan IdleInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan OpenInterval = TimeSpan.FromMilliseconds(250);

    // While a node recovers. It may be a ZOMBIE only for a moment.
    private static readonly TimeSpan RecoveryInterval = TimeSpan.FromMilliseconds(100);

    // A page counts as open for this long after its last request.
    private static readonly TimeSpan OpenFor = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _stop = new();
    private readonly ClusterHistory _history = new();
    private readonly SemaphoreSlim _wake = new(0);
    private readonly ClientSource _clients;
    private readonly Task _running;
    private volatile TaskCompletionSource _sampled = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long _openUntil;

    /// <summary>Starts to sample through a client.</summary>
    public ClusterMonitor(ClientSource clients)
    {
        _clients = clients;
        _running = RunAsync();
    }

    /// <summary>What is new since a time. It waits briefly for a sample if there is no newer one.</summary>
    public async Task<ClusterUpdate> NextAsync(double after, CancellationToken cancellation)
    {
        var (now, sampled) = (Environment.TickCount64, _sampled.Task);
        var wasIdle = Interlocked.Exchange(ref _openUntil, now + (long)OpenFor.TotalMilliseconds) <= now;
        if (wasIdle) _wake.Release();
        if (wasIdle || _history.Time <= after)
            await sampled.WaitAsync(MaxWait, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return _history.Since(after);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _clients.DisposeAsync();
        _stop.Dispose();
        _wake.Dispose();
    }

    private async Task RunAsync()
    {
        var start = Stopwatch.GetTimestamp();
        while (true)
        {
            var nodes = await SampleAsync();
            _history.Add(DateTimeOffset.UtcNow, Stopwatch.GetElapsedTime(start), nodes);
            Interlocked.Exchange(ref _sampled, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();
            var interval = Environment.TickCount64 >= Interlocked.Read(ref _openUntil) ? IdleInterval
                : nodes.Any(IsRecovering) ? RecoveryInterval
                : OpenInterval;
            await _wake.WaitAsync(interval, _stop.Token);
        }
    }

    private static bool IsRecovering(NodeStatus node) =>
        node is { IsSettled: false, Figures: not { Standing: NodeStanding.Waiting or NodeStanding.Removed } };

    private async Task<IReadOnlyList<NodeStatus>> SampleAsync()
    {
        while (true)
        {
            try
            {
                var client = await _clients.Current.WaitAsync(_stop.Token);
                return (await client.GetStatusAsync(_stop.Token)).Nodes;
            }
            catch (RecoverKvException)
            {
                // The client is being replaced, or a node refused the request.
                await Task.Delay(MaxWait, _stop.Token);
            }
        }
    }
}
