using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using Xunit.Abstractions;

namespace RecoverKV.Specs.Memory;

/// <summary>What a state reports to the memory account, against the heap that it really takes.</summary>
[Collection(nameof(ProcessWide))]
public sealed class StateMemorySpec(ITestOutputHelper output)
{
    // Other threads of the test host allocate too.
    private const long MiB = 1024 * 1024, Noise = MiB, Quota = 20 * MiB, Lease = 7;

    private readonly KeyValueState _state = new() { Keys = { Keys = { Quota = Quota } } };
    private readonly long _before = GC.GetTotalMemory(forceFullCollection: true);

    [Theory]
    [InlineData(8, 0, "range")]
    [InlineData(100, 50, "range")]
    [InlineData(40, 400, "lease")]
    [InlineData(8, 0, "lease")]
    [InlineData(16, 16, "ttl")]
    [InlineData(16, 53_000, "range")]
    [InlineData(30_000, 0, "range")]
    public void All_keys_are_deleted_at_once_in_the_memory_that_they_needed(int keyBytes, int valueBytes, string how)
    {
        Fill(keyBytes, valueBytes, how);
        var (full, keys) = (AssertHeld("full"), _state.Count);
        Assert.InRange(full.NeededData, 0, Quota * (how == "range" ? 135 : 200) / 100);

        var request = Request(how == "lease" ? new RevokeLease(Lease) : DeleteAll);
        var (uid, peak) = (_state.Applied.Next, 0L);
        for (var budget = 0L; budget <= 0 && _state.Applied < uid; peak = Math.Max(peak, Held(MemoryUse.Of(_state))))
        {
            budget = Math.Max(1, full.Data / (keyBytes + valueBytes + 64) / 50);
            _state.ApplyStep(uid, request, 0, ref budget);
        }

        Assert.Equal(0, _state.Count);
        AssertHeld("deleted");
        Assert.InRange(peak, 0, full.NeededData + full.History + 2 * MiB);
        Compact();
        // Free slots stay for later keys, and the ids of ended leases until the next checkpoint.
        Assert.InRange(Held(AssertHeld("compacted")), 0, 2 * MiB + keys * (how == "ttl" ? 80 : 20));
    }

    [Fact]
    public void A_replay_without_ticks_frees_compacted_changes_as_fast_as_data_arrives()
    {
        Fill(8, 0, "range");
        Apply(DeleteAll);
        Apply(Puts([new TransactionOperation.Put("next", default)]));
        Apply(new Compact(_state.Revision));

        for (var i = 0; _state.Bytes < Quota; i++)
        {
            Apply(Puts([new TransactionOperation.Put($"{i}", new byte[MiB])]));
            Assert.InRange(_state.Bytes + _state.Keys.HistoryBytes, 0, Quota * 5 / 4);
        }
    }

    [Fact]
    public void The_parts_of_a_checkpoint_keep_no_freed_segments_in_memory()
    {
        Fill(10, 4000, "range");
        var capture = _state.Capture();
        StatePart?[] inFlight = [capture.Next(512, 256 * 1024), capture.Next(512, 256 * 1024)];

        Apply(DeleteAll);

        AssertHeld("deleted");
        Assert.NotEmpty(inFlight[1]!.Keys);
    }

    private static Transaction DeleteAll => Puts([new TransactionOperation.Delete(KeyRange.All)]);

    private static Transaction Puts(IEnumerable<TransactionOperation> operations) => new([], [.. operations], []);

    private static long Held(MemoryUse use) => use.HeldData + use.History;

    // In a random order, so that a delete in key order empties no segment before its end.
    private void Fill(int keyBytes, int valueBytes, string how)
    {
        var (random, value) = (new Random(1), new byte[valueBytes]);
        Apply(new GrantLease(Lease, 60_000));
        while (_state.Bytes < Quota)
        {
            Apply(Puts(Enumerable.Range(0, keyBytes + valueBytes > 1000 ? 1 : 100).Select(_ =>
                new TransactionOperation.Put($"{random.Next():x8}".PadLeft(keyBytes, 'k'), value)
                {
                    Lease = how == "lease" ? Lease : 0,
                    TimeToLive = how == "ttl" ? 60_000 : 0,
                })));
            Apply(new Compact(_state.Revision));
        }

        Compact();
    }

    private void Compact()
    {
        Apply(Puts([new TransactionOperation.Put("last", default)]));
        Apply(DeleteLast);
        Apply(new Compact(_state.Revision));
        while (!_state.History.IsSwept) _state.Sweep();
    }

    private static Transaction DeleteLast => Puts([new TransactionOperation.Delete(KeyRange.Prefix("last"))]);

    private void Apply(Command command) => _state.Apply(_state.Applied.Next, Request(command));

    private static WriteRequest Request(Command command) => new OwnRequests().Of(command);

    private MemoryUse AssertHeld(string when)
    {
        var (use, live) = (MemoryUse.Of(_state), GC.GetTotalMemory(forceFullCollection: true) - _before);
        output.WriteLine($"{when}: {live} live, {Held(use)} reported, {use.NeededData} needed for {use.Data}");
        Assert.InRange(Held(use), live - Noise, live * 115 / 100 + 2 * Noise);
        return use;
    }
}
