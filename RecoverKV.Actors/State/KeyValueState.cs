using RecoverKV.Actors.Protocol;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using Version = RecoverKV.Client.Contracts.Version;

namespace RecoverKV.Actors.State;

/// <summary>
/// What the log's requests mean: keys with their versions and history, leases, and the sessions. Agreement orders
/// requests and knows nothing of keys; this is all that it asks: which writes a question must wait for
/// (<see cref="Expect"/>,
/// <see cref="WaitsFor"/>), to <see cref="Apply"/> a request, and to answer. The state changes only by applying
/// committed requests in uid order, so that replicas with equal <see cref="Applied"/> are equal. Not thread-safe.
/// </summary>
public sealed partial class KeyValueState
{
    /// <summary>R13: the session of requests that the sequencer makes by itself: there is no such one.</summary>
    internal const long OfSequencer = -1;

    // Changes of history that are freed in one tick: some tenths of a millisecond.
    private const int SweptInQuiet = 4096;

    private readonly LeaseTable _leases;
    private readonly KeySpace _keys;
    private readonly DirtyKeys _expected;
    private readonly Func<Key, int> _storedLength;

    /// <summary>An empty state.</summary>
    public KeyValueState() : this(SessionLimits.Standard)
    {
    }

    /// <param name="sessions">The bounds of the sessions.</param>
    /// <param name="requests">Those of requests; none if left out.</param>
    /// <param name="mostGone">R10: beyond so many deletions, or evictions, since a capture the next one has
    /// all.</param>
    internal KeyValueState(SessionLimits sessions, RequestLimits? requests = null, int mostGone = 1 << 20)
    {
        Sessions = new SessionTable(sessions, mostGone);
        Limits = requests ?? RequestLimits.None;
        _storedLength = key => Find(key)?.Value.Length ?? 0;
        _leases = new LeaseTable(mostGone);
        _keys = new KeySpace(_leases, mostGone);
        _leasedKeys = new LeasedKeys(_leases, _keys);
        _expected = new DirtyKeys(key => _keys.Find(key, AppliedPoint) is { Fields.Lease: not 0 });
    }

    /// <summary>The limits that the <c>Check</c> methods use. Applying a request never depends on them.</summary>
    internal RequestLimits Limits { get; set; }

    /// <summary>The uid of the last applied request.</summary>
    public Uid Applied { get; private set; }

    /// <summary>The bytes of all requests that were applied in this run of the process.</summary>
    public long AppliedBytes { get; private set; }

    /// <summary>Counts the requests that changed at least one key; 1 in an empty state. (Uids count others,
    /// too.)</summary>
    public long Revision { get; private set; } = 1;

    /// <summary>R13: the first revision that can be read; what came before it is given up.</summary>
    public long Compacted { get; private set; }

    /// <summary>The sessions (R9).</summary>
    public SessionTable Sessions { get; }

    /// <summary>R13: the leases.</summary>
    internal LeaseTable Leases => _leases;

    /// <summary>The keys, as they are and were.</summary>
    internal KeySpace Keys => _keys;

    /// <summary>R13: the changes since <see cref="Compacted"/>.</summary>
    internal History History => _keys.History;

    /// <summary>How many keys there are.</summary>
    public int Count => _paused?.Count ?? _keys.Keys.Count;

    /// <summary>Roughly what keys, values and leases take in memory, without what deletions and overwrites leave behind
    /// for a while, which is at most half as much; nor history, which has a bound of its own. Replicas with equal
    /// <see cref="Applied"/> have equal ones.</summary>
    public long Bytes => _keys.Keys.Bytes + _leases.Count * LeaseTable.BytesOfLease;

    /// <summary>
    /// A sum over all keys of a hash of key, uid, value and revisions, and over all leases, users and roles: it does
    /// not depend on the order in which keys came, and changes with each write at the cost of hashing the old version
    /// and the new one. Replicas with equal <see cref="Applied"/> have equal digests.
    /// </summary>
    public ulong Digest => _paused?.Digest ?? _keys.Digest + _leases.Digest + _access.Digest;

    /// <summary>About the most that a checkpoint of it takes.</summary>
    public long FileBytes => _keys.Keys.FileBytes + _keys.HistoryBytes + Sessions.Bytes + _access.Bytes;

    /// <summary>By how much <see cref="Bytes"/> grows at most when the request is applied; 0 if it adds
    /// nothing.</summary>
    public long RoomFor(WriteRequest request) => WriteSpace.Of(request, _storedLength);

    /// <summary>The version of a key, null if it is absent.</summary>
    public Version? Find(Key key) =>
        _keys.Find(key, AppliedPoint) is { } record ? new Version(record.Value, record.Fields.Uid) : null;

    /// <summary>What is wrong with a write, in one line; null if nothing is.</summary>
    public string? Check(WriteRequest request) => Limits.Check(request);

    /// <summary>What is wrong with a read, in one line; null if nothing is.</summary>
    public string? Check(Read read) => Limits.Check(read);

    /// <summary>What is wrong with a scan, in one line; null if nothing is.</summary>
    public string? Check(ScanRequest request) => Limits.Check(request);

    /// <summary>What is wrong with a watch, in one line; null if nothing is.</summary>
    public string? Check(WatchRequest request) => Limits.Check(request);

    /// <summary>R5: the request is on this replica's disk, and may already be committed elsewhere.</summary>
    public void Expect(Uid uid, WriteRequest request)
    {
        _expected.Add(uid, request);
        if (request.Command is ChangeAccess && !HasBug(InjectedBugs.RevocationNotAwaited)) ExpectedAccessChange = uid;
    }

    /// <summary>R5: nothing is expected any more.</summary>
    public void ExpectNothing()
    {
        _expected.Clear();
        ExpectedAccessChange = Uid.Zero;
    }

    /// <summary>R5: the last uid that must be applied before the read is answered; one that is applied if there is
    /// none.
    /// </summary>
    public Uid WaitsFor(Read read) => Uid.Max(_expected.LastOf(read, Applied), ExpectedAccessChange);

    /// <summary>R13: takes some of the history that is given up out of memory. Changes nothing that can be
    /// read.</summary>
    internal void Sweep() => _keys.Sweep(SweptInQuiet);

    /// <summary>R9: the answer to a request that was executed, if it is still kept. Changes nothing.</summary>
    /// <param name="request">The request.</param>
    /// <param name="maxBytes">As above.</param>
    public WriteAnswer? Answered(WriteRequest request, long maxBytes) =>
        Sessions.Find(request) is { } answer && RefuseStranger(request, RulesFor(request.Principal)) is null
            ? AsFirst(request, answer, maxBytes)
            : null;

    // What a transaction read is read again as it was, if history reaches back to all of it. R16: that uses the body of
    // the retry, which need not be the body that was checked and executed.
    private WriteAnswer AsFirst(WriteRequest request, WriteAnswer answer, long maxBytes)
    {
        if (answer.Transaction is not { IsOmitted: true } kept
            || request.Command is not Transaction { IsUnbounded: false } transaction)
            return answer;
        var before = answer.Revision - (kept.Changed ? 1 : 0);
        if (before < Compacted) return answer;
        if (new AccessRules(_access, request.Principal).Check(request) is not null
            && !HasBug(InjectedBugs.RetryNotChecked))
            return answer;
        var run = new TransactionRun(
            _keys, _leases, new Uid(answer.Uid), before + 1,
            HasBug(InjectedBugs.RetryReadsAnew) ? _keys.History.Last : _keys.History.LastOf(before), true, maxBytes);
        foreach (var _ in run.Steps(transaction, Compacted))
        {
            // A retry only reads, and the number of keys that it may look at is limited.
        }

        return run.Status == WriteStatus.Done ? answer with { Transaction = run.Outcome } : answer;
    }

    private WriteStatus Execute(Uid uid, WriteRequest request, out Version?[] previous)
    {
        var operations = request.Operations;
        previous = request.ReturnPrevious ? new Version?[operations.Length] : [];
        for (var i = 0; i < previous.Length; i++) previous[i] = Find(operations[i].Key);
        var applies = true;
        for (var i = 0; i < operations.Length; i++) applies &= Holds(operations[i]);
        if (applies) Change(uid, operations);
        return applies ? WriteStatus.Done : WriteStatus.ConditionFailed;
    }

    private bool Holds(in WriteOperation operation)
    {
        if (operation.ExpectedUid is null && operation.Kind != OperationKind.Increment) return true;
        var slot = _keys.Keys.Find(operation.Key);
        if (operation.ExpectedUid is { } expected
            && expected != (slot < 0 ? 0 : _keys.Keys.Fields(slot).Uid))
            return false;
        return operation.Kind != OperationKind.Increment || slot < 0
            || Counter.Add(_keys.Keys.Value(slot).Span, operation.Value.Span) is not null;
    }

    private void Change(Uid uid, WriteOperation[] operations)
    {
        var revision = Revision + 1;
        foreach (ref readonly var operation in operations.AsSpan())
        {
            switch (operation.Kind)
            {
                case OperationKind.Put:
                    _keys.Put(operation.Key, operation.Value.Span, uid.Value, revision);
                    break;
                case OperationKind.Delete when _keys.Keys.Find(operation.Key) is >= 0 and var slot:
                    _keys.Delete(slot, revision);
                    break;
                case OperationKind.Increment:
                    // It keeps its lease, as it is the same counter.
                    var before = _keys.Find(operation.Key);
                    var sum = Counter.Add(before is { } counter ? counter.Value.Span : "0"u8, operation.Value.Span);
                    _keys.Put(operation.Key, sum, uid.Value, revision, before?.Fields.Lease ?? 0);
                    break;
            }
        }
    }

    /// <summary>R13: this state comes from a build without history: where that begins is for the log to say, once all
    /// members have this build. Until then there is none, so that it does not grow meanwhile, and is the same on all
    /// replicas.</summary>
    internal bool LacksPast { get; private set; }

    private void ForgetPast()
    {
        Compacted = Revision;
        _keys.History.Compact(Revision);
    }

    /// <summary>R13: gives up what came before a revision. For the log only.</summary>
    internal WriteStatus Compact(long revision)
    {
        if (revision > Revision) return WriteStatus.RevisionUnknown;
        LacksPast = false;
        if (revision <= Compacted) return WriteStatus.Compacted;
        Compacted = revision;
        _keys.History.Compact(revision);
        return WriteStatus.Done;
    }
}
