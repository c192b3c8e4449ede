using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Extensions.Views;
using RecoverKV.Client.Health;

namespace RecoverKV.Client.Extensions;

/// <summary>A parsed copy of the keys under a prefix. It follows their changes through outages and compactions, until
/// it or its client is disposed. This class is thread-safe.</summary>
/// <typeparam name="T">The type of the values.</typeparam>
public sealed class LiveView<T> : IAsyncDisposable, IDisposable
{
    private readonly CancellationTokenSource _end = new();
    private readonly WatchProgress _progress = new();
    private readonly ILogger _logger;
    private readonly string _name;
    private readonly Task _following;
    private volatile State _state = new(null, null);
    private volatile string? _failure = PartState.Starting;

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
        (_logger, _name) = (logger ?? NullLogger.Instance, Printable.Excerpt(prefix.ToString(), 200));
        var state = new PartState(
            PartRegistry.Of(client), $"view of {_name}",
            () => IsCurrent ? null : LazyClient.ProblemOf(client) ?? _failure ?? _progress.Explain(), Log);
        _end.Token.UnsafeRegister(_ => state.Dispose(), null);
        // The view outlives the request that creates it, and must not keep its logging scope or activity.
        using (ExecutionContext.SuppressFlow())
            _following = Task.Run(() => FollowAsync(client, prefix, parse, timeProvider ?? TimeProvider.System));
    }

    /// <summary>The latest snapshot, or null until the first load. It stays during outages and reloads.</summary>
    public ViewSnapshot<T>? Snapshot => _state.Snapshot;

    /// <summary>Whether the view has caught up, a node sends it the changes, and its parser keeps up. It can take a
    /// few seconds to notice the opposite, so this does not replace a linearizable read.</summary>
    public bool IsCurrent => !_end.IsCancellationRequested && _state.Shows(_progress.Due);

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
        (string, ViewSnapshot<T>?) logged = default;
        while (!_end.IsCancellationRequested)
        {
            var attempt = LoadAndWatchAsync(client, KeyRange.Prefix(prefix), new(prefix, parse, _logger), _end.Token);
            await attempt.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _progress.Report(WatchOptions.NotServed);
            // Waiting callers check whether the cluster was replaced.
            Publish(Snapshot, _state.Source);
            var failure = attempt.Exception?.InnerException;
            if (_end.IsCancellationRequested || LazyClient.IsDisposal(client, failure)) break;

            // These last until an operator acts, and each refusal is an entry in the nodes' audit log.
            var isLasting = failure is AccessDeniedException or InvalidRequestException
                || client is RecoverKvClient { IsReplaced: true };
            var reason = _failure = Printable.Excerpt(failure?.Message ?? "The watch ended.", 2000);
            var level = logged == (reason, Snapshot) ? LogLevel.Debug : isLasting ? LogLevel.Error : LogLevel.Warning;
            ClusterLog.ViewInterrupted(_logger, level, _name, reason);
            logged = (reason, Snapshot);
            await Task.Delay(TimeSpan.FromSeconds(isLasting ? 5 : 0.5), time, _end.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        Dispose();
        _state.HasNext.SetResult(false);
    }

    private async Task LoadAndWatchAsync(
        IRecoverKvClient client, KeyRange range, SnapshotBuilder<T> builder, CancellationToken end)
    {
        client = await LazyClient.PinAsync(client, end).ConfigureAwait(false);
        var revision = await LoadAsync().ConfigureAwait(false);
        _failure = null;
        _progress.Report(revision);
        Publish(builder.Build(revision), client);
        ClusterLog.ViewLoaded(_logger, _name, revision);
        var options = new WatchOptions { FromRevision = revision + 1, Progress = true, CurrentAt = _progress.Report };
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

    private void Publish(ViewSnapshot<T>? snapshot, IRecoverKvClient? source) =>
        Interlocked.Exchange(ref _state, new(snapshot, source)).HasNext.SetResult(true);

    private void Log(PartStatus status)
    {
        var revision = Snapshot?.Revision ?? 0;
        if (status.Problem is null) ClusterLog.ViewCurrent(_logger, _name, revision);
        else ClusterLog.ViewStale(_logger, _name, revision, status.Problem);
    }

    private sealed record State(ViewSnapshot<T>? Snapshot, IRecoverKvClient? Source)
    {
        internal TaskCompletionSource<bool> HasNext { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        // The revisions of two clusters cannot be compared.
        internal bool IsReplaced => Source is RecoverKvClient { IsReplaced: true };

        internal bool Shows(long revision) => Snapshot?.Revision >= revision && !IsReplaced;
    }
}
