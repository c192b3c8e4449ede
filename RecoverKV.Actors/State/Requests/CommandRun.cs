using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.State;

/// <summary>R13: the execution of one command. Its iterators yield the number of keys that they have just deleted or
/// sorted, and may be paused there. The result does not depend on where they are paused.</summary>
internal sealed class CommandRun
{
    private const int SortedAtOnce = 1024;

    private readonly KeyValueState _state;
    private readonly IEnumerator<int> _steps;

    /// <param name="state">The state that it changes.</param>
    /// <param name="uid">The command's position in the log.</param>
    /// <param name="command">The command.</param>
    /// <param name="maxBytes">The approximate limit on the bytes that a transaction reads for its response.</param>
    public CommandRun(KeyValueState state, Uid uid, Command command, long maxBytes)
    {
        _state = state;
        _steps = Steps(uid, command, maxBytes).GetEnumerator();
    }

    /// <summary>The result, once the command is complete.</summary>
    public WriteStatus Status { get; private set; } = WriteStatus.Done;

    /// <summary>The outcome of a complete transaction.</summary>
    public TransactionOutcome? Outcome { get; private set; }

    /// <summary>Why a change of users and roles failed.</summary>
    public Denial? Failure { get; private set; }

    private KeySpace Keys => _state.Keys;

    private LeaseTable Leases => _state.Leases;

    /// <summary>Runs until the budget is spent. Returns whether the command is complete.</summary>
    public bool Advance(ref long budget)
    {
        while (budget > 0)
        {
            if (!_steps.MoveNext()) return true;
            budget -= _steps.Current;
        }

        return false;
    }

    private IEnumerable<int> Steps(Uid uid, Command command, long maxBytes)
    {
        switch (command)
        {
            case Transaction transaction:
                return Run(uid, transaction, maxBytes);
            case EndLeases ended:
                return ended.Leases.SelectMany(due =>
                    Leases.Find(due.Lease) is { } lease && lease.Record.Granted == due.Granted ? End(lease) : []);
            case RevokeLease revoke:
                if (Leases.Find(revoke.Lease) is { } revoked
                    && (revoke.Granted == 0 || revoke.Granted == revoked.Record.Granted))
                    return End(revoked);
                Status = WriteStatus.LeaseUnknown;
                return [];
            case GrantLease grant:
                var id = grant.Lease == 0 ? uid.Value : grant.Lease;
                if (Leases.Find(id) is not null) Status = WriteStatus.LeaseExists;
                else Leases.Grant(new LeaseRecord(id, uid.Value, grant.TimeToLive));
                return [];
            case AdvanceLeaseClock advance:
                Leases.Clock.Advance(advance);
                return [];
            case Compact compact:
                Status = _state.Compact(compact.Revision);
                return [];
            case ChangeAccess change:
                Failure = _state.Change(uid, change);
                if (Failure is not null) Status = WriteStatus.Invalid;
                return [];
            default:
                throw new InvariantViolationException("unknown kind of command");
        }
    }

    private IEnumerable<int> Run(Uid uid, Transaction transaction, long maxBytes)
    {
        var run = new TransactionRun(Keys, Leases, uid, _state.Revision + 1, Keys.History.Last, false, maxBytes);
        foreach (var cost in run.Steps(transaction, _state.Compacted)) yield return cost;
        (Status, Outcome) = (run.Status, run.Outcome);
    }

    // Keys are deleted in key order, because slot numbers differ between replicas. One sort of all of them would be an
    // unbounded step, so short runs are sorted and then merged.
    private IEnumerable<int> End(Lease lease)
    {
        var order = Comparer<int>.Create((a, b) => Keys.Keys.Key(a).Span.SequenceCompareTo(Keys.Keys.Key(b).Span));
        var runs = new PriorityQueue<ArraySegment<int>, int>(order);
        foreach (var run in (lease.Slots ?? []).Chunk(SortedAtOnce))
        {
            Array.Sort(run, order);
            runs.Enqueue(run, run[0]);
            yield return run.Length;
        }

        while (runs.TryDequeue(out var run, out var slot))
        {
            if (run.Count > 1) runs.Enqueue(run[1..], run[1]);
            Keys.Delete(slot, _state.Revision + 1);
            yield return 1;
        }

        // The lease of a key with a TTL was removed with its key.
        if (Leases.Find(lease.Record.Id) is not null) Leases.Remove(lease);
    }
}
