using RecoverKV.Actors;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Protocol;
using RecoverKV.Server.Spaces.Hosting;

namespace RecoverKV.Specs.Memory;

/// <summary>A node of 512 MiB has 153 MiB for data. Its replicas may grow to 252 MiB, and open 328 MiB.</summary>
public sealed class NodeHeapSpec
{
    private const long MiB = 1024 * 1024;

    private readonly NodeHeap _heap = new("n1", new MemoryBudget(512 * MiB, 4 << 20), 352 * MiB);

    [Fact]
    public void Stored_data_opens_as_far_as_the_heap_goes()
    {
        var first = _heap.Open();
        first.Loaded(new(300 * MiB));
        first.Hold(new(300 * MiB));
        first.Hold(new(300 * MiB, 10 * MiB));
        Assert.Throws<MemoryShortageException>(() => _heap.Open().Loaded(InSync(30)));
        first.Hold(InSync(300));
        Assert.False(first.IsStopped);
    }

    [Fact]
    public void A_replica_that_catches_up_stops_at_the_ceiling_and_resumes_with_a_reservation()
    {
        var (steady, late) = (_heap.Open(), _heap.Open());
        steady.Hold(InSync(150));
        late.Hold(new(0) { Incoming = 100 * MiB });
        Assert.Throws<MemoryShortageException>(() => late.Hold(new(0) { Incoming = 102 * MiB }));
        late.Dispose();
        Assert.Null(_heap.TryResume(120 * MiB));
        steady.Dispose();
        Assert.NotNull(_heap.TryResume(120 * MiB));
        Assert.Null(_heap.TryResume(120 * MiB));
    }

    [Fact]
    public void A_transferred_checkpoint_counts_as_growth()
    {
        var claim = _heap.Open();
        claim.Hold(new(MiB));
        Assert.Throws<MemoryShortageException>(() => claim.Loaded(new(260 * MiB)));
    }

    [Fact]
    public void The_others_give_way_to_the_vital_replica_until_it_does_not_fit_alone()
    {
        var (vital, evicted) = (_heap.OpenVital(), new List<int>());
        foreach (var size in new[] { 20, 100 }) _heap.Open(() => evicted.Add(size)).Hold(InSync(size));
        foreach (var size in new[] { 0, 200, 210 }) vital.Hold(new(size * MiB));
        Assert.Equal([100], evicted);
        Assert.Contains(
            "memory-limit", Assert.Throws<MemoryShortageException>(() => vital.Hold(new(290 * MiB))).Message);
    }

    [Fact]
    public void Key_histories_get_what_the_data_leaves_and_the_large_ones_shrink()
    {
        var (large, small) = (_heap.Open(), _heap.Open());
        Assert.Equal(
            (false, false, true, false),
            (large.Hold(InSync(1, 90)), small.Hold(InSync(120, 5)), large.Hold(InSync(1, 90)),
                large.Hold(InSync(1, 45))));
    }

    [Fact]
    public void A_kept_delete_gives_way_to_a_stopped_replica_if_that_is_enough()
    {
        var emptied = _heap.Open();
        Assert.False(emptied.Hold(InSync(1, 140)));
        Assert.Null(_heap.TryResume(300 * MiB));
        Assert.False(emptied.Hold(InSync(1, 140)));

        Assert.Null(_heap.TryResume(120 * MiB));
        Assert.True(emptied.Hold(InSync(1, 140)));
        Assert.False(emptied.Hold(InSync(1, 70)));

        Assert.IsType<NodeHeap.Claim>(_heap.TryResume(120 * MiB)).Dispose();
        Assert.False(emptied.Hold(InSync(1, 70)));
        Assert.False(emptied.Hold(InSync(1, 140)));
    }

    private static MemoryUse InSync(int data, int history = 0) =>
        new(data * MiB, history * MiB) { Compactable = history * MiB, IsInSync = true };
}
