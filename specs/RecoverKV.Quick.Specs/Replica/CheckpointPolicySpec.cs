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
    private bool IsDueAt(long writesInSecond, long writes, long keys, int readsInSecond = 0)
    {
        var isDue = false;
        for (var i = 0; i < 200; i++)
        {
            (_now, _applied) = (_now + TimeSpan.FromMilliseconds(10), _applied + writesInSecond / 100);
            _policy.Read(readsInSecond / 100);
            _policy.Measure(_now, new Uid(_applied));
            isDue = _policy.IsDue(writes, 0, keys, null, isFull: false);
        }

        return isDue;
    }

    [Theory]
    [InlineData(4000, 1_000_000, 199_999, false)]
    [InlineData(4000, 1_000_000, 200_000, true)]
    [InlineData(2000, 1_000_000, 99_999, false)]
    [InlineData(2000, 1_000_000, 100_000, true)]
    // Some in any case; of many keys no more than under load.
    [InlineData(0, 1_000_000, 49_999, false)]
    [InlineData(0, 1_000_000, 50_000, true)]
    [InlineData(4000, 100, 49_999, false)]
    [InlineData(4000, 100, 50_000, true)]
    [InlineData(4000, 100_000_000, 499_999, false)]
    [InlineData(4000, 100_000_000, 500_000, true)]
    public void In_quiet_times_a_share_of_the_keys_is_enough_and_less_where_less_is_written(
        int inSecond, long keys, long writes, bool expected) =>
        Assert.Equal(expected, IsDueAt(inSecond, writes, keys));

    [Fact]
    public void Under_load_it_waits_for_as_many_writes_or_bytes_as_the_settings_say()
    {
        Assert.False(IsDueAt(100_000, Writes - 1, 1000));
        Assert.True(IsDueAt(100_000, Writes, 1000));
        // Where the disk is full the journal should forget as soon as it can.
        Assert.True(_policy.IsDue(1, 1, 1000, null, isFull: true));
        Assert.False(_policy.IsDue(0, 0, 1000, null, isFull: true));
        Assert.True(_policy.IsDue(1, Bytes, 1000, null, isFull: false));
        Assert.False(_policy.IsDue(1, Bytes - 1, 1000, null, isFull: false));
    }

    [Theory]
    [InlineData(100_000, 400_000)]
    [InlineData(200_000, 300_000)]
    // However many there are, a checkpoint would cost too much more often.
    [InlineData(5_000_000, 166_666)]
    public void The_more_keys_a_start_has_to_read_the_fewer_writes_it_has_to_replay(long saved, long writes)
    {
        _policy.SavedKeys = saved;
        Assert.False(IsDueAt(100_000, writes - 1, saved));
        Assert.True(IsDueAt(100_000, writes, saved));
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
        Assert.False(_policy.IsDue(60_000, 0, 1000, null, isFull: false));

    [Fact]
    public void One_that_a_peer_takes_stays_until_the_log_behind_it_is_long()
    {
        Assert.False(_policy.IsDue(100 * Writes, 4 * Bytes + 19, 1000, transferSize: 10, isFull: true));
        Assert.True(_policy.IsDue(100 * Writes, 4 * Bytes + 20, 1000, transferSize: 10, isFull: true));
    }

    [Theory]
    [InlineData(100_000, 200_000, true)]
    [InlineData(100_000, 199_999, false)]
    [InlineData(10, 49_999, false)]
    [InlineData(10, 50_000, true)]
    public void Before_a_stop_it_is_worth_it_where_many_writes_were_to_few_keys(
        long keys, long writes, bool expected) =>
        Assert.Equal(expected, _policy.IsWorthBeforeStop(writes, keys));
}
