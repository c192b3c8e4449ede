using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol;

// R14 Watches: any replica tells of committed changes, in the order of their revisions. Who begins to watch sees all
// that is acknowledged later; one that watches a replica without a lease is sent elsewhere soon.
public sealed partial class ReplicaCore
{
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(1);
    private readonly WatchTable _watches;
    private TimeSpan _progressAt;
    private TimeSpan _aliveAt;

    // Those that have not begun, as they wait for what may be committed elsewhere: each as it was asked for last.
    private readonly Dictionary<(ICaller Caller, long Id), WatchRequest> _waitingWatches = [];

    /// <summary>R14: begins a watch.</summary>
    public void Watch(TimeSpan now, ICaller caller, WatchRequest request)
    {
        if (_stopped) return;
        _now = now;
        _waitingWatches.Remove((caller, request.Id));
        if (_state.Check(request) is { } invalid) RefuseWatch(caller, request, WatchStatus.Invalid, invalid);
        else if (!HasLease(now)) RefuseWatch(caller, request, WatchStatus.NotAlive);
        // What may be committed elsewhere was before it.
        else if (request.From > 0 || _log.Durable.Contiguous <= _state.Applied || Mutated(Mutations.WatchWithoutWait))
            _watches.Begin(caller, request);
        else if (_blockedReads.TryAdd(caller, request, _log.Durable.Contiguous) is { } waiting)
            _waitingWatches[(caller, request.Id)] = waiting;
        else RefuseWatch(caller, request, WatchStatus.Busy);
        Settle();
    }

    /// <summary>R14: ends a watch.</summary>
    public void CancelWatch(ICaller caller, long id)
    {
        _waitingWatches.Remove((caller, id));
        _watches.End(caller, id);
    }

    /// <summary>R14: a client is gone, with its watches.</summary>
    public void EndWatches(ICaller caller)
    {
        foreach (var watch in _waitingWatches.Keys.Where(w => w.Caller.Equals(caller)).ToArray())
            _waitingWatches.Remove(watch);
        _watches.End(caller);
    }

    /// <summary>How many watch here.</summary>
    public int WatchCount => _watches.Count;

    // Whether a watch that has waited was not ended meanwhile.
    private bool IsStillWanted(ICaller caller, WatchRequest request) =>
        _waitingWatches.TryGetValue((caller, request.Id), out var last) && ReferenceEquals(last, request)
            && _waitingWatches.Remove((caller, request.Id))
        || Mutated(Mutations.EndedWatchBegins);

    private void WatchTick()
    {
        if (HasLease(_now)) _aliveAt = _now;
        if (_watches.Count == 0) return;
        // An election takes a little longer than leases last.
        if (_now - _aliveAt > Lease / 2 && !Mutated(Mutations.WatchesLeftBehind))
        {
            _watches.EndAll();
            return;
        }

        _watches.CatchUp();
        if (_now - _progressAt < ProgressInterval) return;
        _progressAt = _now;
        _watches.TellProgress();
    }

    private void RefuseWatch(ICaller caller, WatchRequest request, WatchStatus status, string? text = null) =>
        Effects.Add(new Effect.AnswerWatch(caller, new WatchAnswer(request.Id, status, [], 0, text)));
}
