using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Replica;

namespace RecoverKV.Specs.Replica;

/// <summary>R10: a replica makes checkpoints so often that a start has little to replay, and so seldom that writes pay
/// little for them.</summary>
public sealed class CheckpointPolicySpec
{
    private const long Writes = 500_000, Bytes = 1_000_000_000;
    private readonly CheckpointPolicy _policy = new(new CheckpointSettings(Writes, Bytes));
    private TimeSpan _now = TimeSpan.FromHours(7);
    private long _applied = 5_000_000;

    // As a replica asks every 10 ms, for two seconds, with so many writes in each.
    private bool IsDueAt(long writesInSecond, long writes, long size, int readsInSecond = 0)
    {
        var isDue = false;
        for (var i = 0; i < 200; i++)
        {
            (_now, _applied) = (_now + TimeSpan.FromMilliseconds(10), _applied + writesInSecond / 100);
            _policy.Read(readsInSecond / 100);
            _policy.Measure(_now, new Uid(_applied));
            isDue = _policy.IsDue(writes, 0, size, isFull: false);
        }

        return isDue;
    }

    [Theory]
    [InlineData(4000, 128_000_000, 199_999, false)]
    [InlineData(4000, 128_000_000, 200_000, true)]
    [InlineData(2000, 128_000_000, 99_999, false)]
    [InlineData(2000, 128_000_000, 100_000, true)]
    // Some in any case, and no more than under load.
    [InlineData(0, 128_000_000, 49_999, false)]
    [InlineData(0, 128_000_000, 50_000, true)]
    [InlineData(4000, 1000, 49_999, false)]
    [InlineData(4000, 1000, 50_000, true)]
    [InlineData(4000, 10_000_000_000, 499_999, false)]
    [InlineData(4000, 10_000_000_000, 500_000, true)]
    public void In_quiet_times_the_threshold_falls_with_the_size_and_the_write_rate(
        int inSecond, long size, long writes, bool expected) =>
        Assert.Equal(expected, IsDueAt(inSecond, writes, size));

    [Fact]
    public void Under_load_it_waits_for_as_many_writes_or_bytes_as_the_settings_say()
    {
        Assert.False(IsDueAt(100_000, Writes - 1, 1000));
        Assert.True(IsDueAt(100_000, Writes, 1000));
        // Where the disk is full the journal should forget as soon as it can.
        Assert.True(_policy.IsDue(1, 1, 1000, isFull: true));
        Assert.False(_policy.IsDue(0, 0, 1000, isFull: true));
        Assert.True(_policy.IsDue(1, Bytes, 1000, isFull: false));
        Assert.False(_policy.IsDue(1, Bytes - 1, 1000, isFull: false));
    }

    [Theory]
    [InlineData(100_000, 400_000)]
    [InlineData(200_000, 300_000)]
    // However many there are, a checkpoint would cost too much more often.
    [InlineData(5_000_000, 166_666)]
    public void The_more_keys_a_start_has_to_read_the_fewer_writes_it_has_to_replay(long saved, long writes)
    {
        _policy.Saved = (saved, 1000);
        Assert.False(IsDueAt(100_000, writes - 1, 1000));
        Assert.True(IsDueAt(100_000, writes, 1000));
    }

    [Theory]
    [InlineData(256_000_000, Writes)]
    [InlineData(1_024_000_000, 2_000_000)]
    [InlineData(10_240_000_000, 20_000_000)]
    public void Under_load_there_is_at_least_one_write_for_512_bytes_of_the_last_checkpoint(long size, long writes)
    {
        _policy.Saved = (0, size);
        Assert.False(IsDueAt(100_000, writes - 1, size));
        Assert.True(IsDueAt(100_000, writes, size));
        Assert.Equal(0.2, _policy.OverdueShare(writes + writes / 5, 0), 6);
    }

    [Theory]
    [InlineData(Bytes, 100 * Bytes, Bytes)]
    [InlineData(10 * Bytes, 100 * Bytes, 5 * Bytes)]
    // The journal takes at most half of the space that was left, but the setting holds in any case.
    [InlineData(10 * Bytes, 4 * Bytes, 2 * Bytes)]
    [InlineData(10 * Bytes, Bytes, Bytes)]
    public void The_journal_grows_to_half_of_a_large_checkpoint_while_the_disk_has_space(
        long size, long space, long bytes)
    {
        _policy.Saved = (0, size);
        Assert.False(IsDueAt(100_000, 1, size));
        _policy.SpareBytes = space - bytes;
        Assert.False(_policy.IsDue(1, bytes - 2, size, isFull: false));
        Assert.True(_policy.IsDue(1, bytes, size, isFull: false));
    }

    [Theory]
    [InlineData(100, 1, 100_000_000, 47_000_000, true)]
    [InlineData(100, 1, 100_000_000, 49_000_000, false)]
    [InlineData(100, 1, 4_000_000, 0, false)]
    [InlineData(100, 0, 100_000_000, 0, false)]
    [InlineData(CheckpointPolicy.QuietWrites, 1, 100_000_000, 0, false)]
    public void After_large_deletions_one_frees_disk_space_unless_there_is_a_write_load(
        int inSecond, long writes, long saved, long size, bool expected)
    {
        _policy.Saved = (0, saved);
        Assert.Equal(expected, IsDueAt(inSecond, writes, size));
    }

    [Fact]
    public void Load_ends_a_quiet_time_and_the_other_way_round()
    {
        Assert.True(IsDueAt(0, 60_000, 1000));
        Assert.False(IsDueAt(CheckpointPolicy.QuietWrites, 60_000, 1000));
        Assert.True(IsDueAt(CheckpointPolicy.QuietWrites - 100, 60_000, 1000));
    }

    [Fact]
    public void A_time_of_many_reads_is_not_quiet_but_the_settings_hold_in_it()
    {
        Assert.False(IsDueAt(0, 60_000, 1000, CheckpointPolicy.QuietReads));
        Assert.True(IsDueAt(0, Writes, 1000, CheckpointPolicy.QuietReads));
        Assert.True(IsDueAt(0, 60_000, 1000, CheckpointPolicy.QuietReads - 100));
    }

    [Fact]
    public void A_time_of_which_nothing_is_known_yet_is_not_quiet() =>
        Assert.False(_policy.IsDue(60_000, 0, 1000, isFull: false));

    [Fact]
    public void The_backlog_of_a_peer_may_be_twice_the_checkpoint_plus_four_times_the_setting()
    {
        _policy.Saved = (1, 10);
        Assert.Equal(4 * Bytes + 20, _policy.BacklogLimit);
    }

    [Theory]
    [InlineData(100_000, 1000, 200_000, true)]
    [InlineData(100_000, 1000, 199_999, false)]
    [InlineData(10, 1000, 49_999, false)]
    [InlineData(10, 1000, 50_000, true)]
    [InlineData(10, 512_000_000, 1_999_999, false)]
    [InlineData(10, 512_000_000, 2_000_000, true)]
    public void Before_a_stop_it_is_worth_it_where_many_writes_were_to_a_small_state(
        long keys, long size, long writes, bool expected) =>
        Assert.Equal(expected, _policy.IsWorthBeforeStop(writes, keys, size));
}
