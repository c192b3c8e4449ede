using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol;

/// <summary>
/// R13: answers keep-alives and other requests about client leases. Only a node that certainly leads may do so. Like a
/// read, a request first waits for the writes on this disk that could change its response, because the sequencer may
/// have committed them already. A client whose request is refused sends it again. Not thread-safe.
/// </summary>
internal sealed class LeaseService(
    ProtocolContext context, ReplicaLog log, IStateMachine machine, ReadLease lease, ReadIndex index,
    Leadership leadership)
{
    // Held requests are bounded in time, and in size: their leases, plus a constant for each request.
    private const int MaxHeldSize = 256 * 1024;
    private const int HeldRequestSize = 32;
    private static readonly TimeSpan MaxHeldTime = TimeSpan.FromSeconds(1);

    // Keep-alives and other requests that wait until a uid is applied.
    private readonly PriorityQueue<Held, Uid> _keepAlives = new();
    private readonly PriorityQueue<Held, Uid> _queries = new();

    // Keep-alives that wait until their renewal is logged.
    private readonly Queue<Held> _awaitingRenewal = new();
    private int _heldSize;

    private sealed record Held(ICaller Caller, LeaseRequest Request, TimeSpan Until)
    {
        public Principal Principal { get; } = Caller.Share.Principal;

        public int Size => HeldRequestSize + Request.Leases.Count;
    }

    // Between its Lead and the sequencer's first status, the replica has not begun to count the leases' time.
    private bool IsCounting => leadership.Status is not null;

    private bool MayAnswer => IsCounting && lease.IsAlive && machine.Applied >= log.View.FirstUid.Previous;

    /// <summary>Handles a request.</summary>
    public void Ask(ICaller caller, LeaseRequest request)
    {
        var held = new Held(caller, request, context.Now + MaxHeldTime + context.Timing.Slack);
        // A keep-alive that has to wait still counts, because the lease's time keeps running.
        if (IsCounting && machine.Leases.Check(held.Principal, request) is null)
            machine.Leases.TryRenew(context.Now, request);
        // A holder acts on a keep-alive for a whole time to live, so that never rests on the read lease.
        var isRead = request.Question != LeaseQuestion.KeepAlive;
        if (!MayAnswer || (isRead && index.TryUseLease())) AwaitWrites(held, MayAnswer);
        else if (TryHold(held)) index.WhenConfirmed(isConfirmed => AwaitWrites(Release(held), isConfirmed));
    }

    /// <summary>Answers the requests whose writes have been applied, and refuses those that waited too long.</summary>
    public void ServeWaiting()
    {
        Serve(_keepAlives, machine.Applied);
        // A request that is partly applied may have detached some keys from a lease already.
        Serve(_queries, machine.IsPaused ? Uid.Zero : machine.Applied);
    }

    /// <summary>Answers the keep-alives whose renewals have been logged, and refuses those that waited too long.
    /// Renewals are logged in the order of their arrival, so the first one that must wait ends the search.</summary>
    public void ServeRenewed()
    {
        while (_awaitingRenewal.TryPeek(out var held))
        {
            var isRenewed = MayAnswer && machine.Leases.TryRenew(context.Now, held.Request);
            if (MayAnswer && !isRenewed && context.Now < held.Until) return;
            Release(_awaitingRenewal.Dequeue());
            if (isRenewed) Answer(held);
            else Refuse(held);
        }
    }

    private void AwaitWrites(Held held, bool isConfirmed)
    {
        if (!isConfirmed || !MayAnswer) Refuse(held);
        else if (LastRelevantWrite(held.Request) is not { } uid) AnswerWhenRenewed(held);
        else if (TryHold(held))
            (held.Request.Question == LeaseQuestion.KeepAlive ? _keepAlives : _queries).Enqueue(held, uid);
    }

    // The last unapplied write that could change the response; null if there is none. Leases must not expire because
    // slow writes delay their keep-alives, so a keep-alive only waits for the grant or the end of its own leases.
    private Uid? LastRelevantWrite(LeaseRequest request)
    {
        var last = log.Contiguous;
        if (last <= machine.Applied) return null;
        // The lease of a key with a TTL has a negative id, and ends with any write of that key.
        if (request.Question != LeaseQuestion.KeepAlive || request.Leases.Any(id => id < 0)) return last;
        var leases = request.Leases.ToHashSet();
        for (var uid = last; uid > machine.Applied; uid = uid.Previous)
            if (LeaseExpiry.Concerns(uid, log.Entries[uid].Request, leases)) return uid;
        return null;
    }

    private void Serve(PriorityQueue<Held, Uid> waiting, Uid upTo)
    {
        while (waiting.TryPeek(out var held, out var uid))
        {
            var isWanted = MayAnswer && context.Now < held.Until;
            if (isWanted && uid > upTo) return;
            Release(waiting.Dequeue());
            if (isWanted) AnswerWhenRenewed(held);
            else Refuse(held);
        }
    }

    private void AnswerWhenRenewed(Held held)
    {
        if (machine.Leases.Check(held.Principal, held.Request) is { } denial)
            context.Emit(new Effect.AnswerLeases(held.Caller, denial.To<LeaseReply>(held.Request)));
        else if (machine.Leases.TryRenew(context.Now, held.Request)) Answer(held);
        else if (TryHold(held)) _awaitingRenewal.Enqueue(held);
    }

    private bool TryHold(Held held)
    {
        var share = held.Caller.Share;
        var fits = _heldSize <= MaxHeldSize && share.HeldLeases <= Share.Of(MaxHeldSize);
        if (fits) (_heldSize, share.HeldLeases) = (_heldSize + held.Size, share.HeldLeases + held.Size);
        else Refuse(held);
        return fits;
    }

    private Held Release(Held held)
    {
        _heldSize -= held.Size;
        held.Caller.Share.HeldLeases -= held.Size;
        return held;
    }

    private void Answer(Held held)
    {
        if (context.Pages.IsUsedUp && held.Request.Question != LeaseQuestion.KeepAlive)
        {
            Refuse(held);
            return;
        }

        var leases = machine.Leases.Answer(context.Now, held.Principal, held.Request);
        foreach (var state in leases) context.Pages.Add(1 + state.Keys.Count);
        context.Emit(new Effect.AnswerLeases(held.Caller, new LeaseReply(held.Request.Id, ReadStatus.Done, leases)));
    }

    private void Refuse(Held held) =>
        context.Emit(new Effect.AnswerLeases(held.Caller, new LeaseReply(held.Request.Id, ReadStatus.NotAlive, [])));
}
