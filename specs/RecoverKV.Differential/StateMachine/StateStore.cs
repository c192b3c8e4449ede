using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Differential.Etcd;
using RecoverKV.Simulation;

namespace RecoverKV.Differential.StateMachine;

/// <summary>
/// RecoverKV's state machine, asked as a replica's core asks it, and with what befalls it there: each request by its
/// wire form and some again, several ways to ask for the same, watchers that take nothing for a while, and states that
/// go on from a checkpoint.
/// </summary>
internal sealed class StateStore : IStore
{
    // Retries come from among so many requests.
    private const int Kept = 50;

    private static readonly RequestLimits Limits =
        new(Request: 1 << 20, Key: 1024, Value: 1 << 20, EtcdProcess.TransactionLimit);

    // By how the text begins.
    private static readonly (string Text, Refusal Refusal)[] Invalid =
    [
        ("a key must not be empty", Refusal.KeyEmpty),
        ("a transaction must not change a key twice", Refusal.KeyTwice),
        ("a put cannot both set a value", Refusal.ValueGiven),
        ("a put cannot both set a lease", Refusal.LeaseGiven),
        ("a transaction must not exceed", Refusal.TooManyOperations),
        ("a time to live must", Refusal.LeaseTooLong),
        ("the range of a watch must not be empty", Refusal.RangeEmpty),
    ];

    /// <param name="Compacted">Where history began then.</param>
    private sealed record Done(Request Request, WriteRequest Sent, string Answer, long Compacted);

    private readonly Prng _random;
    private readonly Tally _tally;
    private readonly Checkpoint _checkpoint = new(NewState);
    private readonly List<StateEvents> _events = [];
    private readonly List<Done> _done = [];
    private readonly long _session;
    private KeyValueState _state = NewState();
    private WatchTable _watches;
    private long _number;

    public StateStore(ulong seed, Tally tally)
    {
        (_random, _tally) = (new Prng(seed), tally);
        _watches = NewWatches();
        _session = Apply(WriteRequestCodec.Create(0, 1, 0, [])).Uid;
    }

    private static KeyValueState NewState() => new(SessionLimits.Standard, Limits);

    // In small pieces.
    private WatchTable NewWatches() => new(_state, static (caller, answer) => ((StateEvents)caller).Tell(answer), 200);

    public Task<Answer> DoAsync(Request request)
    {
        Befall();
        return Task.FromResult(Do(request));
    }

    private Answer Do(Request request) => request switch
    {
        Request.Operate { Operation: var operation } => Do(request, operation),
        Request.Order { Command: RevokeLease revoke }
            when _random.Chance(0.5) && _state.Leases.Find(revoke.Lease) is { } lease => End(lease.Record),
        Request.Order { Command: var command } => Write(request, command),
        Request.ShowLease { Lease: var id } => new Answer(null, _state.Revision, Leases: [Show(id)]),
        Request.ListLeases => new Answer(
            null, _state.Revision,
            Leases: [.. _state.Leases.From(1).Select(l => new LeaseState(l.Record.Id, 0, 0, []))]),
        _ => throw new InvalidOperationException($"a request of unknown kind: {request}"),
    };

    // As if nobody had kept it alive: the sequencer says so.
    private Answer End(LeaseRecord lease) => new(null, Apply(WriteRequestCodec.Create(
        KeyValueState.OfSequencer, 1, 0, [], command: new EndLeases([(lease.Id, lease.Granted)]))).Revision);

    private LeaseState Show(long id) => _state.StateOf(id, 0, long.MaxValue);

    private Answer Do(Request request, TransactionOperation operation)
    {
        if (operation is TransactionOperation.Nested { Transaction: var transaction })
            return Write(request, transaction);
        // Clients have other ways, too, where these can say the same.
        if (_random.Chance(0.5))
        {
            if (Plain(operation) is { } plain) return Write(request, null, plain);
            if (operation is TransactionOperation.Read
                {
                    Query: { SortBy: SortTarget.Key, Range.Single: not { Length: 0 } } query
                })
                return Scan(query);
        }

        return Write(request, new Transaction([], [operation], []));
    }

    // As a write without conditions and options; null if that cannot say it.
    private static WriteOperation? Plain(TransactionOperation operation) => operation switch
    {
        TransactionOperation.Put { Lease: 0, ReturnPrevious: false, KeepValue: false, KeepLease: false } put =>
            new WriteOperation(OperationKind.Put, put.Key, put.Value),
        TransactionOperation.Delete { ReturnPrevious: false, Range.Single: { } key } =>
            new WriteOperation(OperationKind.Delete, key, default),
        _ => null,
    };

    private Answer Write(Request request, Command? command, params WriteOperation[] operations)
    {
        var number = _number + 1;
        var sent = WriteRequestCodec.Decode(WriteRequestCodec.Create(
            _session, number, Math.Max(0, number - Kept), operations, command is null, command).Encoded);
        if (_state.Check(sent) is { } wrong) return new Answer(RefusalOf(wrong));
        _number = number;
        var answer = AnswerOf(request, Apply(sent));
        if (_done.Count == Kept) _done.RemoveAt(0);
        _done.Add(new Done(request, sent, Words.Of(answer), _state.Compacted));
        return answer;
    }

    private WriteAnswer Apply(WriteRequest request)
    {
        var change = _state.History.Last + 1;
        var answer = _state.Apply(_state.Applied.Next, request);
        _watches.Applied(change);
        _checkpoint.Applied(request);
        return answer;
    }

    private static Refusal RefusalOf(string text) =>
        Invalid.FirstOrDefault(i => text.StartsWith(i.Text, StringComparison.Ordinal)) is { Text: not null } known
            ? known.Refusal
            : throw new InvalidDataException($"the state says \"{text}\", which means nothing here");

    private static Answer AnswerOf(Request request, WriteAnswer answer)
    {
        Refusal? refusal = answer.Status switch
        {
            WriteStatus.Done => null,
            WriteStatus.Compacted => Refusal.Compacted,
            WriteStatus.RevisionUnknown => Refusal.RevisionUnknown,
            WriteStatus.KeyUnknown => Refusal.KeyUnknown,
            WriteStatus.LeaseUnknown => Refusal.LeaseUnknown,
            WriteStatus.LeaseExists => Refusal.LeaseExists,
            _ => throw new DifferenceException($"a write ended with {answer.Status}"),
        };
        if (refusal is not null) return new Answer(refusal);
        return request switch
        {
            Request.Operate { Operation: TransactionOperation.Nested } =>
                new Answer(null, answer.Revision, new OperationOutcome([], Transaction: answer.Transaction)),
            Request.Operate when answer.Transaction is { } alone =>
                new Answer(null, answer.Revision, alone.IsOmitted ? null : alone.Outcomes[0]),
            Request.Operate { Operation: TransactionOperation.Delete } =>
                new Answer(null, answer.Revision, new OperationOutcome([], answer.Previous.Count(v => v is not null))),
            Request.Operate => new Answer(null, answer.Revision, new OperationOutcome([])),
            Request.Order { Command: GrantLease grant } =>
                new Answer(null, answer.Revision, Leases: [new(grant.Lease, grant.TimeToLive, 0, [])]),
            _ => new Answer(null, answer.Revision),
        };
    }

    // In pages, as clients read what may be large.
    private Answer Scan(RangeQuery query)
    {
        var items = new List<KeyValue>();
        var cursor = ReadOnlyMemory<byte>.Empty;
        do
        {
            var page = Page(query.Range, query.Descending, cursor, query with { CountOnly = false });
            if (page.Status == ReadStatus.Compacted) return new Answer(Refusal.Compacted);
            if (page.Status == ReadStatus.RevisionUnknown) return new Answer(Refusal.RevisionUnknown);
            items.AddRange(page.Items.Select(ItemOf));
            cursor = page.Next;
        }
        while (!cursor.IsEmpty);
        // All that there are, whatever the other bounds.
        var all = new RangeQuery { Revision = query.Revision, CountOnly = true };
        var count = Page(query.Range, false, default, all).Count;
        if (query.CountOnly) items.Clear();
        var more = query.Limit > 0 && items.Count > query.Limit;
        if (more) items.RemoveRange((int)query.Limit, items.Count - (int)query.Limit);
        return new Answer(null, _state.Revision, new OperationOutcome(items, count, more));
    }

    private static KeyValue ItemOf(ScanItem item)
    {
        var numbers = item.Numbers;
        return new KeyValue(
            item.Key, item.Version.Value, numbers.CreateRevision, numbers.ModRevision, numbers.Version, numbers.Lease,
            item.Version.Uid);
    }

    private ScanReply Page(KeyRange range, bool reverse, ReadOnlyMemory<byte> cursor, RangeQuery query)
    {
        var request = new ScanRequest(
            1, ReadConsistency.Linearizable, cursor, _random.Between(1, 5), default, range, reverse, query);
        return _state.Check(request) is { } wrong
            ? throw new DifferenceException($"a scan is refused: {wrong}")
            : _state.Answer(request, 200);
    }

    public Task<IEvents> WatchAsync(WatchRequest request, string? user)
    {
        var events = new StateEvents(request, CatchUp);
        if (_state.Check(request) is { } wrong) events.Refuse(RefusalOf(wrong));
        else _watches.Begin(events, request);
        _events.Add(events);
        return Task.FromResult<IEvents>(events);
    }

    // Whoever takes something is told of all that there is.
    private void CatchUp(StateEvents events)
    {
        while (events.GoesOn && events.ToldTo < _state.Revision)
        {
            var before = events.ToldTo;
            _watches.CatchUp();
            _watches.SendProgress();
            if (events.ToldTo == before)
                throw new DifferenceException($"a watch does not get beyond revision {before}");
        }
    }

    // What happens between two requests.
    private void Befall()
    {
        _events.RemoveAll(e =>
        {
            if (e.IsOpen) return false;
            _watches.End(e);
            return true;
        });
        foreach (var events in _events)
            if (_random.Chance(0.1)) events.TakesMore = !events.TakesMore;
        if (_random.Chance(0.1)) _watches.CatchUp();
        if (_random.Chance(0.1)) _watches.SendProgress();
        if (_random.Chance(0.1)) _state.Sweep();
        if (_random.Chance(0.1) && _done.Count > 0) Retry();
        if (!_checkpoint.IsUnderWay)
        {
            if (_random.Chance(0.01)) _checkpoint.Begin(_state);
        }
        else if (_checkpoint.Next(_state) is { } restored)
        {
            _tally.Add("restarts from a checkpoint");
            _state = restored;
            _watches.EndAll();
            _watches = NewWatches();
            foreach (var events in _events.Where(e => e.GoesOn)) _watches.Begin(events, events.Rest);
        }
    }

    // The answer was lost, and the client asks again.
    private void Retry()
    {
        var done = _random.Pick(_done);
        _tally.Add("retries");
        var answer = Apply(done.Sent);
        // What a transaction read is read again; that can only fail where history was given up since.
        if (answer.Transaction is { IsOmitted: true } && _state.Compacted > done.Compacted) return;
        var again = Words.Of(AnswerOf(done.Request, answer));
        if (again == done.Answer) return;
        throw new DifferenceException(
            $"{Words.Of(done.Request)}, sent again, is answered with {again} and not with {done.Answer}");
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
