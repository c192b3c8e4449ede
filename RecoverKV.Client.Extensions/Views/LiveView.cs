using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Extensions.Views;
using RecoverKV.Client.Network;

namespace RecoverKV.Client.Extensions;

/// <summary>A parsed copy of the keys under a prefix. It follows their changes through outages and compactions, until
/// it or its client is disposed. This class is thread-safe.</summary>
/// <typeparam name="T">The type of the values.</typeparam>
public sealed class LiveView<T> : IAsyncDisposable, IDisposable
{
    private readonly CancellationTokenSource _end = new();
    private readonly ILogger _logger;
    private readonly string _name;
    private readonly Task _following;
    private volatile State _state = new(null, null);
    private long _currentAt = WatchOptions.NotServed;
    private string? _loggedOutage;

    /// <summary>Starts to load the keys in the background.</summary>
    /// <param name="client">A client that may read the whole prefix. The view does not dispose it.</param>
    /// <param name="prefix">The prefix of the keys, such as <c>"prices/"</c>.</param>
    /// <param name="parse">Parses a value, such as <c>item => item.Json&lt;Price&gt;()</c>.</param>
    /// <param name="logger">Receives loads, outages and skipped keys, but never a value.</param>
    /// <param name="timeProvider">The clock for the pauses between attempts.</param>
    public LiveView(
        IRecoverKvClient client, Key prefix, Func<KeyValue, T?> parse, ILogger? logger = null,
        TimeProvider? timeProvider = null)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(parse);
        (_logger, _name) = (logger ?? NullLogger.Instance, LogSanitizer.Clean(prefix.ToString(), 200));
        // The view outlives the request that creates it, and must not keep its logging scope or activity.
        using (ExecutionContext.SuppressFlow())
            _following = Task.Run(() => FollowAsync(client, prefix, parse, timeProvider ?? TimeProvider.System));
    }

    /// <summary>The latest snapshot, or null until the first load. It stays during outages and reloads.</summary>
    public ViewSnapshot<T>? Snapshot => _state.Snapshot;

    /// <summary>Whether the view has caught up, and a node sends it the changes. It can take a few seconds to notice
    /// an outage, so this does not replace a linearizable read.</summary>
    public bool IsCurrent => !_end.IsCancellationRequested && _state.Shows(Volatile.Read(ref _currentAt));

    /// <summary>Waits for the first load, without a deadline, and returns the latest snapshot.</summary>
    /// <exception cref="ObjectDisposedException">The view or its client was disposed first.</exception>
    public async Task<ViewSnapshot<T>> WaitAsync(CancellationToken cancellationToken = default) =>
        Snapshot ?? await WaitAsync(0, cancellationToken).ConfigureAwait(false);

    /// <summary>Waits, without a deadline, for a snapshot at or after a revision, such as
    /// <see cref="WriteResult.Revision"/>. If it changed nothing under the prefix, that takes about a second.</summary>
    /// <exception cref="RevisionUnknownException">A different cluster took over during the wait.</exception>
    /// <exception cref="ObjectDisposedException">The view or its client was disposed first.</exception>
    public async Task<ViewSnapshot<T>> WaitAsync(long revision, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(revision);
        IRecoverKvClient? source = null;
        for (var state = _state; ; state = _state)
        {
            if (!state.IsReplaced) source ??= state.Source;
            if (source is RecoverKvClient { IsReplaced: true })
                throw new RevisionUnknownException($"Revision {revision} belongs to a cluster that was replaced.");
            if (state.Shows(revision)) return state.Snapshot!;
            var hasNext = await state.HasNext.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
            ObjectDisposedException.ThrowIf(!hasNext, this);
        }
    }

    /// <summary>Yields the latest snapshot, and another after each change or reload, until the view is disposed. A slow
    /// reader skips to the latest one, and delays neither the view nor other readers.</summary>
    public async IAsyncEnumerable<ViewSnapshot<T>> WatchAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        ViewSnapshot<T>? last = null;
        for (var state = _state; ; state = _state)
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (state.Snapshot is { } next && (next.Items != last?.Items || next.Errors != last.Errors))
                yield return last = next;
            if (!await state.HasNext.Task.WaitAsync(cancellationToken).ConfigureAwait(false)) yield break;
        }
    }

    /// <summary>Stops following the keys. The last snapshot stays.</summary>
    public void Dispose() => _end.Cancel();

    /// <summary>Stops following the keys, and waits until the parser has returned.</summary>
    public ValueTask DisposeAsync()
    {
        Dispose();
        return new(_following);
    }

    private async Task FollowAsync(IRecoverKvClient client, Key prefix, Func<KeyValue, T?> parse, TimeProvider time)
    {
        var interval = TimeSpan.FromSeconds(2);
        // In the timer's own callback, a logger that throws would end the process.
        using var timer = time.CreateTimer(_ => Task.Run(LogOutage), null, interval, interval);
        (string, ViewSnapshot<T>?) logged = default;
        while (!_end.IsCancellationRequested)
        {
            var attempt = LoadAndWatchAsync(client, KeyRange.Prefix(prefix), new(prefix, parse, _logger), _end.Token);
            await attempt.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Volatile.Write(ref _currentAt, WatchOptions.NotServed);
            // Waiting callers check whether the cluster was replaced.
            Publish(Snapshot, _state.Source);
            var failure = attempt.Exception?.InnerException;
            if (_end.IsCancellationRequested || LazyClient.IsDisposal(client, failure)) break;

            // These last until an operator acts, and each refusal is an entry in the nodes' audit log.
            var isLasting = failure is AccessDeniedException or InvalidRequestException
                || client is RecoverKvClient { IsReplaced: true };
            var reason = failure?.Message ?? "The watch ended.";
            var level = logged == (reason, Snapshot) ? LogLevel.Debug : isLasting ? LogLevel.Error : LogLevel.Warning;
            ClusterLog.ViewInterrupted(_logger, level, _name, reason);
            logged = (reason, Snapshot);
            await Task.Delay(TimeSpan.FromSeconds(isLasting ? 5 : 0.5), time, _end.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        _state.HasNext.SetResult(false);
    }

    private async Task LoadAndWatchAsync(
        IRecoverKvClient client, KeyRange range, SnapshotBuilder<T> builder, CancellationToken end)
    {
        if (client is LazyClient lazy) client = await lazy.PinAsync(end).ConfigureAwait(false);
        var revision = await LoadAsync().ConfigureAwait(false);
        Volatile.Write(ref _currentAt, revision);
        Publish(builder.Build(revision), client);
        ClusterLog.ViewLoaded(_logger, _name, revision);
        var options = new WatchOptions { FromRevision = revision + 1, Progress = true, CurrentAt = SetCurrentAt };
        await foreach (var change in client.WatchAsync(range, options, end).ConfigureAwait(false))
        {
            if (change.Kind != WatchEventKind.Progress) builder.Apply(change.Item, change.Kind == WatchEventKind.Put);
            if (change.IsLast) Publish(builder.Build(change.Revision), client);
        }

        // A method of its own, so that the raw values are not kept during the watch.
        async Task<long> LoadAsync()
        {
            var all = await client.RangeAsync(new() { Range = range }, cancellationToken: end).ConfigureAwait(false);
            foreach (var item in all.Items)
            {
                end.ThrowIfCancellationRequested();
                builder.Apply(item, exists: true);
            }

            return all.Revision;
        }
    }

    // Only the first revision after an interruption counts, or the view would be behind at each report.
    private void SetCurrentAt(long revision) =>
        Volatile.Write(ref _currentAt, revision == WatchOptions.NotServed ? revision : Math.Min(_currentAt, revision));

    private void Publish(ViewSnapshot<T>? snapshot, IRecoverKvClient? source) =>
        Interlocked.Exchange(ref _state, new(snapshot, source)).HasNext.SetResult(true);

    private void LogOutage()
    {
        if (Snapshot is not { } snapshot || _end.IsCancellationRequested) return;
        var outage = IsCurrent
            ? null
            : (_state.Source as RecoverKvClient)?.WhyNoNodeIsReachable ?? "It waits for a node to send the changes.";
        if (Interlocked.Exchange(ref _loggedOutage, outage) == outage) return;
        if (outage is null) ClusterLog.ViewCurrent(_logger, _name, snapshot.Revision);
        else ClusterLog.ViewStale(_logger, _name, snapshot.Revision, outage);
    }

    private sealed record State(ViewSnapshot<T>? Snapshot, IRecoverKvClient? Source)
    {
        internal TaskCompletionSource<bool> HasNext { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        // The revisions of two clusters cannot be compared.
        internal bool IsReplaced => Source is RecoverKvClient { IsReplaced: true };

        internal bool Shows(long revision) => Snapshot?.Revision >= revision && !IsReplaced;
    }
}
