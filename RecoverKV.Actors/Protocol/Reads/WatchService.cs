using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol;

/// <summary>R14: begins and ends watches. A watch sees every write that is acknowledged after it began. Watches on a
/// replica that no longer serves are soon sent elsewhere. Not thread-safe.</summary>
internal sealed class WatchService(
    ProtocolContext context, ReplicaLog log, IStateMachine machine, ReadLease lease, ReadIndex index,
    BlockedReads blocked)
{
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(1);

    private readonly WatchTable _watches = machine.Watches;

    // The latest request of each watch that waits for writes which may be committed elsewhere.
    private readonly Dictionary<(ICaller Caller, long Id), WatchRequest> _waiting = [];
    private TimeSpan _progressAt;
    private TimeSpan _aliveAt;
    private bool _wasResting;

    /// <summary>Begins a watch, now or once the writes that precede it are applied.</summary>
    public void Begin(ICaller caller, WatchRequest request)
    {
        _waiting.Remove((caller, request.Id));
        // A watch from a given revision misses no write, but it too depends on the permissions.
        var waitFor = request.From > 0 ? log.ExpectedAccessChange : log.Contiguous;
        if (machine.Queries.Check(request) is { } invalid) Refuse(caller, request, WatchStatus.Invalid, invalid);
        else if (!lease.Serves) Refuse(caller, request, WatchStatus.NotAlive);
        else if (request.IsChecked) _watches.Begin(caller, request);
        else if (index.PointFor(waitFor) is var point && point.IsReached(machine.Applied))
            _watches.Begin(caller, request);
        else if (blocked.TryAdd(caller, request, point) is { } copy) _waiting[(caller, request.Id)] = copy;
        else Refuse(caller, request, WatchStatus.Busy);
    }

    /// <summary>The writes that a watch waited for are applied.</summary>
    public void BeginWaiting(ICaller caller, WatchRequest request)
    {
        if (StopWaiting(caller, request)) _watches.Begin(caller, request);
    }

    /// <summary>A watch that waited must go to another replica.</summary>
    public void RefuseWaiting(ICaller caller, WatchRequest request)
    {
        if (StopWaiting(caller, request)) Refuse(caller, request, WatchStatus.NotAlive);
    }

    /// <summary>Ends one watch.</summary>
    public void Cancel(ICaller caller, long id)
    {
        _waiting.Remove((caller, id));
        _watches.End(caller, id);
    }

    /// <summary>Ends all watches of a client that is gone.</summary>
    public void End(ICaller caller)
    {
        foreach (var watch in _waiting.Keys)
            if (watch.Caller.Equals(caller)) _waiting.Remove(watch);
        _watches.End(caller);
    }

    /// <summary>Sends all watches to other replicas.</summary>
    public void EndAll() => _watches.EndAll();

    /// <summary>Time has passed.</summary>
    public void Tick(bool isResting)
    {
        // R18: a replica that rests serves between its rare ticks too.
        if (lease.Serves || _wasResting) _aliveAt = context.Now;
        _wasResting = isResting;
        if (_watches.Count == 0) return;
        // Watches outlast an ordinary election, which takes a little longer than an echo lasts.
        if (context.Now - _aliveAt > log.Patience / 2)
        {
            EndAll();
            return;
        }

        _watches.CatchUp();
        if (context.Now - _progressAt < ProgressInterval) return;
        _progressAt = context.Now;
        _watches.SendProgress();
    }

    // False if the watch was cancelled or replaced while it waited.
    private bool StopWaiting(ICaller caller, WatchRequest request) =>
        _waiting.TryGetValue((caller, request.Id), out var latest) && ReferenceEquals(latest, request)
        && _waiting.Remove((caller, request.Id));

    private void Refuse(ICaller caller, WatchRequest request, WatchStatus status, string? text = null) =>
        context.Emit(new Effect.AnswerWatch(caller, new WatchAnswer(request.Id, status, [], 0, text)));
}
