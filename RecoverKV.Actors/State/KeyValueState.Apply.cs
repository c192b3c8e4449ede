using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;
using Version = RecoverKV.Client.Contracts.Version;

namespace RecoverKV.Actors.State;

// How requests are applied. One that deletes many keys is applied in steps and is paused between them.
//
// For example, uid 9 deletes a and b, and the last change before it is number 40. After the first step, a is gone from
// the key table and change 41 holds its old record. Applied is still 8, the revision has not moved, and reads use point
// 40, where history still shows a. The second step deletes b and completes the request: both keys vanish at once.
internal sealed partial class KeyValueState
{
    // Each step frees this many compacted changes, twice the number that it adds, and more bytes than it adds. A replay
    // therefore needs no more memory than the first run, in which ticks freed them.
    private const int SweptChanges = 16, MinChangeBytes = 16;

    private PausedCommand? _paused;

    /// <summary>A command that is partly applied, and what readers see until it is complete.</summary>
    private sealed record PausedCommand(CommandRun Run, long Point, int Count, ulong Digest);

    /// <summary>Whether the request after <see cref="Applied"/> is partly applied.</summary>
    internal bool IsPaused => _paused is not null;

    /// <summary>The number of the last change of the requests up to <see cref="Applied"/>.</summary>
    internal long LastAppliedChange => _paused?.Point ?? _keys.History.Last;

    private long AppliedPoint => _paused is null ? KeySpace.Newest : _paused.Point;

    /// <summary>Applies the request at the uid after <see cref="Applied"/>: at most once for each request
    /// (R9).</summary>
    /// <param name="uid">Its position.</param>
    /// <param name="request">The request.</param>
    /// <param name="maxBytes">The approximate limit on the bytes that a transaction reads for its response. It does not
    /// affect the state.</param>
    public WriteAnswer Apply(Uid uid, WriteRequest request, long maxBytes = long.MaxValue)
    {
        var budget = long.MaxValue;
        return ApplyStep(uid, request, maxBytes, ref budget)!;
    }

    /// <summary>Like <see cref="Apply"/>, but a command spends the budget on the keys that it deletes. Returns null if
    /// the budget ran out; the same request must then be passed again.</summary>
    internal WriteAnswer? ApplyStep(Uid uid, WriteRequest request, long maxBytes, ref long budget)
    {
        if (uid != Applied.Next) throw new InvariantViolationException($"uid {uid} cannot be applied after {Applied}");
        var (changes, bytes) = (_keys.History.Last, Bytes + History.Bytes);
        var answer = _paused is not null ? Continue(_paused, uid, request, ref budget)
            : Begin(uid, request, maxBytes, ref budget);
        var added = 2 * (_keys.History.Last - changes) + Math.Max(0, Bytes + History.Bytes - bytes) / MinChangeBytes;
        _keys.Sweep(int.CreateSaturating(SweptChanges + added));
        if (answer is null) return null;
        _expected.Remove(uid, request);
        Applied = uid;
        AppliedBytes += request.Encoded.Length;
        return answer;
    }

    private WriteAnswer? Begin(Uid uid, WriteRequest request, long maxBytes, ref long budget)
    {
        var (isOwn, rules) = (request.Session == OfSequencer, RulesFor(request.Principal));
        if (!isOwn && RefuseNonOwner(request, rules) is { } refusal) return refusal;
        if (request.Session == 0)
        {
            Sessions.Open(uid, OwnerOf(request));
            return new WriteAnswer(0, request.Number, WriteStatus.Done, uid.Value, [], Revision: Revision);
        }

        if (!isOwn && Sessions.Settled(uid, request) is { } settled) return RebuildResponse(request, settled, maxBytes);
        var point = _keys.History.Last;
        if (!isOwn && rules.Check(request) is { } denial)
            return Complete(uid, request, point, WriteStatus.Invalid, [], null, denial);
        _leases.Writer = rules.Rights;
        if (request.Command is { } command)
        {
            if (command is Compact compact && compact.Revision <= Revision) Compacting?.Invoke(compact.Revision, isOwn);
            var run = new CommandRun(this, uid, command, maxBytes);
            return Continue(new PausedCommand(run, point, Count, Digest), uid, request, ref budget);
        }

        var status = Execute(uid, request, out var previous);
        return Complete(uid, request, point, status, previous, null, null);
    }

    private WriteAnswer? Continue(PausedCommand command, Uid uid, WriteRequest request, ref long budget)
    {
        var run = command.Run;
        _paused = run.Advance(ref budget) ? null : command;
        if (IsPaused) return null;
        return Complete(uid, request, command.Point, run.Status, [], run.Outcome, run.Failure);
    }

    private WriteAnswer Complete(
        Uid uid, WriteRequest request, long point, WriteStatus status, Version?[] previous,
        TransactionOutcome? outcome, Denial? denial)
    {
        // All changes of a request are one revision.
        if (_keys.History.Last > point) History.Stamps.Add(++Revision, request);
        if (LacksHistory) CompactAll();
        var answer = new WriteAnswer(
            request.Session, request.Number, status, uid.Value, previous, denial?.Text, false, Revision, outcome,
            denial?.Error ?? AccessError.None);
        if (request.Session != OfSequencer) Sessions.Keep(answer);
        return answer;
    }
}
