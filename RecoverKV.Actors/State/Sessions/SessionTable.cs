using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State.Capture;
using RecoverKV.Actors.State.Sessions;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.State;

/// <summary>
/// R9: the responses that are stored for retries. The table is part of the replicated state: it changes only by
/// applying the log, so every replica stores and evicts the same responses. Its work and memory are bounded by the
/// stored responses, whatever request numbers clients choose. Not thread-safe.
/// </summary>
/// <remarks>
/// A session is opened by an entry, and the entry's uid is its id, so that a late copy of a request can never revive
/// an evicted session (Ongaro, Consensus: Bridging Theory and Practice, §6.3).
/// <para>Only the numbers and sizes of the responses decide what is executed and evicted. A replica that is above its
/// <see cref="MemoryLimit"/> can therefore free the rest by itself.</para>
/// </remarks>
internal sealed class SessionTable
{
    /// <summary>The approximate memory used by a response, without previous versions.</summary>
    internal const long AnswerBytes = 96;

    /// <summary>The approximate memory used by a version, without its value.</summary>
    internal const long VersionBytes = 16;

    /// <summary>The approximate memory used by a transaction's outcome, without its read results.</summary>
    internal const long TransactionBytes = 40;

    // The heap of one entry of the dictionary, with its bucket.
    private const long EntryBytes = 28;

    private readonly SessionLimits _limits;
    private readonly Dictionary<long, Session> _sessions = [];
    private readonly LinkedList<Session> _leastRecentFirst = new();
    private readonly CapturedSessions _captured = new();
    private readonly OldestAnswers _oldest, _oldestWithPrevious;
    private SessionHeap _heap;
    private long _memoryLimit = long.MaxValue;

    internal SessionTable(SessionLimits limits)
    {
        _limits = limits;
        _oldest = new OldestAnswers(_sessions, static session => session.Oldest);
        _oldestWithPrevious = new OldestAnswers(_sessions, static session => session.OldestWithPrevious);
    }

    /// <summary>How many sessions are open.</summary>
    public int Count => _sessions.Count;

    /// <summary>The size of all stored responses, as eviction counts it. It is equal on all replicas.</summary>
    public long Bytes { get; private set; }

    /// <summary>An upper estimate of the heap that all sessions and their responses take.</summary>
    internal long HeldBytes =>
        _heap.All + EntryBytes * _sessions.Capacity + _captured.HeldBytes + _oldest.HeldBytes
        + _oldestWithPrevious.HeldBytes;

    /// <summary>
    /// The memory that this replica has for <see cref="HeldBytes"/>. It is not replicated. Above it, the oldest
    /// responses give way at once, down to <see cref="SessionLimits.MinHeldBytes"/>. The sessions themselves stay.
    /// </summary>
    internal long MemoryLimit
    {
        get => _memoryLimit;
        set
        {
            _memoryLimit = value;
            GiveWay();
        }
    }

    /// <summary>Opens a session whose id is the uid of the entry. R16: a user may own it.</summary>
    public void Open(Uid uid, long owner = 0)
    {
        var session = new Session(uid.Value) { Used = uid.Value, Owner = owner };
        Add(session);
        Evict();
        GiveWay();
    }

    /// <summary>The response to an executed request, if it is still stored. Changes nothing.</summary>
    public WriteAnswer? Find(WriteRequest request) =>
        SessionOf(request.Session) is { } session ? Find(session, request) : null;

    /// <summary>R16: whether a session is open and has this owner.</summary>
    internal bool IsOwnedBy(long session, long owner) => SessionOf(session)?.Owner == owner;

    // Requests come in runs of one session.
    private Session? SessionOf(long id) =>
        _leastRecentFirst.Last?.Value is { } last && last.Id == id ? last : _sessions.GetValueOrDefault(id);

    /// <summary>
    /// Returns the response to a request that must not be executed: its original response, or a refusal because its
    /// session is unknown or its number has expired. Returns null if it must be executed now.
    /// </summary>
    /// <param name="uid">Where the request is in the log.</param>
    /// <param name="request">The request.</param>
    public WriteAnswer? Settled(Uid uid, WriteRequest request)
    {
        if (SessionOf(request.Session) is not { } session) return Refusal(request, WriteStatus.SessionUnknown);
        _captured.Changing(session);
        session.Used = uid.Value;
        if (session.Node != _leastRecentFirst.Last)
        {
            _leastRecentFirst.Remove(session.Node);
            _leastRecentFirst.AddLast(session.Node);
        }

        while (session.Count > 0 && session.LowestNumber < request.LowWater) DropLowest(session);
        session.LowWater = Math.Max(session.LowWater, request.LowWater);
        if (request.Number < session.LowWater) return Refusal(request, WriteStatus.Expired);
        return Find(session, request);
    }

    /// <summary>
    /// Stores the response to an executed request. Previous versions are copied if they are small, and omitted
    /// otherwise.
    /// </summary>
    public void Keep(WriteAnswer answer)
    {
        var session = SessionOf(answer.Session)!;
        _captured.Changing(session);
        Tally(session, -1);
        session.Add(
            SizeOfPrevious(answer) > _limits.PreviousBytes
                ? answer with { Previous = [] }
                : StoredAnswer.Detached(answer));
        Tally(session, 1);
        while (session.Count > _limits.AnswersPerSession)
        {
            // A higher number is stored too, so adding 1 cannot overflow.
            session.LowWater = Math.Max(session.LowWater, session.LowestNumber + 1);
            DropLowest(session);
        }

        Evict();
        GiveWay();
    }

    /// <summary>R10: the sessions that a checkpoint has yet to write.</summary>
    internal CapturedSessions Captured => _captured;

    /// <summary>R10: all sessions, the least recently used one first.</summary>
    internal IEnumerable<Session> All => _leastRecentFirst;

    /// <summary>R10: restores a session from a checkpoint, or more of its responses. Sessions may come in any order,
    /// and <see cref="Restored"/> follows.</summary>
    internal void Restore(SessionRecord record)
    {
        if (!_sessions.TryGetValue(record.Id, out var session))
        {
            session = new Session(record.Id) { Used = record.Used, LowWater = record.LowWater, Owner = record.Owner };
            Add(session);
        }

        Tally(session, -1);
        foreach (var answer in record.Answers)
        {
            // A part of a state transfer may be repeated.
            if (session.Find(answer.Number) is null) session.Restore(answer);
        }

        Tally(session, 1);
        _oldest.Restoring(session);
        _oldestWithPrevious.Restoring(session);
        GiveWay();
    }

    /// <summary>R10: puts the restored sessions in the order of their last use, on which eviction depends.</summary>
    internal void Restored()
    {
        _leastRecentFirst.Clear();
        foreach (var session in _sessions.Values.OrderBy(s => s.Used)) _leastRecentFirst.AddLast(session.Node);
        _oldest.Restored();
        _oldestWithPrevious.Restored();
    }

    private void Add(Session session)
    {
        session.Node = _leastRecentFirst.AddLast(session);
        _sessions.Add(session.Id, session);
        Tally(session, 1);
    }

    // A session is subtracted from the totals before it changes, and added afterwards.
    private void Tally(Session session, int sign)
    {
        Bytes += sign * session.Bytes;
        _heap = _heap.Plus(session.Heap, sign);
    }

    /// <summary>Drops the previous versions from all stored responses. It is not replicated.</summary>
    internal void DropPrevious()
    {
        while (_heap.Previous > 0)
        {
            var session = _oldestWithPrevious.Find();
            Tally(session, -1);
            session.DropOldestPrevious();
            Tally(session, 1);
        }
    }

    // Previous versions go first while they are the larger half, because a retry can do without them.
    private void GiveWay()
    {
        while (_heap.Answers > _limits.MinHeldBytes && HeldBytes > _memoryLimit)
        {
            var dropsPrevious = 2 * _heap.Previous > _heap.Answers;
            var session = (dropsPrevious ? _oldestWithPrevious : _oldest).Find();
            Tally(session, -1);
            if (dropsPrevious) session.DropOldestPrevious();
            else session.ForgetOldest();
            Tally(session, 1);
        }
    }

    private static WriteAnswer Refusal(WriteRequest request, WriteStatus status) =>
        new(request.Session, request.Number, status, 0, []);

    private static WriteAnswer? Find(Session session, WriteRequest request)
    {
        var answer = session.Find(request.Number);
        return answer is { Previous.Length: 0 } && request.ReturnPrevious && request.Operations.Length > 0
            ? answer with { PreviousOmitted = true }
            : answer;
    }

    /// <summary>What eviction counts for a stored response.</summary>
    internal static long Size(WriteAnswer answer) =>
        AnswerBytes + SizeOfPrevious(answer) + (answer.Transaction is null ? 0 : TransactionBytes);

    internal static long SizeOfPrevious(WriteAnswer answer)
    {
        long size = 0;
        for (var i = 0; i < answer.Previous.Length; i++)
            size += VersionBytes + (answer.Previous[i]?.Value.Length ?? 0);
        return size;
    }

    private void DropLowest(Session session)
    {
        Tally(session, -1);
        session.DropLowest();
        Tally(session, 1);
    }

    private void Evict()
    {
        // The session in use is the last of the list and stays.
        while (_sessions.Count > _limits.Sessions || (Bytes > _limits.Bytes && _sessions.Count > 1))
        {
            var oldest = _leastRecentFirst.First!.Value;
            _captured.Changing(oldest);
            _leastRecentFirst.RemoveFirst();
            _sessions.Remove(oldest.Id);
            Tally(oldest, -1);
        }
    }
}
