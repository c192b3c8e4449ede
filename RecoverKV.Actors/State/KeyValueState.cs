using RecoverKV.Actors.Protocol;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using Version = RecoverKV.Client.Contracts.Version;

namespace RecoverKV.Actors.State;

/// <summary>
/// The replicated state: keys with their versions and history, leases, and sessions. The protocol orders requests and
/// knows nothing about keys. It only asks which writes a read must wait for (<see cref="Expect"/>,
/// <see cref="WaitsFor"/>), calls <see cref="Apply"/>, and fetches responses. The state changes only by applying
/// committed requests in uid order, so replicas with equal <see cref="Applied"/> are equal. Not thread-safe.
/// </summary>
internal sealed partial class KeyValueState
{
    /// <summary>R13: the session id of the sequencer's own requests. No real session has this id.</summary>
    internal const long OfSequencer = -1;

    // The compacted changes freed in one tick: a few tenths of a millisecond.
    private const int SweptPerTick = 4096;

    private readonly LeaseTable _leases;
    private readonly KeySpace _keys;
    private readonly DirtyKeys _expected;
    private readonly Func<Key, int> _storedLength;

    /// <summary>An empty state.</summary>
    public KeyValueState() : this(SessionLimits.Standard)
    {
    }

    /// <param name="sessions">The session limits.</param>
    /// <param name="requests">The request limits; null for none.</param>
    internal KeyValueState(SessionLimits sessions, RequestLimits? requests = null)
    {
        Sessions = new SessionTable(sessions);
        Limits = requests ?? RequestLimits.None;
        _storedLength = key => Find(key)?.Value.Length ?? 0;
        _leases = new LeaseTable();
        _keys = new KeySpace(_leases);
        _leasedKeys = new LeasedKeys(_leases, _keys);
        _expected = new DirtyKeys(key => _keys.Find(key, AppliedPoint) is { Fields.Lease: not 0 });
    }

    /// <summary>An empty state for a rescue or a restore, which has no retries to answer (R9).</summary>
    internal static KeyValueState Offline() => new() { Sessions = { MemoryLimit = 6 * 1024 * 1024 } };

    /// <summary>The limits that the <c>Check</c> methods use. Applying a request never depends on them.</summary>
    internal RequestLimits Limits { get; set; }

    /// <summary>The uid of the last applied request.</summary>
    public Uid Applied { get; private set; }

    /// <summary>The bytes of all requests that were applied in this run of the process.</summary>
    public long AppliedBytes { get; private set; }

    /// <summary>Starts at 1 and counts the requests that changed at least one key. Uids count all requests.</summary>
    public long Revision { get; private set; } = 1;

    /// <summary>R13: the first readable revision. Earlier ones are compacted.</summary>
    public long Compacted { get; private set; }

    /// <summary>The sessions (R9).</summary>
    public SessionTable Sessions { get; }

    /// <summary>R13: the leases.</summary>
    internal LeaseTable Leases => _leases;

    /// <summary>The current keys and their history.</summary>
    internal KeySpace Keys => _keys;

    /// <summary>R13: the changes since <see cref="Compacted"/>.</summary>
    internal History History => _keys.History;

    /// <summary>R13: called before a compaction is applied, with its revision and whether it is the sequencer's own.
    /// The revision may already be compacted.</summary>
    internal Action<long, bool>? Compacting { get; set; }

    /// <summary>R13: the stamp of a revision that can be read.</summary>
    internal RevisionStamp StampOf(long revision) => History.Stamps[revision];

    /// <inheritdoc cref="RevisionStamps.RevisionAt(long, long, long)"/>
    internal (long Low, long High) RevisionAt(long unixSeconds) =>
        History.Stamps.RevisionAt(unixSeconds, Compacted, Revision);

    /// <summary>How many keys there are.</summary>
    public int Count => _paused?.Count ?? _keys.Keys.Count;

    /// <summary>
    /// The approximate memory used by keys, values, leases, and users and roles beyond the first hundred or so. It
    /// excludes key history, which has its own limit, and the garbage from deletions and overwrites, which adds at most
    /// half as much again. It is equal on replicas with equal <see cref="Applied"/>.
    /// </summary>
    public long Bytes => _keys.Keys.Bytes + _leases.Count * LeaseTable.BytesOfLease + _access.QuotaBytes;

    /// <summary>
    /// A sum over all keys of a hash of key, uid, value and revisions, and over all leases, users and roles: it does
    /// not depend on the order in which keys came, and changes with each write at the cost of hashing the old version
    /// and the new one. Replicas with equal <see cref="Applied"/> have equal digests.
    /// </summary>
    public ulong Digest => _paused?.Digest ?? _keys.Digest + _leases.Digest + _access.Digest;

    /// <summary>An approximate upper bound of the size of a checkpoint of this state.</summary>
    public long FileBytes => _keys.Keys.FileBytes + _keys.HistoryBytes + _leases.FileBytes + Sessions.Bytes
        + _access.Bytes;

    /// <summary>By how much <see cref="Bytes"/> grows at most when the request is applied; 0 if it adds
    /// nothing.</summary>
    public long RoomFor(WriteRequest request) => WriteSpace.Of(request, _storedLength) + _access.SpaceFor(request);

    /// <summary>The version of a key, null if it is absent.</summary>
    public Version? Find(Key key) => _keys.Find(key, AppliedPoint) is { Fields: var fields } record
        ? new Version(record.Value, fields.Uid) { ModRevision = fields.Modified }
        : null;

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
        if (request.Command is ChangeAccess) ExpectedAccessChange = uid;
    }

    /// <summary>R5: clears all expected requests.</summary>
    public void ExpectNothing()
    {
        _expected.Clear();
        ExpectedAccessChange = Uid.Zero;
    }

    /// <summary>
    /// R5: the last uid that must be applied before the read is served; an applied uid if it need not wait.
    /// </summary>
    public Uid WaitsFor(Read read) => Uid.Max(_expected.LastOf(read, Applied), ExpectedAccessChange);

    /// <summary>R13: frees some memory of compacted key history. Changes nothing that can be read.</summary>
    internal void Sweep()
    {
        _keys.Sweep(SweptPerTick);
        _keys.Keys.Tidy();
    }

    /// <summary>R9: the response to an executed request, if it is still stored. Changes nothing.</summary>
    /// <param name="request">The request.</param>
    /// <param name="maxBytes">The approximate limit on the bytes that a transaction reads for its response.</param>
    public WriteAnswer? Answered(WriteRequest request, long maxBytes) =>
        Sessions.Find(request) is { } answer && RefuseNonOwner(request, RulesFor(request.Principal)) is null
            ? RebuildResponse(request, answer, maxBytes)
            : null;

    // Repeats a transaction's reads on the key history, unless that has been compacted. R16: this uses the body of the
    // retry, which may differ from the body that was checked and executed.
    private WriteAnswer RebuildResponse(WriteRequest request, WriteAnswer answer, long maxBytes)
    {
        if (maxBytes == 0 || answer.Transaction is not { IsOmitted: true } kept
            || request.Command is not Transaction { IsUnbounded: false } transaction)
            return answer;
        var before = answer.Revision - (kept.Changed ? 1 : 0);
        if (before < Compacted) return answer;
        if (new AccessRules(_access, request.Principal).Check(request) is not null) return answer;
        var run = new TransactionRun(
            _keys, _leases, new Uid(answer.Uid), before + 1, _keys.History.LastOf(before), true, maxBytes);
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
                    // An increment keeps the key's lease.
                    var before = _keys.Find(operation.Key);
                    var sum = Counter.Add(before is { } counter ? counter.Value.Span : "0"u8, operation.Value.Span);
                    _keys.Put(operation.Key, sum, uid.Value, revision, before?.Fields.Lease ?? 0);
                    break;
            }
        }
    }

    /// <summary>
    /// R13: whether the state comes from a version without key history. A log entry starts the history once all members
    /// support it. Until then none is kept, so that it cannot grow or differ between replicas.
    /// </summary>
    internal bool LacksHistory { get; private set; }

    private void CompactAll()
    {
        Compacted = Revision;
        _keys.History.Compact(Revision);
    }

    /// <summary>R13: compacts the key history before a revision. Called only when applying the log.</summary>
    internal WriteStatus Compact(long revision)
    {
        if (revision > Revision) return WriteStatus.RevisionUnknown;
        LacksHistory = false;
        if (revision <= Compacted) return WriteStatus.Compacted;
        Compacted = revision;
        _keys.History.Compact(revision);
        return WriteStatus.Done;
    }
}
