using CsCheck;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Specs.Protocol;

namespace RecoverKV.Specs.State;

/// <summary>R13: the state beside a plain one, whatever is asked of it, and at each revision that can be
/// read.</summary>
public sealed class StoreModelSpec
{
    private static readonly RequestLimits Limits = new(10_000, 100, 100);
    private readonly ReferenceStore _plain = new();
    private readonly List<(WriteRequest Request, WriteAnswer Answer, long OldestRead)> _done = [];
    private KeyValueState _state = new();

    public StoreModelSpec() => _state.Apply(_state.Applied.Next, WriteRequestCodec.Create(0, 1, 0, []));

    private void Do(WriteRequest request)
    {
        if (request.Session > 0 && Limits.Check(request) is not null) return;
        // What one replica reads from its own memory others read from the wire.
        var answer = _state.Apply(_state.Applied.Next, WriteRequestCodec.Decode(request.Encoded));
        var (status, outcome) = _plain.Apply(answer.Uid, request);
        Assert.Equal(
            Text.Of(new WriteAnswer(
                request.Session, request.Number, status, _state.Applied.Value, [], null, false, _plain.Revision,
                outcome)),
            Text.Of(answer));
        if (request.Session > 0) _done.Add((request, answer, _plain.OldestRead));
    }

    // R9: the first answer as long as history has what it read, and then that it was done.
    private void Retry(int which)
    {
        if (_done.Count == 0) return;
        var (request, first, oldestRead) = _done[which % _done.Count];
        if (first.Transaction is { } outcome)
        {
            var before = first.Revision - (outcome.Changed ? 1 : 0);
            if (Math.Min(before, oldestRead) < _plain.Compacted)
                first = first with { Transaction = outcome with { Outcomes = [], IsOmitted = true } };
        }

        Assert.Equal(Text.Of(first), Text.Of(_state.Answered(request, long.MaxValue)));
        Assert.Equal(Text.Of(first), Text.Of(_state.Apply(_state.Applied.Next, request)));
    }

    private void Restore() => _state = MemoryCheckpoint.Restore(_state.Capture(), new KeyValueState());

    private void EndLeases(int which)
    {
        var ended = _plain.Leases.OrderBy(l => l.Key).Skip(which % 3).Take(2).Select(l => (l.Key, l.Value)).ToArray();
        // One that was granted anew meanwhile stays.
        if (which % 4 == 0 && ended.Length > 0) ended[0].Value--;
        Do(WriteRequestCodec.Create(KeyValueState.OfSequencer, 1, 0, [], command: new EndLeases(ended)));
    }

    private static string[] Lines(IEnumerable<KeyValue> items) => [.. items.Select(Text.Of)];

    private IEnumerable<KeyValue> Scan(long revision, bool reverse)
    {
        var page = _state.Answer(
            new ScanRequest(
                1, ReadConsistency.Stale, default, 100, Reverse: reverse,
                Query: new RangeQuery { Revision = revision }),
            long.MaxValue);
        Assert.Equal((ReadStatus.Done, revision, 0), (page.Status, page.Revision, page.Next.Length));
        return page.Items.Select(i => new KeyValue(
            i.Key, i.Version.Value, i.Numbers.CreateRevision, i.Numbers.ModRevision, i.Numbers.Version, i.Numbers.Lease,
            i.Version.Uid));
    }

    private ReadStatus StatusAt(long revision) => _state.Answer(
        new ScanRequest(1, ReadConsistency.Stale, default, 1, Query: new RangeQuery { Revision = revision }), 1).Status;

    private void CheckAll(KeyRange range)
    {
        var keys = _state.Keys;
        Assert.Equal((_plain.Revision, _plain.Compacted), (_state.Revision, _state.Compacted));
        Assert.Equal(ReadStatus.RevisionUnknown, StatusAt(_plain.Revision + 1));
        if (_plain.Compacted > 1) Assert.Equal(ReadStatus.Compacted, StatusAt(_plain.Compacted - 1));
        for (var revision = Math.Max(_plain.Compacted, 1); revision <= _plain.Revision; revision++)
        {
            var expected = _plain.At(revision).ToArray();
            Assert.Equal(Lines(expected), Lines(Scan(revision, reverse: false)));
            Assert.Equal(Lines(expected.Reverse()), Lines(Scan(revision, reverse: true)));
            var point = _state.History.LastOf(revision);
            Assert.Equal(expected.Count(i => range.Contains(i.Key)), keys.Count(range, point));
            foreach (var item in expected)
                Assert.Equal(Text.Of(item), Text.Of(keys.Find(item.Key, point)?.ToKeyValue()));
        }
    }

    private void CheckChanges()
    {
        var changes = new List<WatchChange>();
        for (var number = _state.History.First; number <= _state.History.Last; number++)
        {
            var change = _state.History[number];
            changes.Add(new WatchChange(
                _state.Keys.After(number, change.Key)?.ToKeyValue()
                    ?? new KeyValue(change.Key, default, 0, change.Revision, 0, 0, 0),
                change.Before?.ToKeyValue()));
        }

        var expected = _plain.Changes.Where(c => c.Item.ModRevision >= _plain.Compacted);
        Assert.Equal(expected.Select(c => Text.Of(c)), changes.Select(c => Text.Of(c)));
    }

    private void CheckLeases()
    {
        Assert.Equal(
            _plain.Leases.OrderBy(l => l.Key).Select(l => (l.Key, l.Value)),
            _state.Leases.All.OrderBy(l => l.Record.Id).Select(l => (l.Record.Id, l.Record.Granted)));
        foreach (var id in _plain.Leases.Keys)
            Assert.Equal(
                _plain.At(_plain.Revision).Where(i => i.Lease == id).Select(i => i.Key),
                _state.StateOf(id, 0, long.MaxValue).Keys);
    }

    [Fact]
    public void The_state_is_that_of_a_plain_store_in_which_every_request_is_done_once() =>
        Gen.Select(Gen.Int[0, 99], Gen.Int[0, 1000], RequestGen.Any).Array[1, 60].Sample(
            steps =>
            {
                var spec = new StoreModelSpec();
                var number = 0;
                foreach (var (kind, which, request) in steps)
                {
                    if (kind < 10) spec.Retry(which);
                    else if (kind < 15) spec.Restore();
                    else if (kind < 20) spec._state.Sweep();
                    else if (kind < 23) spec.EndLeases(which);
                    else spec.Do(request(1, ++number));
                }

                spec.CheckAll(KeyRange.Prefix("a"));
                spec.CheckChanges();
                spec.CheckLeases();
                spec.Restore();
                spec.CheckAll(KeyRange.Between("aa", "c"));
                spec.CheckChanges();
                spec.CheckLeases();
            },
            iter: 500);
}
