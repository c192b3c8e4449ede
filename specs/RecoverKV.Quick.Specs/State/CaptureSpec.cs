using CsCheck;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Simulation.Bugs;
using RecoverKV.Specs.Protocol.Scripts;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.State;

/// <summary>R10: a capture is the state at one uid, however much is written while it is handed over.</summary>
public sealed class CaptureSpec
{
    private const int PartKeys = 10;
    private static readonly string Large = new('v', 50_000);
    private static readonly SessionLimits Few = new() { Sessions = 3, AnswersPerSession = 2 };

    private readonly KeyValueState _state = new(Few);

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
        Gen.Select(AnyRequest.Array[0, 30], AnyRequest.Array[0, 30], Gen.Int[0, 9]).Array[1, 5].Sample(
            rounds =>
            {
                var spec = new CaptureSpec();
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

                    var restored = MemoryCheckpoint.Restore(capture, parts, new KeyValueState(Few));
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
    public void Every_capture_has_all_keys_however_the_one_before_has_ended()
    {
        Fill(10, "v");
        Assert.Equal(Names(10), NamesIn(Rest(_state.Capture())));
        Assert.Equal(Names(10), NamesIn(Rest(_state.Capture())));
        _ = _state.Capture().Next(1, 1000);
        Delete(9);
        Assert.Equal(Names(9), NamesIn(Rest(_state.Capture())));
        _ = _state.Capture().Next(1, 1000);
        Delete(8);
        _state.AbandonCapture();
        Assert.Equal(Names(8), NamesIn(Rest(_state.Capture())));
    }

    [Fact]
    public void To_begin_a_capture_takes_no_copy_of_the_leases_and_it_has_those_that_end_meanwhile()
    {
        const int leases = 20_000;
        void Do(Command command) => Apply(WriteRequestCodec.Create(1, _state.Applied.Value, 0, [], command: command));
        Apply(Open);
        for (var id = 1; id <= leases; id++) Do(new GrantLease(id, 1000));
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
    public void Keys_that_are_overwritten_deleted_or_created_before_their_turn_come_in_order_as_they_were() =>
        Gen.Select(Gen.Int[1, 7], Gen.Select(Gen.Int[0, 59], Gen.Bool).Array[0, 8].Array[0, 30]).Sample(
            (partKeys, steps) =>
            {
                var spec = new CaptureSpec();
                spec.Fill(50, "old");
                var (capture, parts) = (spec._state.Capture(), new List<StatePart>());
                foreach (var changes in steps)
                {
                    foreach (var (key, deletes) in changes)
                    {
                        if (deletes) spec.Delete(key);
                        else spec.Set(key, "new");
                    }

                    if (capture.Next(partKeys, long.MaxValue) is { } part) parts.Add(part);
                }

                Assert.All(parts, part => Assert.InRange(part.KeyCount, 0, partKeys));
                parts.AddRange(Rest(capture));
                Assert.Equal(Names(50), NamesIn(parts));
                Assert.All(parts.SelectMany(p => p.AllKeys), record => Assert.Equal("old"u8, record.Value.Span));
            },
            iter: 1000);

    [Fact]
    [ScriptOf(InjectedBugs.DeletedKeyLost, InjectedBugs.DeletedKeyOutOfOrder)]
    public void A_deleted_key_keeps_its_place_although_another_key_takes_its_slot()
    {
        Fill(30, "old");
        var capture = _state.Capture();
        var first = capture.Next(PartKeys, long.MaxValue)!;
        // One that was emitted, the last, the next one, and one in between.
        foreach (var key in new[] { 3, 29, PartKeys, 20 }) Delete(key);
        Set(40, "new");
        _state.Compact(_state.Revision);
        for (var key = 41; key < 50; key++) Set(key, "new");

        var names = NamesIn([first, .. Rest(capture, partKeys: 1)]);
        Script.Forbid("other keys than at its uid, or another order", !names.SequenceEqual(Names(30)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Copies_of_a_quarter_of_their_limit_press_a_capture_until_they_are_emitted(bool deletes)
    {
        Fill(200, Large);
        var capture = _state.Capture();
        for (var key = 0; key < 42; key++)
        {
            Assert.False(capture.IsPressed);
            if (deletes) Delete(key);
            else Set(key, "new");
        }

        Assert.True(capture.IsPressed);
        var first = capture.Next(PartKeys, long.MaxValue)!;
        Assert.False(capture.IsPressed);
        Assert.Equal(Names(200), NamesIn([first, .. Rest(capture)]));
    }

    [Fact]
    public void Writes_to_keys_that_were_emitted_or_copied_take_no_more_memory()
    {
        Fill(200, Large);
        var capture = _state.Capture();
        _ = capture.Next(100, long.MaxValue);
        for (var key = 0; key < 100; key++)
        {
            Set(key, "new");
            Set(199, Large);
        }

        Assert.False(capture.IsPressed);
    }

    [Fact]
    [ScriptOf(InjectedBugs.CopiesWithoutBound)]
    public void Overwrites_beyond_the_limit_of_the_copies_overrun_a_capture() => Overrun(key => Set(key, "new"));

    [Fact]
    public void Deletions_beyond_the_limit_of_the_copies_overrun_a_capture() => Overrun(Delete);

    [Fact]
    public void The_copies_of_a_large_state_may_take_an_eighth_of_it()
    {
        Fill(2000, Large);
        var capture = _state.Capture();
        for (var key = 0; key < 240; key++) Set(key, "new");
        Assert.False(capture.IsOverrun);
        for (var key = 240; key < 260; key++) Set(key, "new");
        Assert.True(capture.IsOverrun);
    }

    // 168 large values are 8 MiB.
    private void Overrun(Action<int> change)
    {
        Fill(200, Large);
        var capture = _state.Capture();
        for (var key = 0; key < 168; key++) change(key);
        Assert.False(capture.IsOverrun);

        change(168);

        Script.Forbid("copies without a bound", !capture.IsOverrun);
        Assert.Null(capture.Next(PartKeys, long.MaxValue));
        var next = _state.Capture();
        Assert.False(next.IsOverrun || next.IsPressed);
        Assert.Equal(_state.Totals, MemoryCheckpoint.Restore(next, new KeyValueState(Few)).Totals);
    }

    private static string Name(int key) => $"k{key:D4}";

    private static IEnumerable<string> Names(int keys) => Enumerable.Range(0, keys).Select(Name);

    private static IEnumerable<string> NamesIn(List<StatePart> parts) =>
        parts.SelectMany(part => part.AllKeys).Select(record => new Key(record.Key).ToString());

    private static List<StatePart> Rest(StateCapture capture, int partKeys = PartKeys)
    {
        var parts = new List<StatePart>();
        while (capture.Next(partKeys, long.MaxValue) is { } part) parts.Add(part);
        return parts;
    }

    private void Fill(int keys, string value)
    {
        Apply(Open);
        for (var key = 0; key < keys; key++) Set(key, value);
    }

    private void Set(int key, string value) => Apply(Write(1, _state.Applied.Value, Put(Name(key), value)));

    private void Delete(int key) =>
        Apply(Write(1, _state.Applied.Value, new WriteOperation(OperationKind.Delete, Name(key), default)));
}
