using System.Collections.Immutable;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Simulation.ReferenceModel;

namespace RecoverKV.Simulation.Cluster;

/// <summary>
/// The one order of committed writes, as the first replica tells it, and what it means: a second, plain
/// implementation of state (<see cref="ReferenceState"/>) and sessions (R9) that every answer is compared with.
/// </summary>
internal sealed class CommittedLog(SessionLimits limits)
{
    /// <summary>How a request ended when it was first executed.</summary>
    /// <param name="Uid">The entry that did it.</param>
    /// <param name="Plain">What it did.</param>
    /// <param name="IsPreviousKept">Whether what its keys had before can be told again.</param>
    public sealed record Result(long Uid, ReferenceResult Plain, bool IsPreviousKept);

    /// <summary>What the state was at a uid.</summary>
    /// <param name="Revision">Its revision.</param>
    /// <param name="Compacted">The first revision that could be read.</param>
    /// <param name="Changes">How many changes there had been.</param>
    /// <param name="Leases">Its leases.</param>
    /// <param name="Access">Its users and roles.</param>
    /// <param name="LeaseClock">The reading of its lease clock.</param>
    public sealed record Point(
        long Revision, long Compacted, int Changes, ImmutableSortedDictionary<long, ReferenceLease> Leases,
        ReferenceAccess Access, long LeaseClock = 0);

    private sealed class Session
    {
        public long LowWater;
        public long Owner;
        public bool IsEvicted;

        /// <summary>Of all that was ever executed.</summary>
        public readonly Dictionary<long, Result> Results = [];

        /// <summary>The answers that are kept, with their sizes.</summary>
        public readonly SortedDictionary<long, long> Kept = [];

        public void ForgetLowest(long lowWater)
        {
            LowWater = Math.Max(LowWater, lowWater);
            Kept.Remove(Kept.Keys.First());
        }
    }

    private readonly List<JournalImage.Entry> _entries = [];
    private readonly List<Epoch> _epochs = [];
    private readonly List<Point> _points =
        [new Point(1, 0, 0, ImmutableSortedDictionary<long, ReferenceLease>.Empty, ReferenceAccess.None)];

    /// <summary>The uid that made each revision.</summary>
    private readonly List<long> _made = [0, 0];
    private readonly Dictionary<long, Session> _sessions = [];

    /// <summary>Those that are not evicted, the least recently used one first.</summary>
    private readonly List<Session> _recent = [];

    public long Top => _entries.Count;

    /// <summary>What all of it comes to.</summary>
    public ReferenceState State { get; } = new();

    /// <summary>The first so many.</summary>
    public IReadOnlyList<JournalImage.Entry> First(long count) => _entries.GetRange(0, (int)count);

    public JournalImage.Entry At(long uid) => _entries[(int)uid - 1];

    /// <summary>What the state was when this uid was applied.</summary>
    public Point PointAt(long uid) => _points[(int)uid];

    /// <summary>The keys as they were when this uid was applied.</summary>
    public ImmutableSortedDictionary<Key, KeyValue> KeysAt(long uid) => State.KeysIn(PointAt(uid).Revision);

    /// <summary>The epoch of the view in which it was first known that this uid is committed.</summary>
    public Epoch CommittedIn(long uid) => _epochs[(int)uid - 1];

    /// <summary>The next committed entry, as it is known in the view of this epoch.</summary>
    public void Add(JournalImage.Entry entry, Epoch epoch)
    {
        _entries.Add(entry);
        _epochs.Add(epoch);
        Execute(entry.Request, Top);
        if (State.Revision == _made.Count) _made.Add(Top);
        _points.Add(new Point(
            State.Revision, State.Compacted, State.Changes.Count, State.Leases, State.Access, State.LeaseClock));
    }

    /// <summary>What a numbered request came to; null if it was not executed.</summary>
    public Result? ResultOf(long session, long number) =>
        _sessions.TryGetValue(session, out var found) ? found.Results.GetValueOrDefault(number) : null;

    /// <summary>The uid that made a revision.</summary>
    public long UidOf(long revision) => _made[(int)revision];

    /// <summary>R16: the owner of a session that was opened; 0 if it has none.</summary>
    public long OwnerOf(long session) => _sessions[session].Owner;

    /// <summary>How many sessions there are now.</summary>
    public int SessionCount => _recent.Count;

    /// <summary>The size of all answers that are kept.</summary>
    public long SessionBytes => _recent.Sum(s => s.Kept.Values.Sum());

    /// <summary>Whether the session was never opened, or was evicted.</summary>
    public bool IsUnknown(long session) => !_sessions.TryGetValue(session, out var found) || found.IsEvicted;

    /// <summary>Whether the session answers nothing any more under this number.</summary>
    public bool HasExpired(long session, long number) =>
        _sessions.TryGetValue(session, out var found) && number < found.LowWater;

    /// <summary>The first point of the order, not before <paramref name="floor"/>, at which these keys had exactly
    /// these versions; null if there is none.</summary>
    public long? FirstPoint(IReadOnlyList<Key> keys, IReadOnlyList<Client.Contracts.Version?> versions, long floor)
    {
        for (var revision = PointAt(floor).Revision; revision <= State.Revision; revision++)
        {
            var state = State.KeysIn(revision);
            if (Values.Same(keys.Select(k => state.GetValueOrDefault(k)), versions))
                return Math.Max(floor, _made[(int)revision]);
        }

        return null;
    }

    private void Execute(WriteRequest request, long uid)
    {
        var (access, owner) = (State.Access, State.Access.OwnerOf(request.Principal));
        if (request.Session == 0)
        {
            if (access.IsEnabled && owner is null) return;
            _recent.Add(_sessions[uid] = new Session { Owner = access == ReferenceAccess.None ? 0 : owner ?? 0 });
            Evict();
            return;
        }

        if (request.Session == KeyValueState.OfSequencer)
        {
            State.Apply(request, uid);
            return;
        }

        if (IsUnknown(request.Session)) return;
        var session = _sessions[request.Session];
        if (access.IsEnabled && session.Owner != owner) return;
        _recent.Remove(session);
        _recent.Add(session);
        while (session.Kept.Count > 0 && session.Kept.Keys.First() < request.LowWater) session.ForgetLowest(0);
        session.LowWater = Math.Max(session.LowWater, request.LowWater);
        if (request.Number < session.LowWater || session.Kept.ContainsKey(request.Number)) return;
        var result = State.Apply(request, uid);
        var bytes = request.ReturnPrevious ? result.Previous.Sum(BytesOf) : 0;
        var isKept = bytes <= limits.PreviousBytes;
        session.Results.Add(request.Number, new Result(uid, result, isKept));
        session.Kept.Add(
            request.Number,
            SessionTable.AnswerBytes + (isKept ? bytes : 0)
            + (result.Outcome is null ? 0 : SessionTable.TransactionBytes));
        if (session.Kept.Count > limits.AnswersPerSession) session.ForgetLowest(session.Kept.Keys.First() + 1);
        Evict();
    }

    private static long BytesOf(KeyValue? version) => SessionTable.VersionBytes + (version?.Value.Length ?? 0);

    private void Evict()
    {
        while (_recent.Count > limits.Sessions || (SessionBytes > limits.Bytes && _recent.Count > 1))
        {
            _recent[0].IsEvicted = true;
            _recent.RemoveAt(0);
        }
    }
}
