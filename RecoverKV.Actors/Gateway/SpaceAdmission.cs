using System.Diagnostics;
using Akka.Actor;
using RecoverKV.Actors.Requests;
using RecoverKV.Actors.Threading;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Gateway;

/// <summary>
/// Admits the reads and writes of a key space. They pass at once, unless it has a rate limit or several users compete.
/// Then a <see cref="FairQueue{T}"/> releases a little at a time, and the replica works in between, so that a backlog
/// builds up here and not in a mailbox. Clients retry what it refuses. Not thread-safe.
/// </summary>
/// <param name="space">Has the limits.</param>
/// <param name="maxBytes">About the most bytes that wait.</param>
/// <param name="system">The gateway's actor system.</param>
/// <param name="gateway">Receives each <see cref="Turn"/>.</param>
/// <param name="serve">Takes an admitted request with its sender.</param>
internal sealed class SpaceAdmission(
    ISpaceHost space, long maxBytes, ActorSystem system, IActorRef gateway, Action<IClientMessage, IActorRef> serve)
{
    private const int UnitsPerTurn = 256, SharedForMilliseconds = 60_000;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(5);

    private readonly FairQueue<(IClientMessage Request, IActorRef Sender)> _queue = new(maxBytes);
    private bool _isTurnDue, _isTimerSet, _hasBacklog;
    private string? _lastUser;
    private long _sharedUntil;

    // The units that have passed the queue since the last turn.
    private double _passed;

    /// <summary>From the gateway to itself.</summary>
    public sealed record Turn(bool IsTimer);

    private static TimeSpan Now => Stopwatch.GetElapsedTime(0);

    /// <summary>Whether the writes of a forwarder may go to the sequencer as one message.</summary>
    public bool TryPass(ForwardedWrites writes)
    {
        for (var i = 0; i < writes.Batches.Count; i++) See(writes.Batches[i].Principal);
        return TryPass(writes, isWrite: true);
    }

    /// <summary>Returns false for a request that may pass at once.</summary>
    public bool TryQueue(IClientMessage request, IActorRef sender)
    {
        var principal = IConnection.PrincipalOf(sender);
        if (principal == Principal.Node || request is not (WriteBatch or ReadBatch or ScanRequest)) return false;
        See(principal);
        if (TryPass(request, request is WriteBatch)) return false;
        foreach (var piece in Split(request, space.Limits))
        {
            if (RequestCost.Of(piece) is not { } cost) serve(piece, sender);
            else if (!_queue.TryAdd(Now, principal, (piece, sender), cost)) Refuse((piece, sender));
        }

        RequestTurn();
        return true;
    }

    /// <summary>Adds what a response has cost.</summary>
    public void Charge(Principal principal, double units)
    {
        _passed += units;
        _queue.Charge(Now, principal, units, space.Limits);
    }

    /// <summary>Writes are held back while the sequencer has a backlog.</summary>
    public void SetBacklog(bool hasBacklog)
    {
        _hasBacklog = hasBacklog;
        if (!hasBacklog) RequestTurn();
    }

    public void Release(Turn turn)
    {
        if (turn.IsTimer) _isTimerSet = false;
        else _isTurnDue = false;
        var (now, limits, units) = (Now, space.Limits, 0.0);
        while (units < UnitsPerTurn && _queue.Take(now, limits, !_hasBacklog) is var ((request, sender), cost))
        {
            serve(request, sender);
            units += cost;
        }

        _passed = units;
        _queue.Expire(now, Refuse);
        if (units >= UnitsPerTurn) RequestTurn();
        if (_queue.IsEmpty || _isTurnDue || _isTimerSet) return;
        _isTimerSet = true;
        system.Scheduler.ScheduleTellOnce(Pause, gateway, new Turn(IsTimer: true), ActorRefs.NoSender);
    }

    // A whole batch could take several seconds' worth of a limit, and so keep the other users waiting.
    private static IEnumerable<IClientMessage> Split(IClientMessage request, RateLimits limits)
    {
        if (limits == default) return [request];
        var size = 1 + (limits.Space > 0 ? limits.Space : limits.User) / 100;
        return request switch
        {
            WriteBatch batch => batch.Requests.GroupBy(RequestCost.IsExempt).SelectMany(writes => writes.Chunk(size))
                .Select(writes => batch with { Requests = writes }),
            ReadBatch batch => batch.Reads.Chunk(size).Select(reads => batch with { Reads = reads }),
            _ => [request],
        };
    }

    private void Refuse((IClientMessage Request, IActorRef Sender) waiting) => waiting.Sender.Tell(
        waiting.Request.Refusal(space.Limits == default ? RequestRefusal.Busy : RequestRefusal.Limited));

    private void See(Principal principal)
    {
        if (principal.Name == _lastUser || principal == Principal.Node) return;
        if (_lastUser is not null) _sharedUntil = Environment.TickCount64 + SharedForMilliseconds;
        _lastUser = principal.Name;
    }

    private bool TryPass(IClientMessage request, bool isWrite)
    {
        if (!_queue.IsEmpty || space.Limits != default) return false;
        if (Environment.TickCount64 >= _sharedUntil) return true;
        // The sequencer's backlog shows an excess of writes. One of reads shows only when some wait for a turn.
        if (isWrite) return !_hasBacklog;
        _passed += request is ReadBatch batch ? batch.Reads.Count : 1;
        return _passed < UnitsPerTurn;
    }

    private void RequestTurn()
    {
        if (_isTurnDue || _queue.IsEmpty) return;
        _isTurnDue = true;
        Strands.TellAfterWaitingWork(system, gateway, new Turn(IsTimer: false));
    }
}
