using RecoverKV.Actors;
using RecoverKV.Actors.Accounting;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;

namespace RecoverKV.Specs.Memory;

/// <summary>Which replicas run on a node with 153 MiB for data. They may grow to 252 MiB, and open 328 MiB.</summary>
public sealed class ReplicaFitSpec
{
    private const long MiB = 1024 * 1024;

    private readonly MemoryAccount _account = new(
        "n1", new MemoryLimits(352 * MiB, 153 * MiB, 12 * MiB, 6 * MiB, 43 * MiB, 60 * MiB) { HistoryCap = 32 * MiB },
        new(0));

    [Fact]
    public void Stored_data_opens_as_far_as_the_account_goes()
    {
        var first = _account.Open();
        first.Loaded(new(300 * MiB));
        Hold(first, new(300 * MiB));
        Hold(first, new(300 * MiB, 10 * MiB));
        Assert.Throws<MemoryShortageException>(() => _account.Open().Loaded(InSync(30)));
        Hold(first, InSync(300));
        Assert.False(first.IsStopped);
    }

    [Fact]
    public void A_replica_that_catches_up_stops_at_the_ceiling_and_resumes_with_a_reservation()
    {
        var (steady, late) = (_account.Open(), _account.Open());
        Hold(steady, InSync(150));
        Hold(late, new MemoryUse(0).Receiving(100 * MiB));
        Assert.Throws<MemoryShortageException>(() => Hold(late, new MemoryUse(0).Receiving(102 * MiB)));
        late.Dispose();
        Assert.Null(_account.TryResume(120 * MiB));
        steady.Dispose();
        Assert.NotNull(_account.TryResume(120 * MiB));
        Assert.Null(_account.TryResume(120 * MiB));
    }

    [Fact]
    public void A_transferred_checkpoint_counts_as_growth()
    {
        var claim = _account.Open();
        Hold(claim, new(MiB));
        Assert.Throws<MemoryShortageException>(() => claim.Loaded(new(260 * MiB)));
    }

    [Fact]
    public void The_others_give_way_to_the_default_space_until_it_does_not_fit_alone()
    {
        var (first, evicted) = (_account.OpenDefault(), new List<int>());
        foreach (var size in new[] { 20, 100 }) Hold(_account.Open(() => evicted.Add(size)), InSync(size));
        foreach (var size in new[] { 0, 200, 210 }) Hold(first, new(size * MiB));
        Assert.Equal([100], evicted);
        Assert.Contains(
            "memory-limit", Assert.Throws<MemoryShortageException>(() => Hold(first, new(290 * MiB))).Message);
    }

    [Fact]
    public void Key_histories_get_what_the_data_leaves_and_the_large_ones_shrink()
    {
        var (large, small) = (_account.Open(), _account.Open());
        Assert.Equal(
            (false, false, true, false),
            (Hold(large, InSync(1, 90)), Hold(small, InSync(120, 5)), Hold(large, InSync(1, 90)),
                Hold(large, InSync(1, 45))));
    }

    [Fact]
    public void A_kept_delete_gives_way_to_a_stopped_replica_if_that_is_enough()
    {
        var emptied = _account.Open();
        Assert.False(Hold(emptied, InSync(1, 140)));
        Assert.Null(_account.TryResume(300 * MiB));
        Assert.False(Hold(emptied, InSync(1, 140)));

        Assert.Null(_account.TryResume(120 * MiB));
        Assert.True(Hold(emptied, InSync(1, 140)));
        Assert.False(Hold(emptied, InSync(1, 70)));

        Assert.IsType<MemoryClaim>(_account.TryResume(120 * MiB)).Dispose();
        Assert.False(Hold(emptied, InSync(1, 70)));
        Assert.False(Hold(emptied, InSync(1, 140)));
    }

    private static bool Hold(MemoryClaim claim, MemoryUse use) =>
        claim.Hold(use, 153 * MiB, hasServed: false).HasExcessHistory;

    private static MemoryUse InSync(int data, int history = 0) =>
        new(data * MiB, history * MiB) { Compactable = history * MiB, IsInSync = true };
}
