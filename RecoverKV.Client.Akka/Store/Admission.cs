using System.Diagnostics;
using Akka.Actor;
using RecoverKV.Client.Network;
using RecoverKV.Client.Writes;

namespace RecoverKV.Client.Akka.Store;

/// <summary>Observes the end of a request.</summary>
/// <param name="request">The request.</param>
/// <param name="reply">Its reply; null for a watch that has begun.</param>
/// <param name="arrived">The <see cref="Stopwatch"/> timestamp of its arrival.</param>
internal delegate void RequestObserver(StoreRequest request, StoreReply? reply, long arrived);

/// <summary>The budgets of a node on which its store actors draw.</summary>
internal sealed record StoreMemory(ByteBudget Requests, ByteBudget Results, ByteBudget SlowWatches);

/// <summary>Keeps the requests and watches of a store actor within their limits, in total and for each actor system.
/// Not thread-safe: a node's store actors, one for each user, share one because they run on one strand.</summary>
internal sealed class Admission(StoreLimits limits, RequestObserver? observer = null)
{
    /// <summary>A request is held as a message and as an encoded write.</summary>
    internal const int Copies = 2;

    /// <summary>The objects of a request in the actor and in its client.</summary>
    internal const int RequestBytes = 3 * 1024;

    // A replica builds the result of every transaction that it has admitted, so few large ones may be open.
    private const int RangeBytes = 256 * 1024;

    private const int MinKnownSystems = 64;

    private readonly Usage _all = new();
    private readonly Dictionary<Address, Usage> _usage = [];
    private readonly Dictionary<IActorRef, (Usage Own, bool IsOpen)> _watches = [];
    private int _forgetAt = MinKnownSystems;

    /// <summary>Null in an application.</summary>
    internal StoreMemory? Memory { get; init; }

    /// <summary>Bounds the ranges that are read at the same time.</summary>
    internal StoreReads Reads { get; } = new();

    /// <summary>Counts a request until its reply. If it is invalid or over a limit, it is refused, and the result is
    /// null.</summary>
    internal Pending? Admit(StoreRequest request, IActorRef sender)
    {
        var (pending, own) = (new Pending(request, sender, observer), UsageOf(sender.Path.Address));
        var refusal = RequestCheck.Objection(request, sender) is { } objection
            ? new NotApplied(FailureReason.Invalid, objection)
            : !_all.Takes(pending, limits.Requests, limits.RequestBytes)
                ? Busy(request, $"{_all.Requests} requests with {_all.Bytes} bytes are in flight.")
            : !own.Takes(pending, limits.ShareOf(limits.Requests), limits.ShareOf(limits.RequestBytes))
                ? Busy(request, $"this actor system has {own.Requests} requests with {own.Bytes} bytes in flight.")
            : !TryReserve(pending, own) ? Busy(request, "the node has no memory for it now.")
            : null;
        if (Memory is not null) pending.Result = new ResultMemory(Memory.Results);
        if (refusal is not null) pending.Reply(refusal);
        else Count(pending.Usage = own, 1, pending.Bytes);
        return refusal is null ? pending : null;
    }

    /// <summary>Sends the reply to a request, and keeps its lease alive if it asks for that.</summary>
    internal void Finish(Pending pending, StoreReply reply, IActorContext store)
    {
        Release(pending);
        pending.Reply(reply);
        if (reply is LeaseGranted lease && pending.Request is LeaseGrant { KeepAlive: true })
            store.ActorOf(LeaseHolder.PropsFor(pending, lease));
    }

    /// <summary>Starts and death-watches the actor of a watch. Null if the watch does not start.</summary>
    internal IActorRef? StartWatch(Pending pending, Props props, IActorContext store)
    {
        var (own, share) = (pending.Usage!, limits.ShareOf(limits.Watches));
        Release(pending);
        // Actors of closed watches stay for a while to tell their subscribers, and have a looser bound.
        if (_all.Watches >= limits.Watches || _all.WatchActors >= 4L * limits.Watches
            || own.Watches >= share || own.WatchActors >= 4 * share)
        {
            pending.Reply(Busy(
                pending.Request,
                $"{_all.WatchActors} watches are open, {own.WatchActors} of them for this actor system."));
            return null;
        }

        observer?.Invoke(pending.Request, null, pending.Arrived);
        // Without a subscriber, nothing would ever end the watch.
        if (pending.ReplyTo.IsNobody() || pending.ReplyTo.Path.Name == "deadLetters") return null;
        // Whoever knows the name can end the watch.
        var actor = store.Watch(store.ActorOf(props, $"watch-{Guid.NewGuid():N}"));
        _watches.Add(actor, (own, true));
        Count(own, watches: 1, actors: 1);
        return actor;
    }

    /// <summary>An actor no longer holds its watch, and may have stopped.</summary>
    internal void EndWatch(IActorRef actor, bool hasStopped)
    {
        if (!_watches.Remove(actor, out var watch)) return;
        Count(watch.Own, watches: watch.IsOpen ? -1 : 0, actors: hasStopped ? -1 : 0);
        if (!hasStopped) _watches.Add(actor, (watch.Own, false));
    }

    /// <summary>Forgets the watches of a store actor that has stopped.</summary>
    internal void EndWatches(IActorRef store)
    {
        foreach (var actor in _watches.Keys.Where(actor => actor.Path.Parent == store.Path).ToList())
            EndWatch(actor, hasStopped: true);
    }

    /// <summary>Stops counting a request.</summary>
    internal void Release(Pending pending)
    {
        if (pending.Usage is not { } own) return;
        Count(own, -1, -pending.Bytes);
        Memory?.Requests.Return(MemoryOf(pending));
        pending.Result?.Dispose();
        pending.Usage = null;
    }

    private static long MemoryOf(Pending pending) =>
        RequestBytes + Copies * pending.Bytes + (pending.ReturnsRange ? RangeBytes : 0);

    // Keep-alives, and a few small requests of each actor system, are limited only by their number.
    private bool TryReserve(Pending pending, Usage own)
    {
        if (pending.Request is not LeaseKeepAlive
            && (own.Requests >= 4 || pending.Bytes > RequestBytes || pending.ReturnsRange))
            return Memory?.Requests.TryTake(MemoryOf(pending)) != false;
        Memory?.Requests.Add(MemoryOf(pending));
        return true;
    }

    private static StoreFailure Busy(StoreRequest request, string why) =>
        Failures.NotStarted(request, FailureReason.Busy, why);

    private void Count(Usage own, int requests = 0, long bytes = 0, int watches = 0, int actors = 0)
    {
        foreach (var usage in (ReadOnlySpan<Usage>)[own, _all])
        {
            usage.Requests += requests;
            usage.Bytes += bytes;
            usage.Watches += watches;
            usage.WatchActors += actors;
        }
    }

    private Usage UsageOf(Address system)
    {
        if (_usage.TryGetValue(system, out var known)) return known;
        if (_usage.Count >= _forgetAt)
        {
            foreach (var (address, usage) in _usage)
                if (usage is { Requests: 0, WatchActors: 0 }) _usage.Remove(address);
            _forgetAt = MinKnownSystems + 2 * _usage.Count;
        }

        return _usage[system] = new Usage();
    }

    /// <summary>What the senders of one actor system hold, or all of them.</summary>
    internal sealed class Usage
    {
        internal int Requests { get; set; }

        internal long Bytes { get; set; }

        internal int Watches { get; set; }

        internal int WatchActors { get; set; }

        internal bool Takes(Pending next, long requests, long bytes) =>
            Requests < requests && (Requests == 0 || Bytes + next.Bytes <= bytes);
    }
}

/// <summary>A request that has no reply yet.</summary>
internal sealed class Pending(StoreRequest request, IActorRef replyTo, RequestObserver? observer = null)
{
    internal StoreRequest Request => request;

    internal IActorRef ReplyTo => replyTo;

    /// <summary>Where it is counted; null if it is not.</summary>
    internal Admission.Usage? Usage { get; set; }

    /// <summary>Counts its result on a node.</summary>
    internal ResultMemory? Result { get; set; }

    internal bool NeedsWriter => request is StoreWrite or OpenSession or LeaseKeepAlive;

    internal long Bytes { get; } = RequestCheck.SizeOf(request);

    internal bool ReturnsRange { get; } = request is Transact it && RequestCheck.ReturnsRange(it.Transaction);

    /// <summary>The <see cref="Stopwatch"/> timestamp from which its deadline counts.</summary>
    internal long Arrived { get; set; } = Stopwatch.GetTimestamp();

    internal TimeSpan Age => Stopwatch.GetElapsedTime(Arrived);

    internal void Reply(StoreReply reply)
    {
        observer?.Invoke(request, reply, Arrived);
        var id = request.CorrelationId;
        replyTo.Tell(reply.CorrelationId == id ? reply : reply with { CorrelationId = id });
    }
}
