using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol;

// R13, the ages of leases: while leases exist, the sequencer logs the passing of time, so that its successor need not
// start every lease anew. A keep-alive would make that age wrong. The first one of each lease in a tenure is therefore
// logged, and held until that entry is committed.
public sealed partial class ReplicaCore
{
    // Held keep-alives are bounded in time, and in size: their leases, plus a constant for each request.
    private const int MaxHeldSize = 256 * 1024;
    private const int HeldRequestSize = 32;
    private static readonly TimeSpan MaxHeldTime = TimeSpan.FromSeconds(1);

    private readonly LeaseClockWriter _clockWriter;
    private readonly Queue<(ICaller Caller, LeaseRequest Request, TimeSpan Until)> _heldKeepAlives = new();
    private int _heldSize;

    // The peer protocol version that each node last reported, in any view.
    private readonly Dictionary<NodeId, int> _reportedVersions = [];

    // The uid of the lease clock entry in flight.
    private Uid? _clockEntry;

    /// <summary>The uid of the last request that this node has taken; null unless it is a sequencer that can count time
    /// and expire leases now.</summary>
    internal Uid? LastProposed => _leading is { } leading && CanLogTime(leading) && OlderMember(leading) is null
        ? NextProposal(leading).Previous
        : null;

    /// <summary>The time that a lease has left, while this node is the sequencer.</summary>
    internal TimeSpan TimeLeft(Lease lease) => _leaseTimes.Left(lease);

    private static Uid NextProposal(Leading leading) => leading.NextUid + leading.Waiting.Count;

    // Until the view opens, the previous sequencer may answer keep-alives.
    private bool CanLogTime(Leading leading) =>
        _now >= leading.OpensAt && _state.Applied >= _view.FirstUid.Previous && Blocked is null;

    private void LeaseAgesTick()
    {
        _clockWriter.Observe(_now);
        if (_leading is not null && _clockEntry <= _knownCommitted)
        {
            _clockEntry = null;
            _clockWriter.Committed();
        }

        AnswerHeldKeepAlives();
        if (_leading is not { } leading || !(_clockWriter.IsRunning || AllNodesKnowLeaseClock(leading))) return;
        if (_clockEntry is not null || !CanLogTime(leading)) return;
        if (_clockWriter.Next(_now, Mutated(Mutations.LeaseAgesIgnored)) is not { } entry) return;
        _clockEntry = NextProposal(leading);
        Propose(leading, entry);
    }

    // Nodes that are not in-sync count too: an older one could never catch up with a log that has these entries.
    private bool AllNodesKnowLeaseClock(Leading leading)
    {
        foreach (var follower in leading.Followers.Values)
            if (follower.Version > 0) _reportedVersions[follower.Member.Node] = follower.Version;
        foreach (var node in _options.Nodes)
            if (_reportedVersions.GetValueOrDefault(node) < Header.LeaseClockVersion) return false;
        return true;
    }

    // Requests from this uid on have been dropped, or may have been.
    private void AbandonClockEntry(Uid from)
    {
        if (_clockEntry is not { } uid || uid < from) return;
        _clockEntry = null;
        _clockWriter.Lost();
    }

    // Renews the leases of a keep-alive, and returns whether the log already allows that for all of them.
    private bool TryRenew(LeaseRequest request)
    {
        if (request.Question != LeaseQuestion.KeepAlive || Mutated(Mutations.RenewalNotLogged)) return true;
        var isLogged = true;
        foreach (var id in request.Leases)
            if (_leaseTimes.KeepAlive(_now, id)) isLogged &= _clockWriter.TryRenew(_state.Leases.Find(id)!);
        return isLogged;
    }

    private void Hold(ICaller caller, LeaseRequest request)
    {
        if (_heldSize > MaxHeldSize)
        {
            Reply(caller, request, isAnswered: false);
            return;
        }

        _heldKeepAlives.Enqueue((caller, request, _now + MaxHeldTime));
        _heldSize += HeldRequestSize + request.Leases.Count;
    }

    // Renewals are logged in the order of their arrival, so only the oldest request needs to be checked.
    private void AnswerHeldKeepAlives()
    {
        while (_heldKeepAlives.TryPeek(out var held))
        {
            var canAnswer = CanAnswer(held.Request);
            var isRenewed = canAnswer && TryRenew(held.Request);
            if (canAnswer && !isRenewed && _now < held.Until) return;
            _heldKeepAlives.Dequeue();
            _heldSize -= HeldRequestSize + held.Request.Leases.Count;
            Reply(held.Caller, held.Request, isRenewed);
        }
    }
}
