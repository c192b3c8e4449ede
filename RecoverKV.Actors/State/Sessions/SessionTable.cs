using RecoverKV.Actors.Protocol;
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
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class SessionTable
{
    /// <summary>The approximate memory used by a response, without previous versions.</summary>
    internal const long AnswerBytes = 96;

    /// <summary>The approximate memory used by a version, without its value.</summary>
    internal const long VersionBytes = 16;

    /// <summary>The approximate memory used by a transaction's outcome, without its read results.</summary>
    internal const long TransactionBytes = 40;

    private readonly SessionLimits _limits;
    private readonly Dictionary<long, Session> _sessions = [];
    private readonly LinkedList<Session> _leastRecentFirst = new();
    private readonly ChangedSessions _changed;

    internal SessionTable(SessionLimits limits, int maxEvicted) =>
        (_limits, _changed) = (limits, new ChangedSessions(maxEvicted));

    /// <summary>How many sessions are open.</summary>
    public int Count => _sessions.Count;

    /// <summary>The approximate memory used by all stored responses.</summary>
    public long Bytes { get; private set; }

    /// <summary>An upper estimate of the heap that all sessions and their responses take.</summary>
    internal long HeldBytes => Bytes + 256L * Count;

    /// <summary>The memory that this replica has for <see cref="HeldBytes"/>. It is not replicated.</summary>
    internal long MemoryLimit { get; set; } = long.MaxValue;

    /// <summary>Opens a session whose id is the uid of the entry.</summary>
    public void Open(Uid uid) => Open(uid, 0);

    /// <summary>R16: opens a session that a user owns.</summary>
    internal void Open(Uid uid, long owner)
    {
        var session = new Session(uid.Value) { Used = uid.Value, Owner = owner };
        session.Node = _leastRecentFirst.AddLast(session);
        _sessions.Add(session.Id, session);
        _changed.Changing(session);
        Evict();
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
        _changed.Changing(session);
        session.Used = uid.Value;
        if (session.Node != _leastRecentFirst.Last)
        {
            _leastRecentFirst.Remove(session.Node);
            _leastRecentFirst.AddLast(session.Node);
        }

        while (session.Answers.Count > 0 && session.Answers.Lowest.Number < request.LowWater) DropLowest(session);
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
        _changed.Changing(session);
        var kept = Kept(answer);
        session.Answers.Add(kept);
        var size = Size(kept);
        Bytes += size;
        session.Bytes += size;
        while (session.Answers.Count > _limits.AnswersPerSession)
        {
            // A higher number is stored too, so adding 1 cannot overflow.
            session.LowWater = Math.Max(session.LowWater, session.Answers.Lowest.Number + 1);
            DropLowest(session);
        }

        Evict();
    }

    /// <summary>R10: which sessions a checkpoint must have.</summary>
    internal ChangedSessions Changed => _changed;

    /// <summary>R10: all sessions, the least recently used one first.</summary>
    internal IEnumerable<Session> All => _leastRecentFirst;

    /// <summary>R10: restores a session from a checkpoint, as the most recently used one.</summary>
    internal void Restore(SessionRecord record)
    {
        var session = new Session(record.Id) { Used = record.Used, LowWater = record.LowWater, Owner = record.Owner };
        foreach (var answer in record.Answers)
        {
            session.Answers.Add(answer);
            session.Bytes += Size(answer);
        }

        Bytes += session.Bytes;
        session.Node = _leastRecentFirst.AddLast(session);
        _sessions.Add(session.Id, session);
    }

    private static WriteAnswer Refusal(WriteRequest request, WriteStatus status) =>
        new(request.Session, request.Number, status, 0, []);

    private static WriteAnswer? Find(Session session, WriteRequest request)
    {
        var answer = session.Answers.Find(request.Number);
        return answer is { Previous.Length: 0 } && request.ReturnPrevious && request.Operations.Length > 0
            ? answer with { PreviousOmitted = true }
            : answer;
    }

    /// <summary>The approximate memory used by a stored response.</summary>
    internal static long Size(WriteAnswer answer) =>
        AnswerBytes + SizeOfPrevious(answer) + (answer.Transaction is null ? 0 : TransactionBytes);

    private static long SizeOfPrevious(WriteAnswer answer)
    {
        long size = 0;
        for (var i = 0; i < answer.Previous.Length; i++)
            size += VersionBytes + (answer.Previous[i]?.Value.Length ?? 0);
        return size;
    }

    private WriteAnswer Kept(WriteAnswer answer)
    {
        // A transaction's reads can be repeated on the key history until that is compacted.
        if (answer.Transaction is { } transaction)
            return answer with { Transaction = transaction with { Outcomes = [], IsOmitted = true } };
        if (answer.Previous.Length == 0) return answer;
        if (SizeOfPrevious(answer) > _limits.PreviousBytes) return answer with { Previous = [] };
        // Copy the values, because a slice would keep its whole segment alive.
        return answer with
        {
            Previous = [.. answer.Previous.Select(v => v is null ? null : v with { Value = v.Value.ToArray() })],
        };
    }

    private void DropLowest(Session session)
    {
        var size = Size(session.Answers.Lowest);
        session.Answers.RemoveLowest();
        Bytes -= size;
        session.Bytes -= size;
    }

    private void Evict()
    {
        // The session in use is the last of the list and stays.
        while (_sessions.Count > _limits.Sessions || (Bytes > _limits.Bytes && _sessions.Count > 1))
        {
            var oldest = _leastRecentFirst.First!.Value;
            _changed.Ending(oldest);
            _leastRecentFirst.RemoveFirst();
            _sessions.Remove(oldest.Id);
            Bytes -= oldest.Bytes;
        }
    }
}
