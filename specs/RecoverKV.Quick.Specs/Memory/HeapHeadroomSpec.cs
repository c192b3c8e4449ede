using RecoverKV.Actors.Collection;

namespace RecoverKV.Specs.Memory;

public sealed class HeapHeadroomSpec
{
    private const long MiB = 1024 * 1024;

    [Theory]
    [InlineData(176, 80, 256 * 1024)]
    [InlineData(352, 0, 256 * 1024)]
    [InlineData(352, 160, 256 * 1024)]
    [InlineData(352, 160, 20_000)]
    [InlineData(352, 328, 256 * 1024)]
    [InlineData(6144, 5000, 1024 * 1024)]
    public void Garbage_never_fills_the_heap(long limit, long live, int size)
    {
        var heap = new Heap(limit);
        heap.Allocate(live, size, isKept: true);

        heap.Allocate(10 * limit, size, isKept: false);

        Assert.InRange(heap.Largest, live * MiB, (limit - 8) * MiB);
    }

    [Fact]
    public void Each_collection_frees_at_least_half_of_what_the_data_leaves()
    {
        var heap = new Heap(352);
        heap.Allocate(252, 256 * 1024, isKept: true);
        var before = heap.Collections;

        heap.Allocate(1000, 256 * 1024, isKept: false);

        Assert.InRange(heap.Collections - before, 1000 / 100, 1000 / 50 + 1);
    }

    [Fact]
    public void A_large_heap_is_not_paused_while_it_is_far_from_its_limit()
    {
        var heap = new Heap(6144);

        heap.Allocate(4000, 256 * 1024, isKept: true);
        heap.Allocate(1000, 256 * 1024, isKept: false);

        Assert.Equal(0, heap.Collections);
    }

    [Theory]
    [InlineData(120, 62, 0)]
    [InlineData(173, 62, 1)]
    [InlineData(173, 165, 0)]
    public void Free_regions_are_returned_once_if_they_fill_the_limit(long committed, long live, int expected)
    {
        var (allocated, decommits) = (0L, 0);
        var headroom = new HeapHeadroom(176 * MiB, () => allocated += MiB, () => live * MiB, () => { })
        {
            Committed = () => committed * MiB,
            Decommit = () => decommits++,
        };

        for (var i = 0; i < 10; i++) headroom.Check();

        Assert.Equal(expected, decommits);
    }

    // A heap that only HeapHeadroom collects.
    private sealed class Heap
    {
        private readonly HeapHeadroom _headroom;
        private long _allocated, _live, _garbage;

        public Heap(long limitMiB) => _headroom = new HeapHeadroom(
            limitMiB * MiB, () => _allocated, () => _live + _garbage,
            () => (_garbage, Collections) = (0, Collections + 1));

        public int Collections { get; private set; }

        public long Largest { get; private set; }

        public void Allocate(long totalMiB, int size, bool isKept)
        {
            for (var end = _allocated + totalMiB * MiB; _allocated < end; _allocated += size)
            {
                _headroom.Check();
                if (isKept) _live += size;
                else _garbage += size;
                Largest = Math.Max(Largest, _live + _garbage);
            }
        }
    }
}
