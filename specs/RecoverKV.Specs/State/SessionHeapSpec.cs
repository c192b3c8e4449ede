using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;
using Version = RecoverKV.Client.Contracts.Version;

namespace RecoverKV.Specs.State;

/// <summary>R9: the estimate of the sessions' heap, against the garbage collector's figure.</summary>
[Collection(nameof(ProcessWide))]
public sealed class SessionHeapSpec
{
    // What other threads of the process may allocate or free meanwhile.
    private const long Noise = 256 * 1024;

    [Theory]
    [InlineData(10_000, 1, 0, long.MaxValue)]
    [InlineData(50, 4096, 0, long.MaxValue)]
    [InlineData(1000, 100, 10, long.MaxValue)]
    [InlineData(100, 120, 4000, long.MaxValue)]
    [InlineData(300, 4096, 100, 6 << 20)]
    [InlineData(10_000, 20, 1000, 6 << 20)]
    public void The_estimate_is_close_to_the_heap(int sessions, int results, int valueBytes, long limit)
    {
        // Other specs leave garbage and finish work in the background, so a measurement may have to be repeated.
        var (held, heap) = (0L, 0L);
        bool IsClose() => heap <= held + Noise && held <= heap * 1.15 + Noise;
        for (var attempt = 0; attempt == 0 || attempt < 5 && !IsClose(); attempt++)
            (held, heap) = Measure(sessions, results, valueBytes, limit);

        Assert.True(IsClose(), $"estimated {held} bytes, but the heap grew by {heap}");
        Assert.InRange(held, 2 << 20, limit);
    }

    private static (long Held, long Heap) Measure(int sessions, int results, int valueBytes, long limit)
    {
        var (random, value, uid) = (new Random(1), new byte[valueBytes], 0L);
        var before = GC.GetTotalMemory(forceFullCollection: true);
        var table = new SessionTable(SessionLimits.Standard) { MemoryLimit = limit };
        for (var i = 0; i < sessions; i++)
        {
            var session = ++uid;
            table.Open(new Uid(session));
            for (var number = 1; number <= results; number++)
            {
                table.Settled(new Uid(++uid), WriteRequestCodec.Create(session, number, 0, []));
                Version?[] previous = valueBytes == 0 ? [] : [new(value.AsMemory(random.Next(valueBytes)), 1)];
                table.Keep(new WriteAnswer(session, number, WriteStatus.Done, uid, previous));
            }
        }

        var heap = GC.GetTotalMemory(forceFullCollection: true) - before;
        return (table.HeldBytes, heap);
    }
}
