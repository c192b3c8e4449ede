using System.Diagnostics.CodeAnalysis;
using Akka.Actor;
using Akka.Event;
using Akka.Remote;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;

namespace RecoverKV.Client.Akka.Store;

/// <summary>Serves one watch to its subscriber, one acknowledged batch at a time.</summary>
/// <remarks>
/// While a batch is unacknowledged, the actor reads one more ahead. The native client then buffers a little and stops
/// asking, so the backlog of a slow subscriber stays in the nodes' key history.
/// </remarks>
[SuppressMessage("Design", "CA1001", Justification = "Closing the watch disposes the token source.")]
internal sealed class WatchActor(
    Watch request, IActorRef subscriber, RecoverKvClient client, ByteBudget? memory, CancellationToken cutOff)
    : UntypedActor, IWithTimers
{
    private const int BatchEvents = 1024;
    private const int BatchBytes = 128 * 1024;

    // A full batch, and what the native client buffers after it.
    private const int BacklogBytes = 4 * BatchBytes;

    // Longer than Akka's failure detector takes to report a node as terminated to a subscriber that watches this actor.
    private static readonly TimeSpan ReconnectWait = TimeSpan.FromSeconds(30);

    private readonly CancellationTokenSource _cancellation = CancellationTokenSource.CreateLinkedTokenSource(cutOff);
    private readonly Queue<WatchEvent> _buffer = new();
    private IAsyncEnumerator<WatchEvent>? _events;
    private Task<bool>? _next;
    private StoreFailure? _failure;
    private long _bufferedBytes;
    private bool _isStarted;
    private bool _awaitsAck;
    private bool _hasEnded;
    private bool _hasBacklog;

    public ITimerScheduler Timers { get; set; } = null!;

    internal static Props PropsFor(
        Watch request, IActorRef subscriber, RecoverKvClient client, ByteBudget? memory, CancellationToken cutOff) =>
        Props.Create(() => new WatchActor(request, subscriber, client, memory, cutOff)).WithDeploy(Deploy.Local);

    protected override void PreStart()
    {
        if (subscriber.Path.Address.HasGlobalScope)
            Context.System.EventStream.Subscribe(Self, typeof(AssociationEvent));
        Context.Watch(subscriber);
        Timers.StartSingleTimer(nameof(Overdue), new Overdue(), client.Options.Deadline);
        try
        {
            // The first progress event says that the watch is established.
            var options = request.Options with { Progress = true, BufferBytes = 2 * BatchBytes };
            _events = client.WatchAsync(request.Range, options).GetAsyncEnumerator(_cancellation.Token);
        }
        catch (InvalidRequestException e)
        {
            _failure = Failures.Of(request, e);
        }

        Advance();
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case NextCompleted:
                Advance();
                break;
            case WatchAck:
                _awaitsAck = false;
                Advance();
                break;
            case WatchCancel or Terminated:
                End(null);
                break;
            case Overdue when !_isStarted:
                End(Failures.NotStarted(request, FailureReason.Unavailable, "no node started the watch in time."));
                break;
            case DisassociatedEvent lost when lost.RemoteAddress == subscriber.Path.Address:
                AwaitReconnection();
                break;
        }
    }

    protected override void PostStop()
    {
        if (!_hasEnded) Send(Failures.WatchOfStopped);
        Close();
    }

    /// <summary>
    /// A batch or its acknowledgement may be lost, so the watch ends. The subscriber is notified when it reconnects.
    /// </summary>
    private void AwaitReconnection()
    {
        Close();
        Context.Unwatch(subscriber);
        Context.Parent.Tell(new Closed());
        Timers.StartSingleTimer(nameof(Overdue), new Overdue(), ReconnectWait);
        Become(message =>
        {
            if (message is Overdue or WatchAck
                || message is AssociatedEvent back && back.RemoteAddress == subscriber.Path.Address)
                End(new NotApplied(FailureReason.Unavailable, "The watch ended: the connection was interrupted."));
        });
    }

    private void Advance()
    {
        Fill();
        if (!_awaitsAck && _buffer.Count > 0)
        {
            Send(new WatchEvents(TakeBatch()));
            _awaitsAck = true;
            Fill();
        }
        else if (!_awaitsAck && _failure is not null)
        {
            End(_failure);
        }

        CountBacklog(IsFull);
    }

    private bool IsFull => _buffer.Count >= BatchEvents || _bufferedBytes >= BatchBytes;

    private void CountBacklog(bool hasBacklog)
    {
        if (hasBacklog && !_hasBacklog) memory?.Add(BacklogBytes);
        if (!hasBacklog && _hasBacklog) memory?.Return(BacklogBytes);
        _hasBacklog = hasBacklog;
    }

    private void Fill()
    {
        while (_failure is null && !IsFull)
        {
            var isNew = _next is null;
            _next ??= _events!.MoveNextAsync().AsTask();
            if (!_next.IsCompleted)
            {
                if (isNew)
                {
                    _ = _next.PipeTo(
                        Self, success: static _ => new NextCompleted(), failure: static _ => new NextCompleted());
                }

                return;
            }

            // The enumeration of a watch ends only with an exception.
            if (cutOff.IsCancellationRequested) _failure = Failures.Of(request, LocalReplica.WatchEnded);
            else if (client.IsReplaced) _failure = Failures.Replaced;
            else if (_next.Exception is { } failure)
                _failure = Failures.Of(request, Failures.Logged(failure, Context.GetLogger()));
            else Take(_events!.Current);
            _next = null;
        }
    }

    private void Take(WatchEvent next)
    {
        if (!_isStarted)
        {
            _isStarted = true;
            Send(new WatchStarted(next.Revision));
        }
        else if (next.Kind != WatchEventKind.Progress || request.Options.Progress)
        {
            _buffer.Enqueue(next);
            _bufferedBytes += SizeOf(next);
        }
    }

    /// <summary>Takes the events that fit into a batch, but at least one.</summary>
    private IReadOnlyList<WatchEvent> TakeBatch()
    {
        var batch = new List<WatchEvent>(_buffer.Count);
        long bytes = 0;
        while (_buffer.TryPeek(out var next) && (batch.Count == 0 || bytes + SizeOf(next) <= BatchBytes))
        {
            batch.Add(_buffer.Dequeue());
            bytes += SizeOf(next);
        }

        _bufferedBytes -= bytes;
        return [.. batch];
    }

    private static long SizeOf(WatchEvent change) =>
        RangesCodec.SizeOf(change.Item) + (change.Previous is { } previous ? RangesCodec.SizeOf(previous) : 0);

    private void Send(StoreReply reply) => subscriber.Tell(reply with { CorrelationId = request.CorrelationId }, Self);

    private void End(StoreFailure? failure)
    {
        if (failure is not null) Send(Failures.NamingSetting(failure, client.Options.UserSetting));
        _hasEnded = true;
        Context.Stop(Self);
    }

    private void Close()
    {
        if (_events is not null) _ = CloseAsync(_events, _next, _cancellation);
        _events = null;
        _buffer.Clear();
        CountBacklog(false);
    }

    private static async Task CloseAsync(
        IAsyncEnumerator<WatchEvent> events, Task? next, CancellationTokenSource cancellation)
    {
        using (cancellation)
        {
            await cancellation.CancelAsync().ConfigureAwait(false);
            // An enumerator cannot be disposed while it advances.
            if (next is not null) await next.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await events.DisposeAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Tells the parent that this actor no longer holds a watch.</summary>
    internal sealed record Closed : INoSerializationVerificationNeeded;

    private sealed record NextCompleted : INoSerializationVerificationNeeded;

    private sealed record Overdue : INoSerializationVerificationNeeded;
}
