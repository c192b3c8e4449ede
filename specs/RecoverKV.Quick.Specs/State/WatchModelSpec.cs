using CsCheck;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;
using RecoverKV.Specs.Protocol;

namespace RecoverKV.Specs.State;

/// <summary>R14: many watches beside a plain list of all changes: each is told of those that it asked for, in their
/// order, none twice and none left out, however slowly its client takes them.</summary>
public sealed class WatchModelSpec
{
    private readonly KeyValueState _state = new();
    private readonly ReferenceStore _plain = new();
    private readonly List<Watcher> _watchers = [];
    private readonly Client[] _clients = [new(), new(), new()];
    private readonly WatchTable _table;
    private long _id;

    public WatchModelSpec() : this(1000)
    {
    }

    private WatchModelSpec(int maxBytes, int maxSharers = WatchTable.MaxWatches)
    {
        _state.Apply(_state.Applied.Next, WriteRequestCodec.Create(0, 1, 0, []));
        _table = new WatchTable(_state, Tell, maxBytes) { MaxSharers = maxSharers };
    }

    private sealed class Client : ICaller
    {
        public Share Share { get; } = new();

        public bool TakesMore { get; set; } = true;
    }

    private sealed class Watcher(Client client, WatchRequest request, long from)
    {
        public Client Client { get; } = client;
        public WatchRequest Request { get; } = request;
        public List<string> Told { get; } = [];
        public bool IsBegun { get; set; }

        /// <summary>What it is to be told of, up to a revision.</summary>
        public IEnumerable<string> Due(ReferenceStore plain, long upTo) => plain.Changes
            .Where(c => c.Item.ModRevision >= from && c.Item.ModRevision <= upTo && Request.Range.Contains(c.Item.Key)
                && (c.Item.Version > 0 ? !Request.WithoutPuts : !Request.WithoutDeletes))
            .Select(c => Text.Of(Request.Previous ? c : c with { Previous = null }));
    }

    private void Begin(int client, WatchRequest request)
    {
        var watcher = new Watcher(
            _clients[client], request with { Id = ++_id }, request.From == 0 ? _plain.Revision + 1 : request.From);
        _watchers.Add(watcher);
        _table.Begin(watcher.Client, watcher.Request);
    }

    private void Tell(ICaller to, WatchAnswer answer)
    {
        if (answer.Id == 0)
        {
            // Of all that it has; so none may have anything to come.
            foreach (var watcher in _watchers.Where(w => w.Client == to)) IsToldUpTo(watcher, answer.Revision);
            return;
        }

        var told = _watchers.Single(w => w.Request.Id == answer.Id);
        Assert.Same(told.Client, to);
        if (answer.Status == WatchStatus.Compacted)
        {
            Assert.Equal((_plain.Compacted, 0), (answer.Revision, answer.Changes.Count));
            Assert.True(told.IsBegun || told.Request.From < _plain.Compacted);
            _watchers.Remove(told);
            // It could not have been told of all.
            if (told.IsBegun) Assert.True(told.Told.Count <= told.Due(_plain, _plain.Compacted).Count());
            return;
        }

        Assert.Equal((WatchStatus.Done, null), (answer.Status, answer.Text));
        Assert.Equal(!told.IsBegun, told.Told.Count == 0 && !told.IsBegun);
        told.IsBegun = true;
        told.Told.AddRange(answer.Changes.Select(c => Text.Of(c)));
        IsToldUpTo(told, answer.Revision);
    }

    // All up to the revision, and of those behind it only the next ones.
    private void IsToldUpTo(Watcher watcher, long revision)
    {
        var all = watcher.Due(_plain, long.MaxValue).ToArray();
        Assert.Equal(all.Take(watcher.Told.Count), watcher.Told);
        Assert.True(watcher.Told.Count >= watcher.Due(_plain, revision).Count());
    }

    private void Do(WriteRequest request)
    {
        if (new RequestLimits(10_000, 100, 100).Check(request) is not null) return;
        _plain.Apply(_state.Applied.Next.Value, request);
        var first = _state.History.Last + 1;
        _state.Apply(_state.Applied.Next, request);
        _table.Applied(first);
    }

    private static readonly Gen<WatchRequest> ARequest = Gen.Select(
        RequestGen.ARange, Gen.Frequency((2, Gen.Const(0L)), (1, Gen.Long[1, 40])), Gen.Bool, Gen.Int[0, 5],
        (range, from, previous, kind) => new WatchRequest(0, range, from, previous, kind == 0, kind == 1));

    [Fact]
    public void So_are_those_that_share_their_changes_and_catch_up_in_turns() =>
        Gen.Select(
            Gen.Select(Gen.Int[0, 2], ARequest).Array[3, 6], RequestGen.Any.Array[20, 40], Gen.Int[0, 19]).Sample(
            (kinds, requests, pause) =>
            {
                var spec = new WatchModelSpec(1000, maxSharers: 3);
                foreach (var client in spec._clients) client.TakesMore = false;
                for (var i = 0; i < 30; i++) spec.Begin(kinds[i % kinds.Length].Item1, kinds[i % kinds.Length].Item2);
                for (var i = 0; i < requests.Length; i++)
                {
                    spec.Do(requests[i](1, i + 1));
                    spec._clients[i % 3].TakesMore = i > pause && i % 4 == 0;
                    if (i % 2 == 0) spec._table.CatchUp();
                }

                foreach (var client in spec._clients) client.TakesMore = true;
                for (var step = 0; step < 1000 && spec._table.HasLate; step++) spec._table.CatchUp();
                foreach (var watcher in spec._watchers)
                    Assert.Equal(watcher.Due(spec._plain, long.MaxValue), watcher.Told);
            },
            iter: 200);

    [Fact]
    public void Each_is_told_of_what_it_asked_for_in_order_once_and_all_of_it() =>
        Gen.Select(
            Gen.Select(Gen.Int[0, 99], Gen.Int[0, 2], ARequest, RequestGen.Any).Array[1, 100], Gen.Int[1, 1000]).Sample(
            (steps, maxBytes) =>
            {
                var (spec, number) = (new WatchModelSpec(maxBytes), 0);
                foreach (var (kind, client, watch, request) in steps)
                {
                    if (kind < 20) spec.Begin(client, watch);
                    else if (kind < 30) spec._clients[client].TakesMore ^= true;
                    else if (kind < 40) spec._table.CatchUp();
                    else if (kind < 45) spec._table.SendProgress();
                    else if (kind < 48 && spec._watchers.Count > 0)
                    {
                        var ended = spec._watchers[number % spec._watchers.Count];
                        spec._table.End(ended.Client, ended.Request.Id);
                        spec._watchers.Remove(ended);
                    }
                    else spec.Do(request(1, ++number));
                }

                foreach (var client in spec._clients) client.TakesMore = true;
                spec._table.CatchUp();
                spec._table.SendProgress();
                Assert.Equal(spec._watchers.Count, spec._table.Count);
                Assert.Equal(spec._watchers.Count, spec._clients.Sum(c => c.Share.Watches));
                foreach (var watcher in spec._watchers)
                    Assert.Equal(watcher.Due(spec._plain, long.MaxValue), watcher.Told);
            },
            iter: 500);
}
