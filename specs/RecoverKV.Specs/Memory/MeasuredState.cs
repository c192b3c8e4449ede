using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.Memory;

/// <summary>The cases of <see cref="StateMemorySpec"/>. Each needs a process of its own: in the test host, pools
/// free the buffers of earlier specs at any time, which changes the size of the heap by several MiB.</summary>
internal sealed class MeasuredState
{
    // The runtime allocates too, when it loads types and fills pools.
    private const long MiB = 1024 * 1024, Noise = MiB, Quota = 20 * MiB, Lease = 7;

    private readonly KeyValueState _state = new() { Keys = { Keys = { Quota = Quota } } };
    private readonly long _before = GC.GetTotalMemory(forceFullCollection: true);

    public static void Run(string[] arguments)
    {
        var state = new MeasuredState();
        if (arguments is [nameof(DeleteAtOnce), var keyBytes, var valueBytes, var how])
            state.DeleteAtOnce(int.Parse(keyBytes, null), int.Parse(valueBytes, null), how);
        else if (arguments is [nameof(ReplayWithoutTicks)]) state.ReplayWithoutTicks();
        else if (arguments is [nameof(DeleteDuringCheckpoint)]) state.DeleteDuringCheckpoint();
        else throw new ArgumentException($"no such case: {string.Join(' ', arguments)}");
    }

    public void DeleteAtOnce(int keyBytes, int valueBytes, string how)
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

    public void ReplayWithoutTicks()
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

    public void DeleteDuringCheckpoint()
    {
        Fill(10, 4000, "range");
        var capture = _state.Capture();
        StatePart?[] inFlight = [capture.Next(512, 256 * 1024), capture.Next(512, 256 * 1024)];

        Apply(DeleteAll);

        AssertHeld("deleted");
        Assert.NotEmpty(inFlight[1]!.Rows);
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
        Console.WriteLine($"{when}: {live} live, {Held(use)} reported, {use.NeededData} needed for {use.Data}");
        Assert.InRange(Held(use), live - Noise, live * 115 / 100 + 2 * Noise);
        return use;
    }
}
