using CsCheck;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.State;

/// <summary>R10: a capture is the state at one uid, however much is written while it is handed over.</summary>
public sealed class CaptureSpec
{
    private static readonly SessionLimits Few = new() { Sessions = 3, AnswersPerSession = 2 };

    private readonly KeyValueState _state;
    private readonly MemoryCheckpoint _checkpoint = new();

    public CaptureSpec() : this(100)
    {
    }

    private CaptureSpec(int maxRemoved) => _state = new KeyValueState(Few, maxRemoved: maxRemoved);

    private static WriteRequest Open => WriteRequestCodec.Create(0, 1, 0, []);

    // Leases, and keys that end with them.
    private static readonly Gen<WriteRequest> OfLeases = Gen.Select(
        Gen.Int[1, 12], Gen.Int[1, 8], Gen.Int[0, 3], Gen.Int[1, 4],
        (session, number, kind, lease) => WriteRequestCodec.Create(session, number, 0, [], command: kind switch
        {
            0 => new GrantLease(lease, 1000),
            1 => new RevokeLease(lease),
            _ => StateKit.Then(StateKit.APut($"k{number}", "v", lease)),
        }));

    // A write, or the opening of a session, which may evict another one.
    private static readonly Gen<WriteRequest> OfKeys = Gen.Select(
        Gen.Int[0, 12], Gen.Int[1, 8], Gen.Select(Gen.Bool, Gen.Int[0, 6], Gen.Int[0, 40]).Array[1, 3],
        (session, number, changes) => session == 0
            ? Open
            : Write(session, number, [.. changes.Select(c => c.Item1
                ? Put($"k{c.Item2}", new string('v', c.Item3))
                : new WriteOperation(OperationKind.Delete, $"k{c.Item2}", default))]));

    private static readonly Gen<WriteRequest> AnyRequest = Gen.Frequency((3, OfKeys), (1, OfLeases));

    private static readonly Comparer<LeaseRecord> ById = Comparer<LeaseRecord>.Create((a, b) => a.Id.CompareTo(b.Id));

    private void Apply(WriteRequest request) => _state.Apply(_state.Applied.Next, request);

    [Fact]
    public void What_is_restored_is_the_state_at_the_captures_uid_and_goes_on_like_it() =>
        // Each round: what is written before the capture, while it is handed over, and whether it is given up midway.
        Gen.Select(
            Gen.OneOf(Gen.Const(0), Gen.Int[1, 3], Gen.Const(100)),
            Gen.Select(AnyRequest.Array[0, 30], AnyRequest.Array[0, 30], Gen.Int[0, 9]).Array[1, 5]).Sample(
            (maxRemoved, rounds) =>
            {
                var spec = new CaptureSpec(maxRemoved);
                spec.Apply(Open);
                foreach (var (before, meanwhile, giveUp) in rounds)
                {
                    foreach (var request in before) spec.Apply(request);
                    var log = new List<WriteRequest>();
                    var capture = spec._state.Capture();
                    var expected = (capture.Uid, capture.Totals.Revision, capture.Totals.Digest, capture.Totals.Keys);
                    Assert.Equal(
                        (spec._state.Applied, spec._state.Revision, spec._state.Digest, (long)spec._state.Count),
                        expected);
                    var sessions = (spec._state.Sessions.Count, spec._state.Sessions.Bytes);
                    var leases = spec._state.Leases.All.Select(l => l.Record).Order(ById).ToList();
                    var parts = new List<StatePart>();
                    var writes = new Queue<WriteRequest>(meanwhile);
                    for (var steps = 0; capture.Next(1, 1000) is { } part; steps++)
                    {
                        if (giveUp == 1 && steps == 2) break;
                        parts.Add(part);
                        for (var i = 0; i < 2 && writes.TryDequeue(out var write); i++)
                        {
                            log.Add(write);
                            spec.Apply(write);
                        }
                    }

                    if (giveUp == 1)
                    {
                        spec._state.AbandonCapture();
                        continue;
                    }

                    spec._checkpoint.Save(capture, parts);
                    var restored = spec._checkpoint.Restore(capture, new KeyValueState(Few));
                    Assert.Equal(
                        expected, (restored.Applied, restored.Revision, restored.Digest, (long)restored.Count));
                    Assert.Equal(sessions, (restored.Sessions.Count, restored.Sessions.Bytes));
                    Assert.Equal(leases, restored.Leases.All.Select(l => l.Record).Order(ById));
                    // It goes on as the one that was captured did: the same answers, evictions and digests.
                    foreach (var request in log) restored.Apply(restored.Applied.Next, request);
                    Assert.Equal(
                        (spec._state.Applied, spec._state.Digest, spec._state.Revision,
                            spec._state.Sessions.Count, spec._state.Sessions.Bytes),
                        (restored.Applied, restored.Digest, restored.Revision,
                            restored.Sessions.Count, restored.Sessions.Bytes));
                }
            },
            iter: 1000);

    [Fact]
    public void A_capture_has_what_changed_since_the_one_before_and_all_after_one_that_was_given_up()
    {
        Apply(Open);
        for (var i = 0; i < 10; i++) Apply(Write(1, i + 1, Put($"k{i}", "v")));
        Assert.Equal(10, Keys(_state.Capture()));
        Assert.Equal(0, Keys(_state.Capture()));
        Apply(Write(1, 11, Put("k3", "w"), new WriteOperation(OperationKind.Delete, "k4", default)));
        Assert.Equal(1, Keys(_state.Capture()));
        _ = _state.Capture().Next(1, 1000);
        _state.AbandonCapture();
        var all = _state.Capture();
        Assert.True(all.IsAll);
        Assert.Equal(9, Keys(all));
        Assert.False(_state.Capture().IsAll);
    }

    [Fact]
    public void To_begin_a_capture_of_all_takes_no_copy_of_the_leases_and_it_has_those_that_end_meanwhile()
    {
        const int leases = 20_000;
        void Do(Command command) => Apply(WriteRequestCodec.Create(1, _state.Applied.Value, 0, [], command: command));
        Apply(Open);
        for (var id = 1; id <= leases; id++) Do(new GrantLease(id, 1000));
        _state.AbandonCapture();
        var before = GC.GetAllocatedBytesForCurrentThread();
        var capture = _state.Capture();
        var captured = capture.Next(PartKeys, 1000)!.Leases;
        // Less than a byte for each.
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, leases);

        // One that was handed over, the next one, one further on, the last one; and new ones, also with an old id.
        foreach (var id in new[] { 1, PartKeys + 1, 500, leases }) Do(new RevokeLease(id));
        foreach (var id in new[] { 500, leases + 1 }) Do(new GrantLease(id, 2000));
        while (capture.Next(PartKeys, 1000) is { } part) captured.AddRange(part.Leases);
        Assert.Equal(
            Enumerable.Range(1, leases).Select(id => new LeaseRecord(id, id + 1, 1000)), captured.Order(ById));
    }

    [Fact]
    public void Much_history_is_handed_over_in_parts()
    {
        const int size = 50_000;
        Apply(Open);
        for (var i = 0; i < 40; i++) Apply(Write(1, i + 1, Put("k", new string('v', size))));
        var capture = _state.Capture();
        var parts = new List<StatePart>();
        while (capture.Next(100, 100_000) is { } part) parts.Add(part);
        var history = parts.Where(p => p.History.Count > 0).ToList();
        Assert.True(history.Count > 2, $"all of it was in {history.Count} parts");
        Assert.All(history, p => Assert.InRange(p.History.SkipLast(1).Sum(r => r.Bytes.Length), 0, 100_000));
        Assert.Equal(capture.Totals.LastChange, history[^1].History[^1].Last);
    }

    [Fact]
    public void Keys_that_are_put_again_before_their_turn_come_in_their_order_as_they_were()
    {
        var records = UnderWrites(keys: 1000, "old").SelectMany(p => p.Keys).ToList();
        Assert.Equal(Enumerable.Range(0, 1000).Select(Name), records.Select(r => new Key(r.Key).ToString()));
        Assert.All(records, r => Assert.Equal("old"u8, r.Value.Span));
    }

    [Fact]
    public void Where_copies_have_no_more_room_keys_come_at_once_and_do_not_hold_up_the_others()
    {
        const int size = 50_000;
        var parts = UnderWrites(keys: 1000, new string('v', size));
        Assert.Contains(parts, p => p.Keys.Count > PartKeys);
        for (var i = 0; i < 20; i++) Assert.Equal(Name((i + 1) * PartKeys - 1), new Key(parts[i].Keys[^1].Key));
        Assert.Equal(1000, parts.Sum(p => p.Keys.Count));
        Assert.All(parts.SelectMany(p => p.Keys), r => Assert.Equal(size, r.Value.Length));
    }

    private const int PartKeys = 10;

    private static string Name(int key) => $"k{key:D4}";

    // Behind each part more keys are put than a part has, from the last one down, round and round.
    private List<StatePart> UnderWrites(int keys, string value)
    {
        Apply(Open);
        var writes = 0;
        for (; writes < keys; writes++) Apply(Write(1, writes + 1, Put(Name(writes), value)));
        var (capture, parts) = (_state.Capture(), new List<StatePart>());
        while (capture.Next(PartKeys, long.MaxValue) is { } part)
        {
            parts.Add(part);
            for (var i = 0; i < 2 * PartKeys; i++, writes++)
                Apply(Write(1, writes + 1, Put(Name(keys - 1 - writes % keys), "new")));
        }

        return parts;
    }

    private static int Keys(StateCapture capture)
    {
        var keys = 0;
        while (capture.Next(100, 1_000_000) is { } part) keys += part.Keys.Count;
        return keys;
    }
}
