using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.State;

/// <summary>A <see cref="KeyValueState"/> with the services that run on top of it, as the protocol uses them. Not
/// thread-safe.</summary>
internal sealed class StateMachine : IStateMachine
{
    // A step ends when its transactions have read this much, so that their responses are sent before more are built.
    private const long MaxOutcomeBytes = 1024 * 1024;

    private readonly KeyValueState _state;
    private readonly int _answerBytes;
    private long _outcomeBytes;

    // Whether the paused request was begun with nobody waiting, so that nothing has been read for its response.
    private bool _wasBegunUnanswered;

    /// <param name="state">The state.</param>
    /// <param name="answerBytes">The approximate size limit of one response.</param>
    /// <param name="history">How much key history is kept.</param>
    /// <param name="notifyWatcher">Sends events to a client that watches.</param>
    /// <param name="leadingNow">The current time while this node leads; otherwise null.</param>
    /// <param name="watchBytes">The memory limit of all watches together.</param>
    public StateMachine(
        KeyValueState state, int answerBytes, (TimeSpan Time, long Bytes) history,
        Action<ICaller, WatchAnswer> notifyWatcher, Func<TimeSpan?> leadingNow, long watchBytes)
    {
        (_state, _answerBytes) = (state, answerBytes);
        var requests = new OwnRequests();
        Queries = new Queries(state, answerBytes);
        Watches = new WatchTable(state, notifyWatcher, answerBytes) { MaxBytes = watchBytes };
        Leases = new LeaseExpiry(state, requests, answerBytes, leadingNow);
        Compaction = new AutoCompaction(state, requests, history.Time, history.Bytes);
    }

    /// <inheritdoc/>
    public Uid Applied => _state.Applied;

    /// <inheritdoc/>
    public bool IsPaused => _state.IsPaused;

    /// <inheritdoc/>
    public bool IsIdle => !Watches.HasLate && _state.History.IsSwept;

    /// <inheritdoc/>
    public StateUsage Usage => new(
        _state.Bytes, _state.FileBytes, _state.Compacted == _state.Revision ? _state.History.KeptBytes : 0,
        _state.AppliedBytes, _state.Keys.HistoryBytes);

    /// <inheritdoc/>
    public AccessState Access => _state.Access;

    /// <inheritdoc/>
    public Uid ExpectedAccessChange => _state.ExpectedAccessChange;

    /// <inheritdoc/>
    public Queries Queries { get; }

    /// <inheritdoc/>
    public WatchTable Watches { get; }

    /// <inheritdoc/>
    public LeaseExpiry Leases { get; }

    /// <inheritdoc/>
    public AutoCompaction Compaction { get; }

    /// <inheritdoc/>
    public void Expect(Uid uid, WriteRequest request) => _state.Expect(uid, request);

    /// <inheritdoc/>
    public void ExpectNothing() => _state.ExpectNothing();

    /// <inheritdoc/>
    public void Apply(IAppliedLog log, Uid limit, long budget, List<AppliedWrite>? answers)
    {
        var compacted = _state.Compacted;
        var prefetched = Applied;
        for (_outcomeBytes = 0; Applied < limit && budget > 0 && _outcomeBytes < MaxOutcomeBytes;)
        {
            var uid = Applied.Next;
            // A lone request has no other whose cache misses could overlap its own.
            if (uid > prefetched && uid < limit) prefetched = Prefetch(log, uid, limit);
            if (TryApply(log, uid, ref budget, answers)) log.Applied(uid);
        }

        // A watcher that has missed nothing must not have to resume elsewhere from a revision that is gone.
        if (_state.Compacted > compacted) Watches.SendProgress();
    }

    /// <inheritdoc/>
    public WriteAnswer? AnswerTo(WriteRequest request, bool omitsResults = false) =>
        _state.Answered(request, omitsResults ? 0 : _answerBytes);

    /// <inheritdoc/>
    public long SpaceFor(WriteRequest request) => _state.RoomFor(request);

    /// <inheritdoc/>
    public StateCapture Capture() => _state.Capture();

    /// <inheritdoc/>
    public void AbandonCapture() => _state.AbandonCapture();

    /// <inheritdoc/>
    public (ulong Whole, ulong Slice) Digests(StateSlice? slice) =>
        (_state.Digest, slice is null ? 0 : _state.DigestOf(slice));

    /// <inheritdoc/>
    public StateSlice SliceAfter(StateSlice? slice) => _state.SliceBehind(slice);

    // Loads the keys of the next requests into the CPU cache, and returns the last uid that it covered.
    private Uid Prefetch(IAppliedLog log, Uid from, Uid limit)
    {
        var last = Uid.Min(limit, from + (KeyValueState.PrefetchBatch - 1));
        _state.Prefetch((int)(last - from + 1), i => log.RequestAt(from + i));
        return last;
    }

    private bool TryApply(IAppliedLog log, Uid uid, ref long budget, List<AppliedWrite>? answers)
    {
        var (request, access, compacted) = (log.RequestAt(uid), Access, _state.Compacted);
        var firstChange = _state.LastAppliedChange + 1;
        if (!IsPaused) _wasBegunUnanswered = answers is null;
        if (_state.ApplyStep(uid, request, answers is null ? 0 : _answerBytes, ref budget) is not { } answer)
        {
            Watches.PartlyApplied(firstChange);
            return false;
        }

        Watches.Applied(firstChange);
        if (Access != access) Watches.EndForbidden();
        if (Access != access || (access.IsEnabled && _state.Compacted != compacted && request.Principal is not null))
            log.Administered(request);
        if (answers is null) return true;
        // If this node began to lead during a pause, the client gets what a retry would get.
        if (_wasBegunUnanswered) answer = AnswerTo(request) ?? answer;
        _outcomeBytes += RangesCodec.SizeOf(answer.Transaction);
        answers.Add(new AppliedWrite(request, answer));
        return true;
    }
}
