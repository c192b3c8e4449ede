using System.Threading.Channels;
using Grpc.Core;
using RecoverKV.Actors;
using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Requests;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Web;

namespace RecoverKV.Server.Etcd;

/// <summary>
/// One stream of etcd's Watch service, over a connection of its own to this node's gateway. The client's requests
/// and the replica's events are handled in turn, which gives the responses the order that clients rely on.
/// </summary>
/// <remarks>While the client does not read, both wait and the replica stops sending. The backlog stays in the key
/// history, and the watch is canceled if that is compacted first.</remarks>
/// <param name="backend">The cluster.</param>
/// <param name="caller">The client.</param>
/// <param name="send">Sends a response, or buffers it.</param>
/// <param name="flush">Sends the buffered responses; null if there never are any.</param>
internal sealed class WatchSession(
    Backend backend, Caller caller, Func<Api.WatchResponse, Task> send, Func<Task>? flush = null) : IDisposable
{
    private const long NoWatch = -1;
    private const long MaxQueuedBytes = 1024 * 1024;
    private const int BytesPerWatch = 768;
    private const long NotifyMilliseconds = 5000;

    private readonly Reservation _memory = new(backend.Budget.Watches);
    private readonly Reservation _partial = new(backend.Budget.Responses);
    private readonly Lock _gate = new();
    private readonly Channel<object> _inbox = Channel.CreateUnbounded<object>(new() { SingleReader = true });
    private readonly SemaphoreSlim _turn = new(1);
    private readonly Dictionary<long, EtcdWatch> _watches = [];
    private readonly Dictionary<long, EtcdWatch> _byNativeId = [];
    private readonly HashSet<EtcdWatch> _interrupted = [];
    private RecoverKvNode? _node;
    private LocalConnection? _connection;
    private long _queuedBytes;
    private long _watchBytes;
    private long _partialChanges;
    private bool _isDisposed;
    private long _nextId;
    private long _lastNativeId;
    private long _revision;
    private long _notifyAt = Environment.TickCount64 + NotifyMilliseconds;
    private long? _interruptedAt;
    private Task? _resumption;
    private bool _isProgressPosted, _wantsProgress;

    private enum Signal
    {
        Progress,
        Retry,
        Tick,
    }

    /// <summary>
    /// Serves the stream until it is cancelled or fails. The watches outlive the client's last request.
    /// </summary>
    public async Task RunAsync(IAsyncEnumerable<Api.WatchRequest> requests, CancellationToken cancellation)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        _node = backend.Node ?? throw Elsewhere();
        var reading = ReadAsync(requests, end.Token);
        var second = TimeSpan.FromSeconds(1);
        await using var ticks = new Timer(
            _ => Post(Signal.Tick), null, second, Timeout.InfiniteTimeSpan);
        try
        {
            await foreach (var message in _inbox.Reader.ReadAllAsync(cancellation))
            {
                await HandleInTurnAsync(message, cancellation);
                if (message is Signal.Tick) ticks.Change(second, Timeout.InfiniteTimeSpan);
            }
        }
        catch (Exception e) when (e is OperationCanceledException
            or RpcException { StatusCode: StatusCode.Unavailable })
        {
            await end.CancelAsync();
            await reading;
            await NotifyQuietAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }
        finally
        {
            await end.CancelAsync();
            await reading;
            _connection?.Close();
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _turn.Dispose();
        foreach (var watch in _watches.Values) caller.Share?.RemoveWatch(watch.Range, BytesPerWatch);
        _memory.Dispose();
        _partial.Dispose();
        lock (_gate)
        {
            backend.Budget.Events.Return(_queuedBytes);
            _isDisposed = true;
        }
    }

    // With this code and any text but "no leader", etcd's Go client resumes its watches at another endpoint.
    private static RpcException Elsewhere() =>
        EtcdErrors.Other(StatusCode.Unavailable, "this node cannot serve watches now; use another one");

    private static long SizeOf(WatchReplies replies)
    {
        var size = 128L * replies.Answers.Count;
        foreach (var answer in replies.Answers.Items())
            foreach (var change in answer.Changes.Items()) size += 128 + WatchesCodec.SizeOf(change);
        return size;
    }

    private bool TakesEvents() =>
        Interlocked.Read(ref _queuedBytes) < MaxQueuedBytes && backend.Budget.Events.Free > 0;

    // Events that have arrived count even beyond the budget.
    private void CountQueued(long bytes)
    {
        lock (_gate)
        {
            if (_isDisposed) return;
            Interlocked.Add(ref _queuedBytes, bytes);
            if (bytes > 0) backend.Budget.Events.Add(bytes);
            else backend.Budget.Events.Return(-bytes);
        }
    }

    // A revision is sent as a whole, so the changes of a large one pile up.
    private void CountPartial(long changes)
    {
        var bytes = (_partialChanges += changes) * Pieces.MemoryPerItem;
        _partial.ShrinkTo(bytes);
        if (!_partial.TryGrowTo(bytes)) throw EtcdErrors.NoMemory(new Api.WatchResponse());
    }

    private void Post(object message) => _inbox.Writer.TryWrite(message);

    // Runs on the replica's executor.
    private void Received(IClientMessage message)
    {
        if (message is not WatchReplies replies) return;
        var size = SizeOf(replies);
        // Progress notifications ignore backpressure, so they are dropped while the client does not read.
        if (Interlocked.Read(ref _queuedBytes) >= MaxQueuedBytes
            && replies.Answers.All(answer => answer is { Id: 0, Status: WatchStatus.Done }))
            return;
        CountQueued(size);
        Post((replies, size));
    }

    // One request at a time, so that a client that sends without reading is slowed down by HTTP/2.
    private async Task ReadAsync(IAsyncEnumerable<Api.WatchRequest> requests, CancellationToken cancellation)
    {
        try
        {
            await foreach (var request in requests.WithCancellation(cancellation))
                await HandleInTurnAsync(request, cancellation);
        }
        catch (Exception e)
        {
            _inbox.Writer.TryComplete(e);
        }
    }

    private async Task HandleInTurnAsync(object message, CancellationToken cancellation)
    {
        await _turn.WaitAsync(cancellation);
        try
        {
            await HandleAsync(message, cancellation);
            if (flush is not null) await flush();
        }
        finally
        {
            _turn.Release();
        }
    }

    private async Task HandleAsync(object message, CancellationToken cancellation)
    {
        switch (message)
        {
            case Api.WatchRequest request:
                if (request.CreateRequest is { } create) await CreateAsync(create, cancellation);
                else if (request.CancelRequest is { } cancel && _watches.TryGetValue(cancel.WatchId, out var watch))
                    await CancelAsync(watch, compactRevision: 0);
                else if (request.ProgressRequest is not null && _watches.Count > 0) RequestProgress();
                break;
            case (WatchReplies replies, long size):
                foreach (var answer in replies.Answers) await HandleAsync(answer);
                var wasFull = !TakesEvents();
                CountQueued(-size);
                if (wasFull && TakesEvents()) _connection!.Send(new WatchesResumed());
                break;
            case Signal.Progress:
                (_isProgressPosted, _wantsProgress) = (false, true);
                _connection!.Send(new WatchProgressRequest());
                break;
            case Signal.Retry:
                foreach (var interrupted in _interrupted) Start(interrupted, isChecked: false);
                _interrupted.Clear();
                break;
            case Signal.Tick:
                if (_node!.Completion.IsCompleted) throw Elsewhere();
                await NotifyIdleAsync();
                break;
        }
    }

    private async Task CreateAsync(Api.WatchCreateRequest request, CancellationToken cancellation)
    {
        // The empty key stands for the smallest one.
        var key = request.Key.IsEmpty ? Responses.Bytes(new byte[1]) : request.Key;
        var range = new RequestTranslator(backend.Limits).Range(key, request.RangeEnd);
        var denial = await CheckAsync(range, cancellation);
        var refusal = request.StartRevision < 0 ? EtcdErrors.Compacted.Status.Detail
            : denial is not null ? EtcdErrors.CancelReason(denial)
            : range.IsEmpty ? "mvcc: watcher range is empty"
            : request.WatchId != 0 && _watches.ContainsKey(request.WatchId)
                ? "mvcc: duplicate watch ID provided on the WatchStream"
            : !_memory.TryGrowTo(_watchBytes + BytesPerWatch + range.Bytes) ? EtcdErrors.TooManyRequests.Status.Detail
            : caller.Share?.TryAddWatch(range, BytesPerWatch) is false ? EtcdErrors.TooManyRequests.Status.Detail
            : null;
        if (refusal is not null)
        {
            _memory.ShrinkTo(_watchBytes);
            await SendAsync(new() { WatchId = NoWatch, Created = true, Canceled = true, CancelReason = refusal });
            return;
        }

        var id = request.WatchId;
        if (id == 0)
        {
            while (_watches.ContainsKey(_nextId)) _nextId++;
            id = _nextId++;
        }

        var watch = new EtcdWatch(
            id, request, range, request.StartRevision > 0 ? request.StartRevision : _revision + 1);
        _watches.Add(id, watch);
        _watchBytes += BytesPerWatch + range.Bytes;
        Start(watch, isChecked: true);
        await SendAsync(new() { WatchId = id, Created = true });
    }

    // Learns the current revision, and why the caller may not read the range. A refusal must be the response that
    // creates the watch, so it cannot be left to the native watch.
    private async Task<RpcException?> CheckAsync(KeyRange range, CancellationToken cancellation)
    {
        try
        {
            var revision = await caller.WatchedRevisionAsync(range, cancellation);
            _revision = Math.Max(_revision, revision);
            return null;
        }
        catch (RpcException e) when (e.IsRefusal())
        {
            _revision = Math.Max(_revision, (await backend.StatusAsync(cancellation)).Revision);
            return e;
        }
        catch (RpcException)
        {
            throw Elsewhere();
        }
    }

    private void Start(EtcdWatch watch, bool isChecked)
    {
        _connection ??= _node!.Connect(caller.Principal, Received, TakesEvents);
        CountPartial(-watch.PartialChanges);
        _byNativeId.Remove(watch.NativeId);
        _byNativeId.Add(++_lastNativeId, watch);
        _resumption = backend.Resumption;
        _connection!.Send(watch.Start(_lastNativeId, isChecked));
    }

    private Task CancelAsync(EtcdWatch watch, long compactRevision, string reason = "")
    {
        _watches.Remove(watch.Id);
        caller.Share?.RemoveWatch(watch.Range, BytesPerWatch);
        CountPartial(-watch.PartialChanges);
        _memory.ShrinkTo(_watchBytes -= BytesPerWatch + watch.Range.Bytes);
        _byNativeId.Remove(watch.NativeId);
        _interrupted.Remove(watch);
        _connection!.Send(new CancelWatch(watch.NativeId));
        // As in etcd, a watch that has lost events to a compaction is not told a revision that it has not reached.
        var header = backend.Header(compactRevision > 0 ? 0 : _revision);
        return send(new()
        {
            Header = header,
            WatchId = watch.Id,
            Canceled = true,
            CompactRevision = compactRevision,
            CancelReason = reason,
        });
    }

    private void RequestProgress()
    {
        // A notification that waits in the inbox is older than the request, and must not answer it.
        if (!_isProgressPosted) Post(Signal.Progress);
        _isProgressPosted = true;
    }

    private async Task HandleAsync(WatchAnswer answer)
    {
        if (answer.Id == 0)
        {
            // It is about all native watches that the replica has confirmed.
            var running = _watches.Values.Where(watch => watch.IsRunning).ToList();
            if (answer.Status == WatchStatus.Done) await ProgressAsync(answer, running);
            else running.ForEach(Interrupt);
        }
        else if (_byNativeId.TryGetValue(answer.Id, out var watch))
        {
            if (answer.Status == WatchStatus.Done) await SendEventsAsync(watch, answer);
            else if (answer.Status == WatchStatus.Compacted) await CancelAsync(watch, answer.Revision);
            else if (answer.Status == WatchStatus.Busy) await CancelAsync(watch, 0, "this node has too many watches");
            else if (answer.Error != AccessError.None) await RefusedAsync(watch, answer);
            else Interrupt(watch);
        }
    }

    // If authentication has been enabled or the login has ended, a client can go on with a new stream, and Go's does.
    private Task RefusedAsync(EtcdWatch watch, WatchAnswer answer)
    {
        var error = EtcdErrors.Of(answer.Error, answer.Text);
        return answer.Error == AccessError.PermissionDenied
            ? CancelAsync(watch, 0, EtcdErrors.CancelReason(error))
            : throw EtcdErrors.Other(StatusCode.Unavailable, $"log in and watch again: {error.Status.Detail}");
    }

    // The response to a progress request counts for every watch of the stream, so it waits until all are up to date.
    private async Task ProgressAsync(WatchAnswer progress, List<EtcdWatch> running)
    {
        _revision = Math.Max(_revision, progress.Revision);
        foreach (var watch in running) await SendEventsAsync(watch, progress);
        if (!_wantsProgress || running.Count < _watches.Count) return;
        _wantsProgress = false;
        // As in etcd, the request is dropped if a watch starts in the future.
        if (running.Count > 0 && running.TrueForAll(watch => watch.Complete == progress.Revision))
            await send(new() { Header = backend.Header(progress.Revision), WatchId = NoWatch });
    }

    private async Task SendEventsAsync(EtcdWatch watch, WatchAnswer answer)
    {
        _interruptedAt = null;
        var before = watch.PartialChanges;
        var events = watch.Take(answer);
        CountPartial(watch.PartialChanges - before);
        if (events.Count == 0) return;
        _revision = Math.Max(_revision, watch.Complete);
        for (var sent = 0; sent < events.Count;)
        {
            var response = watch.NextResponse(events, ref sent, out var revision);
            response.Header = backend.Header(revision);
            await send(response);
        }
    }

    // The replica does not serve, as during an election. The watch continues here if that ends soon.
    private void Interrupt(EtcdWatch watch)
    {
        _interruptedAt ??= Environment.TickCount64;
        if (Environment.TickCount64 - _interruptedAt > Backend.ReadTimeout.TotalMilliseconds) throw Elsewhere();
        watch.Interrupt();
        if (_interrupted.Add(watch) && _interrupted.Count == 1) _ = RetryLaterAsync();
    }

    private async Task RetryLaterAsync()
    {
        await Backend.PauseAsync(5 * Backend.RetryPause, _resumption, default);
        Post(Signal.Retry);
    }

    private async Task NotifyIdleAsync()
    {
        if (Environment.TickCount64 < _notifyAt) return;
        _notifyAt = Environment.TickCount64 + NotifyMilliseconds;
        foreach (var watch in _watches.Values.Where(watch => watch.Request.ProgressNotify))
        {
            if (watch is { IsIdle: true, IsRunning: true } && watch.Complete == _revision)
                await send(new() { Header = backend.Header(watch.Complete), WatchId = watch.Id });
            watch.IsIdle = true;
        }
    }

    // A client resumes after the last revision that it was told, which automatic compaction may have passed. It gets a
    // notification only when the stream ends, because clients hand each one to the application.
    private async Task NotifyQuietAsync()
    {
        // A history that is kept for longer than five minutes is often compacted for its size first.
        var kept = backend.Settings.HistoryTime;
        if (kept == TimeSpan.MaxValue) return;
        var since = Environment.TickCount64 - Math.Min(kept.TotalMilliseconds, 300_000) / 2;
        foreach (var watch in _watches.Values.Where(watch => watch.HasAdvanced && watch.ActiveAt < since))
            await send(new() { Header = backend.Header(watch.Complete), WatchId = watch.Id });
    }

    private Task SendAsync(Api.WatchResponse response)
    {
        response.Header = backend.Header(_revision);
        return send(response);
    }
}
